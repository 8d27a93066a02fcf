/** Metrics for the time spent sending watch responses. */
import { exponentialBounds, Histogram } from "../../../base/histogram.ts";
import type { WatchResponse } from "../../state/watch/watch-response.ts";

const SEND_SECONDS = exponentialBounds(0.001, 2, 14);

/**
 * The histograms etcd_debugging_server_watch_send_loop_*. Time is measured per batch of responses, and divided evenly
 * among them.
 */
export class WatchSendSeconds {
  readonly events: Histogram = new Histogram(SEND_SECONDS);
  readonly perEvent: Histogram = new Histogram(SEND_SECONDS);
  readonly control: Histogram = new Histogram(SEND_SECONDS);
  readonly progress: Histogram = new Histogram(SEND_SECONDS);
}

/** Counts the responses in one batch, which is what one call of `WatchCall.pump()` sends. */
export class SentCounts {
  cost = 0;
  #eventResponses = 0;
  #events = 0;
  #controls = 0;
  #progresses = 0;

  get responses(): number {
    return this.#eventResponses + this.#controls + this.#progresses;
  }

  count(response: WatchResponse): void {
    if (response.eventCount > 0) {
      this.#eventResponses++;
      this.#events += response.eventCount;
    } else if (response.created || response.canceled) this.#controls++;
    else this.#progresses++;
  }

  /** Records the batch's duration, divided evenly among its responses. */
  observe(sendSeconds: WatchSendSeconds, allSeconds: number): void {
    const seconds = allSeconds / this.responses;
    if (this.#eventResponses > 0) {
      sendSeconds.events.observeTimes(seconds, this.#eventResponses);
      sendSeconds.perEvent.observeTimes((seconds * this.#eventResponses) / this.#events, this.#eventResponses);
    }
    if (this.#controls > 0) sendSeconds.control.observeTimes(seconds, this.#controls);
    if (this.#progresses > 0) sendSeconds.progress.observeTimes(seconds, this.#progresses);
  }
}
