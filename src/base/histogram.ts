/**
 * Histograms for hot paths: plain numbers in typed arrays, read when metrics are scraped. They have no labels and do
 * not allocate.
 */

/** Cumulative histogram in Prometheus' sense. Units are the caller's (seconds by convention). */
export class Histogram {
  /** The upper bounds of the buckets, ascending, without +Inf. */
  readonly bounds: readonly number[];
  /** Observations per bucket (not cumulative); the last one is above every bound. */
  readonly counts: Float64Array;
  sum = 0;
  count = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    this.observeTimes(value, 1);
  }

  /** Records the same value `times` times. */
  observeTimes(value: number, times: number): void {
    let low = 0;
    let high = this.bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (value <= this.bounds[middle]!) high = middle;
      else low = middle + 1;
    }
    this.counts[low]! += times;
    this.sum += value * times;
    this.count += times;
  }
}

/** `count` bounds that start at `start` and grow by `factor` (Go client: ExponentialBuckets). */
export function exponentialBounds(start: number, factor: number, count: number): number[] {
  const bounds: number[] = [];
  for (let i = 0, bound = start; i < count; i++, bound *= factor) bounds.push(bound);
  return bounds;
}
