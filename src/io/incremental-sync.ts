/**
 * Syncs of a large file while it is written. Otherwise the system keeps it in memory until the sync at its end, and
 * every other sync on that disk waits behind it: a member's log for seconds (bench/backups.ts). The file is not durable
 * without that last sync. Here the writer waits for a slow disk. A commit of the database goes on instead
 * (storage/bolt/commit/early-sync.ts).
 *
 * Invariants: one at a time, and none after a failure. That failure must reach the writer: Linux reports lost pages
 * once, so the next sync would succeed.
 */

/** A tenth of a second on a slow disk, and enough that syncs of 20 ms leave 400 MB/s. */
export const SYNC_STEP_BYTES: number = 8 << 20;

export class IncrementalSync {
  readonly #sync: () => Promise<void>;
  readonly #stepBytes: number;
  #last: Promise<void>;
  /** Written since the last sync began. */
  #newBytes: number;

  constructor(sync: () => Promise<void>, stepBytes: number = SYNC_STEP_BYTES) {
    this.#sync = sync;
    this.#stepBytes = stepBytes;
    this.#last = Promise.resolve();
    this.#newBytes = 0;
  }

  /**
   * To be awaited after each write. One step is written while the one before is synced; then the writer waits. Rejects
   * as that sync did.
   */
  async wrote(bytes: number): Promise<void> {
    this.#newBytes += bytes;
    if (this.#newBytes < this.#stepBytes) return;
    await this.#last;
    this.#newBytes = 0;
    this.#last = this.#sync();
    // Told at the next step, or by `close`.
    this.#last.catch(() => undefined);
  }

  /** Settles when no sync is under way. Rejects if one has failed. The file stays open. */
  close(): Promise<void> {
    return this.#last;
  }
}
