/** The counters behind the proxy's metrics. */
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";

export class ProxyCounters {
  readonly secondOpinions: SecondOpinionPolicy | undefined;
  cacheKeys = 0;
  cacheHits = 0;
  cacheMisses = 0;
  /**
   * The number of extra deliveries saved by sharing watches: each response with events counts once for every receiver
   * beyond the first.
   */
  eventsCoalesced = 0;
  /** Returns the number of client watches minus the number of watches on the cluster. */
  watchersCoalesced: () => number = () => 0;

  constructor(secondOpinions?: SecondOpinionPolicy) {
    this.secondOpinions = secondOpinions;
  }
}
