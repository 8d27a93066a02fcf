/**
 * The file space that a store's data needs. The backend's size in use is no guide over seconds: it lacks the writes
 * that are not committed yet, and includes the pages that only a pinned reader still needs.
 */
import type { Store } from "../mvcc/store.ts";

/** Half a minute of samples, which is longer than a compaction or a list keeps one reader. */
const SAMPLES_MAX = 15;

export class DataSize {
  readonly #store: Pick<Store, "backend" | "usage">;
  /** The bytes in use beyond the stored ones, newest last. */
  readonly #overheads: number[] = [];

  constructor(store: Pick<Store, "backend" | "usage">) {
    this.#store = store;
    this.sample();
  }

  /** Call it every two seconds. */
  sample(): void {
    const { backend, usage } = this.#store;
    if (this.#overheads.push(Math.max(0, backend.sizeInUseBytes - usage.storedBytes)) > SAMPLES_MAX)
      this.#overheads.shift();
  }

  get bytes(): number {
    return this.#store.usage.storedBytes + Math.min(...this.#overheads);
  }
}
