/**
 * A member's counters and histograms, as plain fields that the metrics endpoint reads. They are named after etcd's
 * metrics.
 */

import { exponentialBounds, Histogram } from "../../../base/histogram.ts";
import { BackgroundPace } from "../../state/latency/background-pace.ts";
import { RecentWaits } from "../../state/latency/recent-waits.ts";
import { CatchUpMetrics } from "./catch-up-metrics.ts";
import { MaintenanceMetrics } from "./maintenance-metrics.ts";
import { OutcomeHistograms } from "./outcome-histograms.ts";

const SECONDS = exponentialBounds(0.001, 2, 14);
const APPLY_SECONDS = exponentialBounds(0.0001, 2, 20);

export class MemberMetrics {
  leaderChangesSeen = 0;
  hasLeader = false;
  isLeader = false;
  slowApplies = 0;
  leasesExpired = 0;
  heartbeatSendFailures = 0;
  snapshotApplyInProgress = 0;
  learnerPromotions = 0;
  readonly maintenance: MaintenanceMetrics = new MaintenanceMetrics();
  readonly catchUp: CatchUpMetrics = new CatchUpMetrics();
  readonly disk: { scrubs: number; scrubbedBytes: number; walServedBytes: number; walKeptBytes: number } = {
    scrubs: 0,
    scrubbedBytes: 0,
    walServedBytes: 0,
    walKeptBytes: 0,
  };
  readonly walSyncSeconds: Histogram = new Histogram(SECONDS);
  readonly waits: RecentWaits = new RecentWaits();
  readonly pace: BackgroundPace = new BackgroundPace();
  readonly backendCommitSeconds: Histogram = new Histogram(SECONDS);
  readonly backendSpillSeconds: Histogram = new Histogram(SECONDS);
  readonly backendRebalanceSeconds: Histogram = new Histogram(SECONDS);
  readonly backendWriteSeconds: Histogram = new Histogram(SECONDS);
  readonly backendDefragSeconds: Histogram = new Histogram(exponentialBounds(0.1, 2, 13));
  readonly backendSnapshotSeconds: Histogram = new Histogram(exponentialBounds(0.01, 2, 17));
  readonly hashSeconds: Histogram = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly hashRevSeconds: Histogram = new Histogram(exponentialBounds(0.01, 2, 15));
  readonly snapSaveSeconds: Histogram = new Histogram(SECONDS);
  readonly snapSyncSeconds: Histogram = new Histogram(SECONDS);
  /** Request latencies by the name of the request type, such as "Put". */
  readonly requestSeconds: OutcomeHistograms<string> = new OutcomeHistograms(SECONDS);
  /** Apply durations by the request's field number in InternalRaftRequest. */
  readonly applySeconds: OutcomeHistograms<number> = new OutcomeHistograms(APPLY_SECONDS);
  /** The time that successful range requests spent in the store. */
  readonly rangeSeconds: Histogram = new Histogram(APPLY_SECONDS);
  /** The time that failed range requests spent in the store. */
  readonly failedRangeSeconds: Histogram = new Histogram(APPLY_SECONDS);
  readonly snapMarshalSeconds: Histogram = new Histogram(SECONDS);
  readonly snapDatabaseSaveSeconds: Histogram = new Histogram(exponentialBounds(0.1, 2, 10));
  readonly snapDatabaseSyncSeconds: Histogram = new Histogram(SECONDS);
  /** The number of learner promotions that were rejected or failed on this leader, by reason. */
  readonly learnerPromotionFailures: Map<string, number> = new Map();
}
