/**
 * The settings that a server is composed from: validated, typed and immutable. Made by src/cli/config from flags,
 * environment or a file; tests and the simulation write them directly. Durations are milliseconds (fractions allowed),
 * sizes bytes. Names are those of etcd's flags; `--flag` in a comment gives the flag where the name differs.
 */

import type { GoUrl } from "../../base/go/go-url.ts";
import type { SettingsForm } from "../../base/text/settings-form.ts";
import type { LogRotationConfig } from "../../io/logger.ts";
import type { TlsConfig, TlsVersion } from "../../tls/tls-config.ts";
import type { OwnSettings } from "./options/own-options.ts";

export { TLS_VERSIONS } from "../../tls/tls-config.ts";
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
export interface ServerConfig extends Partial<OwnSettings> {
  /** How the program was given these settings. Default: as flags. */
  readonly settingsForm?: SettingsForm;

  // member
  readonly name: string;
  readonly dataDir: string;
  /** Empty: inside of the data directory. */
  readonly walDir: string;
  /**
   * Size of a log segment, bytes; default etcd's 64 MB. Two of them are reserved at any time. No flag sets it: for
   * programs with a member inside.
   */
  readonly walSegmentBytes?: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  /** Files to keep; 0 keeps all. */
  readonly maxSnapshots: number;
  readonly maxWals: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly listenPeerUrls: readonly GoUrl[];
  readonly listenClientUrls: readonly GoUrl[];
  /** Not empty: HTTP is served here and the client URLs serve gRPC only. */
  readonly listenClientHttpUrls: readonly GoUrl[];
  /** Accepted, without effect: Node cannot lock memory. */
  readonly memoryMlock: boolean;
  /** 0: the default of 2 GiB; negative: no quota. */
  readonly quotaBackendBytes: number;
  /**
   * Memory for pages of the database, used as needed; 0: an eighth of the memory, at most 256 MiB. No flag of etcd,
   * which maps the file.
   */
  readonly backendCacheBytes: number;
  /**
   * Memory for the requests, watches and unsent answers of all clients, beyond which new ones wait; 0: what the data
   * leaves. No flag of etcd.
   */
  readonly clientMemoryBytes: number;
  readonly backendFreelistType: "array" | "map";
  /** 0: the backend's default (100 ms, 10000). */
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepaliveMinTimeMs: number;
  /** Raised to a second. 0 disables, here or as the timeout. */
  readonly grpcKeepaliveIntervalMs: number;
  readonly grpcKeepaliveTimeoutMs: number;
  readonly socketReusePort: boolean;
  /** Accepted, without effect: Node always sets SO_REUSEADDR. */
  readonly socketReuseAddress: boolean;
  readonly enableGrpcGateway: boolean;
  readonly raftReadTimeoutMs: number;
  readonly raftWriteTimeoutMs: number;
  readonly features: Readonly<Record<FeatureName, boolean>>;
  /** The gates that were set, as etcd logs them. */
  readonly featuresText: string;

  // clustering
  /** `--initial-advertise-peer-urls` */
  readonly advertisePeerUrls: readonly GoUrl[];
  readonly advertiseClientUrls: readonly GoUrl[];
  /** `name=url,name=url`; empty when members come from discovery. */
  readonly initialCluster: string;
  readonly initialClusterState: "new" | "existing";
  /** `--initial-cluster-state=auto`; overrides `initialClusterState`. */
  readonly autoBootstrap?: boolean;
  readonly initialClusterToken: string;
  readonly discovery: DiscoveryConfig;
  /** DNS domain; empty: none. */
  readonly discoverySrv: string;
  readonly discoverySrvName: string;
  readonly strictReconfigCheck: boolean;
  readonly preVote: boolean;
  readonly autoCompaction: AutoCompactionConfig;
  readonly maxLearners: number;
  /** With `write-only-skip-check` or `write-only-drop-data` among them, a start may drop keys of the v2 API. */
  readonly v2Deprecation?: readonly string[];

  // security
  readonly clientTls: TlsConfig;
  readonly peerTls: TlsConfig;
  /** Years. */
  readonly selfSignedCertValidity: number;
  /** Go's names, in order of preference; empty: the platform's. */
  readonly cipherSuites: readonly string[];
  readonly tlsMinVersion: TlsVersion;
  readonly tlsMaxVersion: TlsVersion;
  /** Origins; "*" allows all. */
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];

  // auth
  /** `simple` or `jwt,key=value,...` */
  readonly authToken: string;
  readonly bcryptCost: number;
  readonly authTokenTtlSeconds: number;

  // monitoring
  readonly enablePprof: boolean;
  readonly metrics: string;
  readonly listenMetricsUrls: readonly GoUrl[];
  readonly logging: LoggingConfig;
  readonly warningUnaryRequestDurationMs: number;
  readonly warningApplyDurationMs: number;
  readonly tracing: TracingConfig;

  // checks and maintenance
  /** 0 disables. */
  readonly corruptCheckTimeMs: number;
  readonly compactHashCheckTimeMs: number;
  /** 0: the store's default (1000, 10 ms). */
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  /** 0: the default of 10 minutes. */
  readonly watchProgressNotifyIntervalMs: number;
  readonly bootstrapDefragThresholdMegabytes: number;
  readonly downgradeCheckTimeMs: number;

  // unsafe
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
 * The retention's text is read when the server starts (`compactionPolicy`), as etcd does: after the listeners are open.
 */
export interface AutoCompactionConfig {
  readonly mode: "periodic" | "revision";
  readonly retention: string;
}

/** The flags `--log-*`. */
export interface LoggingConfig {
  readonly level: LogLevel;
  readonly format: "json" | "console";
  /** "stderr", "stdout" or paths of files; sorted, without duplicates. */
  readonly outputs: readonly string[];
  /** Of the single file among the outputs. */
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

/** Heartbeats that make an election timeout. */
export function electionTicks(config: ServerConfig): number {
  return Math.floor(config.electionTimeoutMs / config.heartbeatIntervalMs);
}

const ELECTION_MS_MAX = 50_000;

/** Why the two do not fit, in etcd's words; undefined when they do. */
export function timingRefusal({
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
