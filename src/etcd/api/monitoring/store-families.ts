/**
 * The metrics of a member's storage: the MVCC store, its watchers and compactions, and the WAL, database and snapshot
 * files.
 */
import type { MetricFamilies } from "../../../base/metric-families.ts";
import type { Member } from "../../member/member.ts";
import type { StoreCounts } from "../../state/mvcc/store-counts.ts";

interface StorageMetricsSource {
  readonly member: Pick<Member, "compactions" | "hub" | "metrics" | "raft" | "state">;
}

export function storeFamilies(f: MetricFamilies, { member }: StorageMetricsSource): void {
  const { metrics, hub, compactions } = member;
  const counts = (): StoreCounts => member.state.store.counts;
  f.counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", () => counts().puts);
  f.counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", () => counts().ranges);
  f.counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", () => counts().deletes);
  f.counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", () => counts().txns);
  f.gauge(
    "etcd_mvcc_db_total_size_in_bytes",
    "Total size of the underlying database physically allocated in bytes.",
    () => member.state.backend.sizeBytes,
  );
  f.gauge(
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "Total size of the underlying database logically in use in bytes.",
    () => member.state.backend.sizeInUseBytes,
  );
  f.gauge(
    "etcd_mvcc_db_open_read_transactions",
    "The number of currently open read transactions",
    () => member.state.backend.openReaders,
  );
  f.histogram(
    "etcd_mvcc_hash_duration_seconds",
    "The latency distribution of storage hash operation.",
    () => metrics.hashSeconds,
  );
  f.histogram(
    "etcd_mvcc_hash_rev_duration_seconds",
    "The latency distribution of storage hash by revision operation.",
    () => metrics.hashRevSeconds,
  );
  f.gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", () => member.state.store.index.liveKeys);
  f.gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", () => member.state.store.revision);
  f.gauge(
    "etcd_debugging_mvcc_compact_revision",
    "The revision of the last compaction in store.",
    () => member.state.store.compactRevision,
  );
  f.histogram(
    "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
    "Bucketed histogram of index compaction pause duration.",
    () => compactions.indexPauseMs,
  );
  f.gauge(
    "etcd_debugging_mvcc_total_put_size_in_bytes",
    "The total size of put kv pairs seen by this member.",
    () => counts().putBytes,
  );
  f.gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", () => hub.streamCount);
  f.gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", () => hub.watcherCount);
  f.gauge(
    "etcd_debugging_mvcc_slow_watcher_total",
    "Total number of unsynced slow watchers.",
    () => hub.slowWatcherCount,
  );
  f.counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", () => hub.eventsTotal);
  f.gauge(
    "etcd_debugging_mvcc_pending_events_total",
    "Total number of pending events to be sent.",
    () => hub.pendingEvents,
  );
  f.counter(
    "etcd_debugging_mvcc_db_compaction_keys_total",
    "Total number of db keys compacted.",
    () => compactions.keysTotal,
  );
  f.gauge(
    "etcd_debugging_mvcc_db_compaction_last",
    "The unix time of the last db compaction. Resets to 0 on start.",
    () => compactions.lastUnixSeconds,
  );
  f.histogram(
    "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
    "Bucketed histogram of db compaction pause duration.",
    () => compactions.pauseMs,
  );
  f.histogram(
    "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
    "Bucketed histogram of db compaction total duration.",
    () => compactions.totalMs,
  );
}

export function diskFamilies(f: MetricFamilies, { member }: StorageMetricsSource): void {
  const { metrics } = member;
  f.histogram(
    "etcd_disk_wal_fsync_duration_seconds",
    "The latency distributions of fsync called by WAL.",
    () => metrics.walSyncSeconds,
  );
  f.histogram(
    "etcd_disk_wal_write_duration_seconds",
    "The latency distributions of write called by WAL.",
    () => metrics.walSyncSeconds,
  );
  f.gauge(
    "etcd_disk_wal_write_bytes_total",
    "Total number of bytes written in WAL.",
    () => member.raft.log.bytesWritten,
  );
  f.histogram(
    "etcd_disk_backend_commit_duration_seconds",
    "The latency distributions of commit called by backend.",
    () => metrics.backendCommitSeconds,
  );
  f.histogram(
    "etcd_disk_backend_defrag_duration_seconds",
    "The latency distribution of backend defragmentation.",
    () => metrics.backendDefragSeconds,
  );
  f.histogram(
    "etcd_disk_backend_snapshot_duration_seconds",
    "The latency distribution of backend snapshots.",
    () => metrics.backendSnapshotSeconds,
  );
  f.gauge(
    "etcd_disk_defrag_inflight",
    "Whether or not defrag is active on the member. 1 means active, 0 means not.",
    () => member.state.backend.defragmentsInFlight,
  );
  f.histogram(
    "etcd_debugging_disk_backend_commit_spill_duration_seconds",
    "The latency distributions of commit.spill called by bboltdb backend.",
    () => metrics.backendSpillSeconds,
  );
  f.histogram(
    "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
    "The latency distributions of commit.rebalance called by bboltdb backend.",
    () => metrics.backendRebalanceSeconds,
  );
  f.histogram(
    "etcd_debugging_disk_backend_commit_write_duration_seconds",
    "The latency distributions of commit.write called by bboltdb backend.",
    () => metrics.backendWriteSeconds,
  );
  f.histogram(
    "etcd_debugging_snap_save_total_duration_seconds",
    "The total latency distributions of save called by snapshot.",
    () => metrics.snapSaveSeconds,
  );
  f.histogram(
    "etcd_snap_fsync_duration_seconds",
    "The latency distributions of fsync called by snap.",
    () => metrics.snapSyncSeconds,
  );
  f.histogram(
    "etcd_debugging_snap_save_marshalling_duration_seconds",
    "The marshalling cost distributions of save called by snapshot.",
    () => metrics.snapMarshalSeconds,
  );
  f.histogram(
    "etcd_snap_db_fsync_duration_seconds",
    "The latency distributions of fsyncing .snap.db file",
    () => metrics.snapDatabaseSyncSeconds,
  );
  f.histogram(
    "etcd_snap_db_save_total_duration_seconds",
    "The total latency distributions of v3 snapshot save",
    () => metrics.snapDatabaseSaveSeconds,
  );
}
