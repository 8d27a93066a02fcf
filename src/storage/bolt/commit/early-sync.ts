/**
 * Syncs that run while a large commit is still being built. The disk then gets its pages in parts, and writes of the
 * log pass between them, where they would wait behind all pages at the commit's end (docs/internals/tuning.md). Nothing
 * relies on these syncs for durability.
 *
 * Invariants: one at a time, and none after a failure. That failure must end the commit: Linux reports lost pages once,
 * so the next sync would succeed.
 */
import type { File } from "../../../io/file-system.ts";

export class EarlySync {
  readonly #file: File;
  /** Under way, or failed. */
  #sync: Promise<void> | undefined;

  constructor(file: File) {
    this.#file = file;
    this.#sync = undefined;
  }

  /** For what is written so far. Does nothing while the disk is busy with the last one. */
  begin(): void {
    this.#sync ??= this.#file.datasync().then(() => {
      this.#sync = undefined;
    });
    // Reported by `ended`.
    this.#sync.catch(() => undefined);
  }

  /** Settles when none is under way. Rejects with FileError if one has failed. */
  async ended(): Promise<void> {
    await this.#sync;
  }
}
