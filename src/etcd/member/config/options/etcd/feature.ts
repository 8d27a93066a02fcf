/** etcd's options for checks, maintenance and unsafe features, in the order of its help. */
import type { EtcdOptions } from "./fields.ts";

export const FEATURE_OPTIONS: EtcdOptions = {
  corruptCheckTimeMs: {
    name: "corrupt-check-time",
    kind: "duration",
    default: "0s",
    help: "Time between checks of the cluster for corruption (0 is off).",
  },
  compactHashCheckTimeMs: {
    name: "compact-hash-check-time",
    kind: "duration",
    default: "1m",
    help: "Time between comparisons of compaction hashes.",
  },
  compactionBatchLimit: {
    name: "compaction-batch-limit",
    kind: "int",
    default: "0",
    shown: "1000",
    help: "Most revisions that one step of a compaction deletes.",
  },
  "peerTls.skipClientSanVerification": {
    name: "peer-skip-client-san-verification",
    kind: "bool",
    default: "false",
    key: "peer-transport-security.skip-client-san-verification",
    help: "Do not check the SAN of peers' certificates.",
  },
  watchProgressNotifyIntervalMs: {
    name: "watch-progress-notify-interval",
    kind: "duration",
    default: "0s",
    shown: "10m",
    help: "Time between progress notifications of watches.",
  },
  warningApplyDurationMs: {
    name: "warning-apply-duration",
    kind: "duration",
    default: "100ms",
    help: "Warn of entries that take longer than this to apply.",
  },
  bootstrapDefragThresholdMegabytes: {
    name: "bootstrap-defrag-threshold-megabytes",
    kind: "uint",
    default: "0",
    unit: "megabytes",
    shown: false,
    help: "Defragment at the start when that frees at least this much; 0 never does.",
  },
  maxLearners: { name: "max-learners", kind: "int", default: "1", help: "Most learners in the cluster." },
  compactionSleepIntervalMs: {
    name: "compaction-sleep-interval",
    kind: "duration",
    default: "0s",
    shown: false,
    help: "Pause between two steps of a compaction.",
  },
  downgradeCheckTimeMs: {
    name: "downgrade-check-time",
    kind: "duration",
    default: "5s",
    shown: false,
    help: "Time between checks of a downgrade's progress.",
  },
  snapshotCatchupEntries: {
    name: "snapshot-catchup-entries",
    kind: "uint64",
    default: "5000",
    shown: false,
    help: "A follower that lags by at most so many entries gets no snapshot. From 5000 on, nor does one that lags by less than the size of the database, unless the quota is near.",
  },
};

export const UNSAFE_OPTIONS: EtcdOptions = {
  forceNewCluster: {
    name: "force-new-cluster",
    kind: "bool",
    default: "false",
    help: "Begin a cluster of this member alone with the data it has. Left set, it is ignored once others have joined.",
  },
  unsafeNoFsync: { name: "unsafe-no-fsync", kind: "bool", default: "false", help: "Never fsync; a crash loses data." },
};
