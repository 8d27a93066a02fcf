/**
 * Runs fsyncs while a large commit is still being built. The disk then receives the pages in portions, and WAL writes
 * can run between them instead of waiting for all pages at the end of the commit (docs/internals/tuning.md). Durability
 * does not depend on these fsyncs.
 *
 * Invariants: one fsync runs at a time, and none after a failure. A failure must abort the commit, because Linux
 * reports lost pages only once, so the next fsync would succeed.
 */
import type { File } from "../../../../base/io/file-system.ts";

export class EarlySync {
  readonly #file: File;
  /** The fsync that is in progress or has failed, if any. */
  #sync: Promise<void> | undefined;

  constructor(file: File) {
    this.#file = file;
  }

  /** Starts an fsync of the pages written so far. Does nothing if the previous one is still running. */
  begin(): void {
    this.#sync ??= this.#file.datasync().then(() => {
      this.#sync = undefined;
    });
    // Avoid an unhandled rejection. `ended()` reports the error.
    this.#sync.catch(() => undefined);
  }

  /** Settles when no fsync is in progress. Rejects with FileError if one has failed. */
  async ended(): Promise<void> {
    await this.#sync;
  }
}
