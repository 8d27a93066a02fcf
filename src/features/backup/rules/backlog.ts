/** Measures how long applied entries have been waiting to be uploaded to the backup archive, on the monotonic clock. */

/**
 * The maximum number of samples (a last index, and when it was first seen). Each round of the backup loop adds at most
 * one, and this limit exceeds the number of rounds between two polls of the archive. Beyond it, the second oldest
 * sample is merged into the oldest.
 */
const SAMPLES_MAX = 1000;

export class Backlog {
  #samples: { index: number; readonly seenMs: number }[] = [];

  /**
   * Returns the time since this method first saw an entry after `shippedIndex`, or undefined if there is no such entry.
   */
  ageMs(log: { readonly shippedIndex: number; readonly lastIndex: number }, nowMs: number): number | undefined {
    if (log.lastIndex !== this.#samples.at(-1)?.index) this.#samples.push({ index: log.lastIndex, seenMs: nowMs });
    this.#samples = this.#samples.filter(({ index }) => index > log.shippedIndex);
    const [oldest] = this.#samples;
    if (oldest === undefined) return undefined;
    if (this.#samples.length > SAMPLES_MAX) oldest.index = this.#samples.splice(1, 1)[0]!.index;
    return nowMs - oldest.seenMs;
  }
}
