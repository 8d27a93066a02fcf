/** A set of histograms with two for each kind of request: one for successes and one for failures. */
import { Histogram } from "../../../base/histogram.ts";

export class OutcomeHistograms<Kind> {
  readonly #bounds: readonly number[];
  readonly #succeeded = new Map<Kind, Histogram>();
  readonly #failed = new Map<Kind, Histogram>();

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  observe(kind: Kind, success: boolean, value: number): void {
    const histograms = success ? this.#succeeded : this.#failed;
    let histogram = histograms.get(kind);
    if (histogram === undefined) {
      histogram = new Histogram(this.#bounds);
      histograms.set(kind, histogram);
    }
    histogram.observe(value);
  }

  /** Iterates over the histograms that have at least one observation. */
  *[Symbol.iterator](): Generator<{ kind: Kind; success: boolean; histogram: Histogram }> {
    for (const [kind, histogram] of this.#succeeded) yield { kind, success: true, histogram };
    for (const [kind, histogram] of this.#failed) yield { kind, success: false, histogram };
  }
}
