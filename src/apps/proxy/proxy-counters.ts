/** The counters behind the proxy's metrics. */
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";

export class ProxyCounters {
  readonly secondOpinions: SecondOpinionPolicy | undefined;
  cacheKeys: number;
  cacheHits: number;
  cacheMisses: number;
  /**
   * The number of extra deliveries saved by sharing watches: each response with events counts once for every receiver
   * beyond the first.
   */
  eventsCoalesced: number;
  /** Returns the number of client watches minus the number of watches on the cluster. */
  watchersCoalesced: () => number;

  constructor(secondOpinions?: SecondOpinionPolicy) {
    this.secondOpinions = secondOpinions;
    this.cacheKeys = 0;
    this.cacheHits = 0;
    this.cacheMisses = 0;
    this.eventsCoalesced = 0;
    this.watchersCoalesced = () => 0;
  }
}
