/**
 * The file space that a store's data needs. The backend's size in use is no guide over seconds: it lacks the writes
 * that are not committed yet, and includes the pages that only a pinned reader still needs. So the stored bytes are
 * scaled by the median of the recent ratios between the two.
 */
import type { Store } from "../mvcc/store.ts";

/** A minute of samples, half of which is longer than a compaction or a list keeps one reader. */
const SAMPLES_MAX = 31;

export class DataSize {
  readonly #store: Pick<Store, "backend" | "usage">;
  /** In a smaller store fixed overhead distorts the ratio. */
  readonly #sampledBytesMin: number;
  readonly #ratios: number[] = [];
  #ratio: number | undefined = undefined;

  constructor(store: Pick<Store, "backend" | "usage">, quotaBytes: number) {
    this.#store = store;
    this.#sampledBytesMin = quotaBytes / 4;
    this.sample();
  }

  /** Call it every two seconds. */
  sample(): void {
    const { backend, usage } = this.#store;
    const ratios = this.#ratios;
    if (usage.storedBytes < this.#sampledBytesMin) ratios.length = 0;
    else if (ratios.push(Math.max(1, backend.sizeInUseBytes / usage.storedBytes)) > SAMPLES_MAX) ratios.shift();
    this.#ratio = ratios.toSorted((a, b) => a - b)[(ratios.length - 1) >> 1];
  }

  get bytes(): number {
    const { backend, usage } = this.#store;
    if (this.#ratio === undefined) return Math.max(backend.sizeInUseBytes, usage.storedBytes);
    return this.#ratio * usage.storedBytes;
  }
}
