/**
 * Measures, on the leader, how far a follower is behind in time: how long it takes to acknowledge the entry that was
 * the leader's last. For a follower that sends no reports, this is an upper bound on how long its WAL writes take.
 */
import { NO_VITALS, type Vitals } from "./health-report.ts";
import { Samples } from "./samples.ts";
import { LOG_SAMPLES, PEAK_SAMPLES } from "./vitals-meter.ts";

export class AckMeter {
  /** Counted in samples, so that a pause of the leader's process does not make followers look late. */
  behindMs = 0;
  readonly #periodMs: number;
  readonly #recentMs: Samples = new Samples(LOG_SAMPLES);
  readonly #peakMs: Samples = new Samples(PEAK_SAMPLES);
  /** The entry whose acknowledgement is being timed. */
  #index = 0;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  sample({ match, lastIndex }: { readonly match: number; readonly lastIndex: number }): void {
    if (match >= this.#index) {
      this.#index = lastIndex;
      this.behindMs = 0;
    } else this.behindMs += this.#periodMs;
    this.#recentMs.add(this.behindMs);
    this.#peakMs.add(this.behindMs);
  }

  /** Stands in for the follower's own measurements. A write of less than a period is not noticed, so that is added. */
  get vitals(): Vitals {
    const peakMs = this.#peakMs.max + this.#periodMs;
    return {
      ...NO_VITALS,
      logStallMs: this.behindMs,
      logMeanMs: this.#recentMs.mean + this.#periodMs,
      logPeakMs: peakMs,
      databasePeakMs: peakMs,
    };
  }
}
