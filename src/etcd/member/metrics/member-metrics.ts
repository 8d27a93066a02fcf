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
  leaderChangesSeen: number;
  hasLeader: boolean;
  isLeader: boolean;
  slowApplies: number;
  leasesExpired: number;
  heartbeatSendFailures: number;
  snapshotApplyInProgress: number;
  learnerPromotions: number;
  /** True if the member has lost its backup settings. */
  hasBackupEnded: boolean;
  readonly maintenance: MaintenanceMetrics;
  readonly catchUp: CatchUpMetrics;
  readonly disk: { scrubs: number; scrubbedBytes: number; walServedBytes: number; walKeptBytes: number };
  readonly walSyncSeconds: Histogram;
  readonly waits: RecentWaits;
  readonly pace: BackgroundPace;
  readonly backendCommitSeconds: Histogram;
  readonly backendSpillSeconds: Histogram;
  readonly backendRebalanceSeconds: Histogram;
  readonly backendWriteSeconds: Histogram;
  readonly backendDefragSeconds: Histogram;
  readonly backendSnapshotSeconds: Histogram;
  readonly hashSeconds: Histogram;
  readonly hashRevSeconds: Histogram;
  readonly snapSaveSeconds: Histogram;
  readonly snapSyncSeconds: Histogram;
  /** Request latencies by the name of the request type, such as "Put". */
  readonly requestSeconds: OutcomeHistograms<string>;
  /** Apply durations by the request's field number in InternalRaftRequest. */
  readonly applySeconds: OutcomeHistograms<number>;
  /** The time that successful range requests spent in the store. */
  readonly rangeSeconds: Histogram;
  /** The time that failed range requests spent in the store. */
  readonly failedRangeSeconds: Histogram;
  readonly snapMarshalSeconds: Histogram;
  readonly snapDatabaseSaveSeconds: Histogram;
  readonly snapDatabaseSyncSeconds: Histogram;
  /** The number of learner promotions that were rejected or failed on this leader, by reason. */
  readonly learnerPromotionFailures: Map<string, number>;

  constructor() {
    this.leaderChangesSeen = 0;
    this.hasLeader = false;
    this.isLeader = false;
    this.slowApplies = 0;
    this.leasesExpired = 0;
    this.heartbeatSendFailures = 0;
    this.snapshotApplyInProgress = 0;
    this.learnerPromotions = 0;
    this.hasBackupEnded = false;
    this.maintenance = new MaintenanceMetrics();
    this.catchUp = new CatchUpMetrics();
    this.disk = { scrubs: 0, scrubbedBytes: 0, walServedBytes: 0, walKeptBytes: 0 };
    this.walSyncSeconds = new Histogram(SECONDS);
    this.waits = new RecentWaits();
    this.pace = new BackgroundPace();
    this.backendCommitSeconds = new Histogram(SECONDS);
    this.backendSpillSeconds = new Histogram(SECONDS);
    this.backendRebalanceSeconds = new Histogram(SECONDS);
    this.backendWriteSeconds = new Histogram(SECONDS);
    this.backendDefragSeconds = new Histogram(exponentialBounds(0.1, 2, 13));
    this.backendSnapshotSeconds = new Histogram(exponentialBounds(0.01, 2, 17));
    this.hashSeconds = new Histogram(exponentialBounds(0.01, 2, 15));
    this.hashRevSeconds = new Histogram(exponentialBounds(0.01, 2, 15));
    this.snapSaveSeconds = new Histogram(SECONDS);
    this.snapSyncSeconds = new Histogram(SECONDS);
    this.requestSeconds = new OutcomeHistograms(SECONDS);
    this.applySeconds = new OutcomeHistograms(APPLY_SECONDS);
    this.rangeSeconds = new Histogram(APPLY_SECONDS);
    this.failedRangeSeconds = new Histogram(APPLY_SECONDS);
    this.snapMarshalSeconds = new Histogram(SECONDS);
    this.snapDatabaseSaveSeconds = new Histogram(exponentialBounds(0.1, 2, 10));
    this.snapDatabaseSyncSeconds = new Histogram(SECONDS);
    this.learnerPromotionFailures = new Map();
  }
}
