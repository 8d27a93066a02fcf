/**
 * The settings of a server as its member reads them: the same names, but parsed, judged as a whole, and without zeros
 * that stand for a default.
 */

import type { RevisionLimits } from "../../core/follow/revision-request.ts";
import { parseUrlsMap } from "../../core/membership/member-urls.ts";
import { LOOKS_MAX } from "../../core/watch/watch-hub.ts";
import type { MemoryLimits } from "../../io/node/memory-usage.ts";
import { CONNECTION_TIMEOUT_MS } from "../../net/peer/stall-watch.ts";
import { serverIntervalMs } from "../../net/transport/http2/keepalive.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { type AutoCompactionPolicy, compactionPolicy } from "./compaction-policy.ts";
import { electionTicks, type ServerConfig, timingRefusal } from "./config.ts";
import { type HeapBudget, heapBudget, type MemoryBudget, memoryBudget } from "./memory-budget.ts";
import { ownSettings } from "./options/option-table.ts";
import type { OwnSettings } from "./options/own-options.ts";

export interface MemberConfig
  extends Omit<ServerConfig, "initialCluster" | "electionTimeoutMs" | "autoCompaction" | keyof OwnSettings>,
    OwnSettings,
    MemoryBudget,
    HeapBudget {
  /** Name -> peer URLs of every initial member, this one included. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** Heartbeats that make an election timeout. */
  readonly electionTicks: number;
  readonly autoCompaction: AutoCompactionPolicy | undefined;

  // What no flag sets.
  /**
   * How long a light, steady stream of writes waits for its commit. An explicit --backend-batch-interval is kept to.
   */
  readonly backendBatchIntervalMaxMs: number;
  /**
   * Keys that one write looks at or deletes in one step, where it can take several. One with a large value counts for
   * more.
   */
  readonly keysPerStep: number;
  /**
   * Such a write takes further steps in the same turn of the event loop for so long: other writes wait for it, and
   * turns of a busy loop are long.
   */
  readonly writeStepsMs: number;
  /** What may wait for a client that does not read its watches, bytes; beyond that they catch up later. */
  readonly watchQueuedBytes: number;
  /** Pairs of a change and a watched range that one write is queued for; watchers of further ones catch up later. */
  readonly watchLooksMax: number;
  /** How often what is left of a long lease is written down, with the feature LeaseCheckpoint. */
  readonly leaseCheckpointMs: number;
  /** Applied entries that stay in memory. A follower that needs older ones gets them from the WAL. */
  readonly logMemoryEntries: number;
  /** How often snapshots and log segments beyond `maxSnapshots` and `maxWals` are removed. */
  readonly purgeMs: number;
  /** A stop saves the index of a database with so many bytes in use. A start reads a smaller one in about a second. */
  readonly savedIndexDatabaseBytesMin: number;
  /** A start builds an index of more keys in bulk. A smaller one fits the processor's cache. */
  readonly bulkRestoreKeysMin: number;
  readonly followLimits: RevisionLimits;
}

export const DEFAULT_CATCHUP_ENTRIES = 5000;
export const DEFAULT_QUOTA_BYTES: number = 2 * 1024 * 1024 * 1024;

/** `limits`: what the process may use. Throws BootstrapError that says what does not fit. */
export function memberConfig(config: ServerConfig, limits: MemoryLimits): MemberConfig {
  const timing = timingRefusal(config);
  if (timing !== undefined) throw new BootstrapError(timing);
  const initialCluster = parseUrlsMap(config.initialCluster);
  if (!initialCluster.ok) throw new BootstrapError(`error setting up initial cluster: ${initialCluster.reason}`);
  const compaction = compactionPolicy(config.autoCompaction);
  if (!compaction.ok) throw new BootstrapError(compaction.reason);
  const follow = followRefusal(config, initialCluster.members.size);
  if (follow !== undefined) throw new BootstrapError(follow);
  const budget = { ...memoryBudget(limits.memoryBytes), ...heapBudget(limits) };
  return {
    ...config,
    ...ownSettings(config),
    ...budget,
    initialCluster: initialCluster.members,
    electionTicks: electionTicks(config),
    autoCompaction: compaction.policy,
    snapshotCount: config.snapshotCount || 10_000,
    snapshotCatchupEntries: config.snapshotCatchupEntries || DEFAULT_CATCHUP_ENTRIES,
    quotaBackendBytes: config.quotaBackendBytes || DEFAULT_QUOTA_BYTES,
    backendCacheBytes: config.backendCacheBytes || budget.backendCacheBytes,
    backendBatchIntervalMs: config.backendBatchIntervalMs || 100,
    backendBatchIntervalMaxMs: config.backendBatchIntervalMs || 1000,
    backendBatchLimit: config.backendBatchLimit || 10_000,
    compactionBatchLimit: config.compactionBatchLimit || 1000,
    compactionSleepIntervalMs: config.compactionSleepIntervalMs || 10,
    watchProgressNotifyIntervalMs: progressIntervalMs(config.watchProgressNotifyIntervalMs),
    grpcKeepaliveIntervalMs: config.grpcKeepaliveTimeoutMs > 0 ? serverIntervalMs(config.grpcKeepaliveIntervalMs) : 0,
    raftReadTimeoutMs: Math.max(config.raftReadTimeoutMs, CONNECTION_TIMEOUT_MS),
    raftWriteTimeoutMs: Math.max(config.raftWriteTimeoutMs, CONNECTION_TIMEOUT_MS),
    keysPerStep: 500,
    writeStepsMs: 2,
    watchQueuedBytes: 8 << 20,
    watchLooksMax: LOOKS_MAX,
    leaseCheckpointMs: 300_000,
    logMemoryEntries: 100,
    purgeMs: 30_000,
    savedIndexDatabaseBytesMin: 128 << 20,
    bulkRestoreKeysMin: 20_000,
    // etcd 3.5 has read no WAL record above 10 MiB.
    followLimits: { smallEventsMax: 128, requestBytesMax: Math.max(8 << 20, config.maxRequestBytes) },
  };
}

function followRefusal(config: ServerConfig, initialMembers: number): string | undefined {
  if ((config.follow ?? []).length === 0) return undefined;
  const others = {
    "--join": (config.join ?? []).length > 0,
    "--initial-cluster-state other than new": config.autoBootstrap === true || config.initialClusterState !== "new",
    "--initial-cluster with other members": initialMembers > 1,
    discovery: config.discoverySrv !== "" || config.discovery.endpoints.length > 0,
    "--force-new-cluster": config.forceNewCluster,
    "--auth-root-password-file": (config.authRootPasswordFile ?? "") !== "",
  };
  const [flag] = Object.entries(others).find(([, isSet]) => isSet) ?? [];
  return (
    flag &&
    `--follow cannot be combined with ${flag}: a standby is a cluster of one, with the data and users of its source`
  );
}

/** Watchers hear of progress ten times a second at most, as in etcd. */
function progressIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(100, givenMs) : 600_000;
}

/** How long a request may wait for consensus: 5 s for the queue, plus two elections (etcd ServerConfig.ReqTimeout). */
export function requestTimeoutMs(config: Pick<MemberConfig, "electionTicks" | "heartbeatIntervalMs">): number {
  return 5000 + 2 * config.electionTicks * config.heartbeatIntervalMs;
}

/** Shortest lease: ceil of one and a half election timeouts. */
export function minLeaseTtlSeconds(config: Pick<MemberConfig, "electionTicks" | "heartbeatIntervalMs">): number {
  return Math.ceil((Math.floor((3 * config.electionTicks) / 2) * config.heartbeatIntervalMs) / 1000);
}

/** How long a member without data waits for the other initial members to respond. */
export function firstStartTimeoutMs(config: MemberConfig): number {
  return config.electionTicks * config.heartbeatIntervalMs + 1000;
}
