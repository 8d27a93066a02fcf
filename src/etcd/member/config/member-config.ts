/**
 * The settings as a member uses them. The fields are those of `ServerConfig`, but parsed, validated together, and with
 * defaults filled in where 0 stood for the default.
 */

import type { MemoryLimits } from "../../../base/io/node/memory-usage.ts";
import { problem } from "../../../base/remedy/problem.ts";
import { serverIntervalMs } from "../../../wire/http2/keepalive.ts";
import { BootstrapError } from "../../disk/bootstrap-error.ts";
import { parseUrlsMap } from "../../state/membership/member-urls.ts";
import { LOOKS_MAX } from "../../state/watch/watch-hub.ts";
import { CONNECTION_TIMEOUT_MS } from "../peer/stall-watch.ts";
import { type AutoCompactionPolicy, compactionPolicy } from "./compaction-policy.ts";
import { electionTicks, type ServerConfig, validateTiming } from "./config.ts";
import { initialClusterProblem } from "./member-place.ts";
import { type HeapBudget, heapBudget, type MemoryBudget, memoryBudget } from "./memory-budget.ts";

export interface MemberConfig
  extends Omit<ServerConfig, "initialCluster" | "electionTimeoutMs" | "autoCompaction">,
    MemoryBudget,
    HeapBudget {
  /** The peer URLs of every initial member, including this one, by member name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** The election timeout as a number of heartbeat intervals. */
  readonly electionTicks: number;
  readonly autoCompaction: AutoCompactionPolicy | undefined;

  // --- Settings that no flag controls ---
  /**
   * How long the backend may delay a commit under a light, steady stream of writes. An explicit
   * --backend-batch-interval sets this too.
   */
  readonly backendBatchIntervalMaxMs: number;
  /**
   * A large write is applied in steps. This is how many keys one step reads or deletes. A key with a large value counts
   * as several.
   */
  readonly keysPerStep: number;
  /**
   * How long a large write may keep taking steps in one turn. One step per turn would be too slow: other writes wait
   * for it, and the turns of a busy loop are long.
   */
  readonly writeStepsMs: number;
  /**
   * The bytes of watch events that may be queued for a client that is not reading. Beyond that, its watchers catch up
   * later from the store.
   */
  readonly watchQueuedBytes: number;
  /**
   * How many pairs of a changed key and a watched range one write may queue events for. The remaining watchers catch up
   * later from the store.
   */
  readonly watchMatchesMax: number;
  /** How often the remaining TTL of a long lease is checkpointed, with the feature gate LeaseCheckpoint. */
  readonly leaseCheckpointMs: number;
  /** The number of applied entries that stay in memory. A follower that needs older entries gets them from the WAL. */
  readonly logMemoryEntries: number;
  /** How often snapshots and WAL segments beyond `maxSnapshots` and `maxWals` are removed. */
  readonly purgeMs: number;
  /**
   * A clean stop saves the key index to a file if the database has at least this many bytes in use. For a smaller
   * database, a start rebuilds the index in about a second.
   */
  readonly savedIndexDatabaseBytesMin: number;
  /**
   * A start builds the key index in bulk if there are more keys than this. A smaller index fits into the CPU's cache.
   */
  readonly bulkRestoreKeysMin: number;
  /** The size of the requests in which a member with --follow repeats the revisions of its source. */
  readonly followLimits: { readonly smallEventsMax: number; readonly requestBytesMax: number };
}

export const DEFAULT_CATCHUP_ENTRIES = 5000;
export const DEFAULT_QUOTA_BYTES: number = 2 * 1024 * 1024 * 1024;

/**
 * Derives a member's settings. `limits` is the memory that the process may use. Throws BootstrapError for invalid
 * settings.
 */
export function memberConfig(config: ServerConfig, limits: MemoryLimits): MemberConfig {
  const timing = validateTiming(config);
  if (timing !== undefined) throw new BootstrapError(timing);
  const initialCluster = parseUrlsMap(config.initialCluster);
  if (!initialCluster.ok)
    throw new BootstrapError(`error setting up initial cluster: ${initialCluster.reason}`, {
      problem: initialClusterProblem(config),
    });
  const compaction = compactionPolicy(config.autoCompaction);
  if (!compaction.ok)
    throw new BootstrapError(compaction.reason, {
      problem: problem(
        "--auto-compaction-retention is invalid",
        "Give a duration such as `--auto-compaction-retention=1h`, or a number of revisions with --auto-compaction-mode=revision.",
      ),
    });
  const follow = followRefusal(config, initialCluster.members.size);
  if (follow !== undefined) throw new BootstrapError(follow);
  const budget = { ...memoryBudget(limits.memoryBytes), ...heapBudget(limits) };
  return {
    ...config,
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
    watchMatchesMax: LOOKS_MAX,
    leaseCheckpointMs: 300_000,
    logMemoryEntries: 100,
    purgeMs: 30_000,
    savedIndexDatabaseBytesMin: 128 << 20,
    bulkRestoreKeysMin: 20_000,
    // A member with --follow copies another cluster's writes into its own log. Keep those requests small enough for
    // etcd 3.5, which cannot read WAL records above 10 MiB.
    followLimits: { smallEventsMax: 128, requestBytesMax: Math.max(8 << 20, config.maxRequestBytes) },
  };
}

function followRefusal(config: ServerConfig, initialMembers: number): string | undefined {
  if (config.follow.length === 0) return undefined;
  const others = {
    "--join": config.join.length > 0,
    "--initial-cluster-state other than new": config.autoBootstrap || config.initialClusterState !== "new",
    "--initial-cluster with other members": initialMembers > 1,
    discovery: config.discoverySrv !== "" || config.discovery.endpoints.length > 0,
    "--force-new-cluster": config.forceNewCluster,
    "--auth-root-password-file": config.authRootPasswordFile !== "",
  };
  const [flag] = Object.entries(others).find(([, isSet]) => isSet) ?? [];
  return (
    flag &&
    `--follow cannot be combined with ${flag}: a standby is a cluster of one, with the data and users of its source`
  );
}

/** As in etcd, watchers get at most ten progress notifications a second. */
function progressIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(100, givenMs) : 600_000;
}

/** How long a request may wait for consensus: 5 s for the queue, plus two elections (etcd ServerConfig.ReqTimeout). */
export function requestTimeoutMs(config: Pick<MemberConfig, "electionTicks" | "heartbeatIntervalMs">): number {
  return 5000 + 2 * config.electionTicks * config.heartbeatIntervalMs;
}

/** Returns the minimum lease TTL: one and a half election timeouts, rounded up to whole seconds. */
export function minLeaseTtlSeconds(config: Pick<MemberConfig, "electionTicks" | "heartbeatIntervalMs">): number {
  return Math.ceil((Math.floor((3 * config.electionTicks) / 2) * config.heartbeatIntervalMs) / 1000);
}

/** How long a member without data waits for the other initial members to respond. */
export function firstStartTimeoutMs(config: MemberConfig): number {
  return config.electionTicks * config.heartbeatIntervalMs + 1000;
}
