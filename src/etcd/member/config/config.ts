/**
 * The settings of a server: validated, typed and immutable. The `etcd` program builds them from flags, environment
 * variables or a file, and tests and the simulator write them directly. Durations are in milliseconds (fractions
 * allowed), and sizes in bytes. Fields are named after etcd's flags; where the name differs, the field's comment gives
 * the flag.
 */

import type { GoUrl } from "../../../base/go/go-url.ts";
import type { LogRotationConfig } from "../../../base/io/logger.ts";
import type { TlsConfig, TlsVersion } from "../../../wire/tls/tls-config.ts";
import type { OwnSettings } from "./options/own-options.ts";

export { TLS_VERSIONS } from "../../../wire/tls/tls-config.ts";
export type { LogRotationConfig, TlsConfig, TlsVersion };

export type FeatureName =
  | "CompactHashCheck"
  | "FastLeaseKeepAlive"
  | "InitialCorruptCheck"
  | "LeaseCheckpoint"
  | "LeaseCheckpointPersist"
  | "PriorityRequest"
  | "SetMemberLocalAddr"
  | "StopGRPCServiceOnDefrag"
  | "TxnModeWriteWithSharedBuffer";

/** Everything that a member can be configured with: one field for each flag of `etcd`. */
export interface ServerConfig extends OwnSettings {
  /** The absolute path of the file that the settings came from, if any. */
  readonly configFile?: string | undefined;

  // --- Member ---
  readonly name: string;
  readonly dataDir: string;
  /** The directory of the WAL. If empty, the WAL is inside the data directory. */
  readonly walDir: string;
  /**
   * The size of a WAL segment in bytes. The default is etcd's 64 MB. Two segments are preallocated at all times. No
   * flag sets this: it is for programs that embed a member.
   */
  readonly walSegmentBytes?: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** How many snapshot files to keep. 0 keeps all, as it does for `maxWals`. */
  readonly maxSnapshots: number;
  readonly maxWals: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly listenPeerUrls: readonly GoUrl[];
  readonly listenClientUrls: readonly GoUrl[];
  /** If not empty, HTTP is served at these URLs, and `listenClientUrls` serve only gRPC. */
  readonly listenClientHttpUrls: readonly GoUrl[];
  /** Accepted but ignored, because Node cannot lock memory. */
  readonly memoryMlock: boolean;
  /** The size limit of the database. 0 means the default of 2 GiB, and a negative number means no quota. */
  readonly quotaBackendBytes: number;
  /**
   * The size limit of the cache of database pages, which is allocated on demand. 0 means an eighth of the memory, at
   * most 256 MiB. etcd has no such flag, because it memory-maps the file.
   */
  readonly backendCacheBytes: number;
  /**
   * The memory limit for the requests, watches and unsent responses of all clients. Above it, new requests wait. 0
   * means whatever memory the data leaves free. etcd has no such flag.
   */
  readonly clientMemoryBytes: number;
  readonly backendFreelistType: "array" | "map";
  /** The longest time before the backend commits. 0 means the default of 100 ms. */
  readonly backendBatchIntervalMs: number;
  /** The number of buffered writes that triggers a backend commit. 0 means the default of 10000. */
  readonly backendBatchLimit: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepaliveMinTimeMs: number;
  /**
   * The time between pings to an idle client, raised to at least a second. Pings are disabled if this field or
   * `grpcKeepaliveTimeoutMs` is 0.
   */
  readonly grpcKeepaliveIntervalMs: number;
  readonly grpcKeepaliveTimeoutMs: number;
  readonly socketReusePort: boolean;
  /** Accepted but ignored, because Node always sets SO_REUSEADDR. */
  readonly socketReuseAddress: boolean;
  readonly enableGrpcGateway: boolean;
  readonly raftReadTimeoutMs: number;
  readonly raftWriteTimeoutMs: number;
  readonly features: Readonly<Record<FeatureName, boolean>>;
  /** The feature gates that were set explicitly, in the form in which etcd logs them. */
  readonly featuresText: string;

  // --- Clustering ---
  /** The value of `--initial-advertise-peer-urls`. */
  readonly advertisePeerUrls: readonly GoUrl[];
  readonly advertiseClientUrls: readonly GoUrl[];
  /** The initial members, as `name=url,name=url`. Empty if the members come from discovery. */
  readonly initialCluster: string;
  readonly initialClusterState: "new" | "existing";
  /** True for `--initial-cluster-state=auto`. Overrides `initialClusterState`. */
  readonly autoBootstrap: boolean;
  readonly initialClusterToken: string;
  readonly discovery: DiscoveryConfig;
  /** The DNS domain whose SRV records list the members. Empty disables DNS discovery. */
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  readonly strictReconfigCheck: boolean;
  readonly preVote: boolean;
  readonly autoCompaction: AutoCompactionConfig;
  readonly maxLearners: number;
  /**
   * The values of `--v2-deprecation`. With `write-only-skip-check` or `write-only-drop-data`, a start may drop keys of
   * the v2 API.
   */
  readonly v2Deprecation: readonly string[];

  // --- Security ---
  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig;
  /** How long generated certificates are valid, in years. */
  readonly selfSignedCertValidity: number;
  /** The TLS cipher suites by Go's names, in order of preference. If empty, the platform's defaults are used. */
  readonly cipherSuites: readonly string[];
  readonly tlsMinVersion: TlsVersion;
  readonly tlsMaxVersion: TlsVersion;
  /** The origins that may make cross-origin requests. "*" allows all. */
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];

  // --- Authentication ---
  /** The type of auth tokens: `simple` or `jwt,key=value,...`. */
  readonly authToken: string;
  readonly bcryptCost: number;
  readonly authTokenTtlSeconds: number;

  // --- Monitoring ---
  readonly enablePprof: boolean;
  readonly metrics: string;
  readonly listenMetricsUrls: readonly GoUrl[];
  readonly logging: LoggingConfig;
  readonly warningUnaryRequestDurationMs: number;
  readonly warningApplyDurationMs: number;
  readonly tracing: TracingConfig;

  // --- Checks and maintenance ---
  /** The time between corruption checks. 0 disables them. */
  readonly corruptCheckTimeMs: number;
  readonly compactHashCheckTimeMs: number;
  /** The size of a compaction batch. 0 means the default of 1000. */
  readonly compactionBatchLimit: number;
  /** The pause between compaction batches. 0 means the default of 10 ms. */
  readonly compactionSleepIntervalMs: number;
  /** The time between progress notifications of watches. 0 means the default of 10 minutes. */
  readonly watchProgressNotifyIntervalMs: number;
  readonly bootstrapDefragThresholdMegabytes: number;
  readonly downgradeCheckTimeMs: number;

  // --- Unsafe features ---
  readonly forceNewCluster: boolean;
  readonly unsafeNoFsync: boolean;
}

/** The flags `--discovery-*`. */
export interface DiscoveryConfig {
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  readonly user: string;
  readonly password: string;
}

/**
 * The flags `--auto-compaction-*`. As in etcd, `retention` is parsed only when the server starts, after the listeners
 * are open (`compactionPolicy`).
 */
export interface AutoCompactionConfig {
  readonly mode: "periodic" | "revision";
  readonly retention: string;
}

/** The flags `--log-*`. */
export interface LoggingConfig {
  readonly level: LogLevel;
  readonly format: "json" | "console";
  /** The log destinations: "stderr", "stdout" or file paths. Sorted, without duplicates. */
  readonly outputs: readonly string[];
  /** The rotation settings for the one file in `outputs`, or undefined if rotation is off. */
  readonly rotation: LogRotationConfig | undefined;
}

export type LogLevel = "debug" | "info" | "warn" | "error" | "dpanic" | "panic" | "fatal";

/** The flags `--distributed-tracing-*`. */
export interface TracingConfig {
  readonly enabled: boolean;
  readonly address: string;
  readonly serviceName: string;
  readonly instanceId: string;
  readonly samplingRatePerMillion: number;
}

/** Returns the election timeout as a number of heartbeat intervals. */
export function electionTicks(config: ServerConfig): number {
  return Math.floor(config.electionTimeoutMs / config.heartbeatIntervalMs);
}

const ELECTION_MS_MAX = 50_000;

/**
 * Validates the heartbeat interval and the election timeout. Returns etcd's error message, or undefined if they are
 * valid.
 */
export function validateTiming({
  heartbeatIntervalMs: heartbeat,
  electionTimeoutMs: election,
}: Pick<ServerConfig, "heartbeatIntervalMs" | "electionTimeoutMs">): string | undefined {
  if (!(heartbeat > 0)) return `--heartbeat-interval must be >0 (set to ${heartbeat}ms)`;
  if (!(election > 0)) return `--election-timeout must be >0 (set to ${election}ms)`;
  if (5 * heartbeat > election)
    return `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`;
  if (election > ELECTION_MS_MAX)
    return `--election-timeout[${election}ms] is too long, and should be set less than ${ELECTION_MS_MAX}ms`;
  return undefined;
}
