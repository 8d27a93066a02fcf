/**
 * Syncs a large file periodically while it is being written. Otherwise the OS buffers the whole file until the final
 * sync, which then delays every other sync on that disk, such as a member's WAL, by seconds (bench/backups.ts). The
 * caller must still do the final sync. If the disk is slow, the writer waits. Database commits use `early-sync.ts`
 * instead, which does not wait.
 *
 * Invariants: at most one sync is in flight, and none starts after a failure. The failure must reach the writer,
 * because Linux reports a writeback error only once and the next sync would succeed.
 */

/**
 * The bytes written between syncs. Even a slow disk syncs this much in 0.1 s, and a disk that takes 20 ms per sync can
 * still write 400 MB/s.
 */
export const SYNC_STEP_BYTES: number = 8 << 20;

export class IncrementalSync {
  readonly #sync: () => Promise<void>;
  readonly #stepBytes: number;
  #last = Promise.resolve();
  /** The bytes written since the last sync started. */
  #newBytes = 0;

  constructor(sync: () => Promise<void>, stepBytes: number = SYNC_STEP_BYTES) {
    this.#sync = sync;
    this.#stepBytes = stepBytes;
  }

  /**
   * Await this after each write. Every `stepBytes` it waits for the previous sync and starts the next one, so writing
   * and syncing overlap. Rejects if the previous sync failed.
   */
  async wrote(bytes: number): Promise<void> {
    this.#newBytes += bytes;
    if (this.#newBytes < this.#stepBytes) return;
    await this.#last;
    this.#newBytes = 0;
    this.#last = this.#sync();
    // Avoid an unhandled rejection. A sync error surfaces when the next sync is due, or in `close`.
    this.#last.catch(() => undefined);
  }

  /** Waits for the sync in flight, and rejects if a sync has failed. It does not close the file. */
  close(): Promise<void> {
    return this.#last;
  }
}
