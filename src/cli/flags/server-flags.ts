/**
 * Every flag of the etcd server (3.7.1), in the order and groups of its help. Names, kinds and defaults are etcd's; the sentences are ours.
 * Long because it is one table.
 *
 * A new flag is a row here, a field of `server/config.ts` with its default in `server/default-config.ts`, the line of `config/config-draft.ts` that brings
 * them together, and a key in `config/config-file-keys.ts`. The compiler and `test/cli/flag-golden.test.ts` name what is missing.
 */
import { KNOWN_FEATURES } from "./feature-gates.ts";
import type { FlagDefinition, FlagKind } from "./flag-definition.ts";

type Flag = Omit<FlagDefinition, "group">;

interface Extra {
  readonly shown?: string;
  readonly values?: readonly string[];
  readonly exceptions?: readonly string[];
}

/** The help shows the name alone. */
const BARE: Extra = {};

function flag(
  name: string,
  kind: FlagKind,
  defaultText: string,
  help: string | readonly string[],
  extra: Extra = { shown: defaultText },
): Flag {
  return {
    name,
    kind,
    defaultText,
    help: typeof help === "string" ? [help] : help,
    shown: extra === BARE ? undefined : (extra.shown ?? defaultText),
    values: extra.values ?? [],
    exceptions: extra.exceptions ?? (kind === "urls" ? [""] : []),
  };
}

const MEMBER_FLAGS: readonly Flag[] = [
  flag("name", "string", "default", "Name of this member for humans; unique in the cluster."),
  // biome-ignore lint/suspicious/noTemplateCurlyInString: shown as it is.
  flag("data-dir", "string", "", "Directory that holds all data.", { shown: "${name}.etcd" }),
  flag("wal-dir", "string", "", "Directory for the write-ahead log alone."),
  flag("snapshot-count", "uint64", "10000", "Committed transactions between two snapshots to disk."),
  flag("heartbeat-interval", "uint", "100", "Milliseconds between two heartbeats of the leader."),
  flag("election-timeout", "uint", "1000", "Milliseconds without a leader before an election."),
  flag("initial-election-tick-advance", "bool", "true", "Skip most of the first election timeout after a start."),
  flag("listen-peer-urls", "urls", "http://localhost:2380", "URLs to listen on for peers."),
  flag(
    "listen-client-urls",
    "urls",
    "http://localhost:2379",
    "URLs to listen on for gRPC clients, and for HTTP clients unless --listen-client-http-urls is set.",
  ),
  flag(
    "listen-client-http-urls",
    "urls",
    "",
    "URLs to listen on for HTTP clients only; --listen-client-urls then serve no HTTP.",
  ),
  flag("max-snapshots", "uint", "5", "Snapshot files to keep (0 keeps all). Deprecated since v3.6, gone in v3.8."),
  flag("max-wals", "uint", "5", "WAL files to keep (0 keeps all)."),
  flag("memory-mlock", "bool", "false", "Keep the pages of etcd in RAM.", BARE),
  flag(
    "quota-backend-bytes",
    "int64",
    "0",
    "Size of the backend at which an alarm makes the cluster read-only. 0 stands for 2 GiB, less for no limit.",
  ),
  flag("backend-bbolt-freelist-type", "string", "", "Free list of the backend: array or map.", { shown: "map" }),
  flag("backend-batch-interval", "duration", "0", "Longest time before the backend commits.", { shown: "" }),
  flag("backend-batch-limit", "int", "0", "Most operations before the backend commits."),
  flag("max-txn-ops", "uint", "128", "Most operations in a transaction."),
  flag("max-request-bytes", "uint", "1572864", "Largest request of a client in bytes."),
  flag("max-concurrent-streams", "uint32", "4294967295", "Most streams that a client may have open.", {
    shown: "math.MaxUint32",
  }),
  flag("grpc-keepalive-min-time", "duration", "5s", "Least time between two pings of a client."),
  flag("grpc-keepalive-interval", "duration", "2h0m0s", "Time between pings to an idle client (0 sends none).", {
    shown: "2h",
  }),
  flag("grpc-keepalive-timeout", "duration", "20s", "Wait for the answer to a ping before closing (0 sends none)."),
  flag("socket-reuse-port", "bool", "false", "Set SO_REUSEPORT on listeners."),
  flag("socket-reuse-address", "bool", "false", "Set SO_REUSEADDR on listeners."),
  flag("enable-grpc-gateway", "bool", "true", "Serve the JSON gateway.", BARE),
  flag("raft-read-timeout", "duration", "5s", "Read timeout of connections between peers, at least 5s."),
  flag("raft-write-timeout", "duration", "5s", "Write timeout of connections between peers, at least 5s."),
  flag("feature-gates", "feature-gates", "", [
    "Name=true|false pairs that switch alpha and beta features. Known are:",
    ...KNOWN_FEATURES,
  ]),
];

const CLUSTERING_FLAGS: readonly Flag[] = [
  flag(
    "initial-advertise-peer-urls",
    "urls",
    "http://localhost:2380",
    "Peer URLs of this member that the others are told.",
  ),
  flag("initial-cluster", "string", "default=http://localhost:2380", "Members to start with: name=url,..."),
  flag(
    "initial-cluster-state",
    "enum",
    "new",
    ["'new' to begin a cluster, 'existing' to join one.", "Without effect once the member has data."],
    { values: ["new", "existing"] },
  ),
  flag("initial-cluster-token", "string", "etcd-cluster", [
    "Token from which the IDs of a new cluster are made.",
    "Different tokens keep clusters apart that have the same URLs.",
  ]),
  flag(
    "advertise-client-urls",
    "urls",
    "http://localhost:2379",
    "Client URLs of this member that clients are told; they must be able to reach them.",
  ),
  flag("discovery-token", "string", "", "Discovery: token of the cluster to begin."),
  flag("discovery-endpoints", "unique-strings", "", "Discovery: gRPC endpoints of the discovery service."),
  flag("discovery-dial-timeout", "duration", "2s", "Discovery: timeout of dialing."),
  flag("discovery-request-timeout", "duration", "5s", "Discovery: timeout of a request after dialing."),
  flag("discovery-keepalive-time", "duration", "2s", "Discovery: time between keepalive pings."),
  flag("discovery-keepalive-timeout", "duration", "6s", "Discovery: wait for the answer to a ping."),
  flag("discovery-insecure-transport", "bool", "true", "Discovery: connect without TLS."),
  flag(
    "discovery-insecure-skip-tls-verify",
    "bool",
    "false",
    "Discovery: take any server certificate (for tests only).",
  ),
  flag("discovery-cert", "string", "", "Discovery: client certificate file."),
  flag("discovery-key", "string", "", "Discovery: client key file."),
  flag("discovery-cacert", "string", "", "Discovery: CA bundle for the server's certificate."),
  flag("discovery-user", "string", "", "Discovery: username[:password]."),
  flag("discovery-password", "string", "", "Discovery: password, when --discovery-user has none."),
  flag("discovery-fallback", "enum", "exit", "What to do when discovery fails: 'exit' is the only choice left.", {
    values: ["exit", "proxy"],
  }),
  flag("discovery-srv", "string", "", "DNS domain whose SRV records list the members."),
  flag("discovery-srv-name", "string", "", "Suffix of the SRV service name."),
  flag("strict-reconfig-check", "bool", "true", "Refuse membership changes that would lose the quorum."),
  flag("pre-vote", "bool", "true", "Ask before an election, so that a returning member disturbs nobody."),
  flag("auto-compaction-retention", "string", "0", "History that automatic compaction keeps (0 is off)."),
  flag(
    "auto-compaction-mode",
    "string",
    "periodic",
    "Unit of the retention: 'periodic' for a time (hours without a unit), 'revision' for a number of revisions.",
  ),
  flag(
    "v2-deprecation",
    "enums",
    "",
    ["Ignored; deprecated, gone in v3.8. One of write-only, write-only-skip-check, write-only-drop-data, gone."],
    { shown: "write-only", values: ["write-only", "write-only-skip-check", "write-only-drop-data", "gone"] },
  ),
];

const SECURITY_FLAGS: readonly Flag[] = [
  flag("cert-file", "string", "", "Certificate file of the client listeners."),
  flag("key-file", "string", "", "Key file of the client listeners."),
  flag("client-cert-auth", "bool", "false", "Require client certificates."),
  flag("client-cert-file", "string", "", "Certificate for this server's own client connections, else --cert-file."),
  flag("client-key-file", "string", "", "Key for this server's own client connections, else --key-file."),
  flag("client-crl-file", "string", "", "Revocation list for client certificates."),
  flag("client-cert-allowed-hostname", "strings", "", "SAN hostnames that client certificates must have one of."),
  flag("trusted-ca-file", "string", "", "CA file for client certificates."),
  flag("auto-tls", "bool", "false", "Serve clients with generated certificates."),
  flag("peer-cert-file", "string", "", "Certificate file of the peer listeners."),
  flag("peer-key-file", "string", "", "Key file of the peer listeners."),
  flag("peer-client-cert-auth", "bool", "false", "Require certificates of peers."),
  flag("peer-client-cert-file", "string", "", "Certificate for dialing peers, else --peer-cert-file."),
  flag("peer-client-key-file", "string", "", "Key for dialing peers, else --peer-key-file."),
  flag("peer-trusted-ca-file", "string", "", "CA file for peer certificates."),
  flag("peer-cert-allowed-cn", "strings", "", "Common names that peer certificates must have one of."),
  flag("peer-cert-allowed-hostname", "strings", "", "SAN hostnames that peer certificates must have one of."),
  flag("peer-auto-tls", "bool", "false", "Serve peers with generated certificates when none are given."),
  flag("self-signed-cert-validity", "uint", "1", "Years that generated certificates are valid."),
  flag("peer-crl-file", "string", "", "Revocation list for peer certificates."),
  flag("cipher-suites", "strings", "", "TLS cipher suites by Go's names (empty: chosen by the platform)."),
  flag("cors", "urls", "*", "Origins for cross-origin requests (empty or * allows all).", { exceptions: ["*"] }),
  flag(
    "host-whitelist",
    "unique-strings",
    "*",
    "Hostnames that HTTP requests without TLS may be addressed to (empty or * allows all).",
  ),
  flag("tls-min-version", "string", "TLS1.2", "Lowest version of TLS: TLS1.2 or TLS1.3."),
  flag("tls-max-version", "string", "", "Highest version of TLS: TLS1.2 or TLS1.3 (empty: the newest)."),
];

const AUTH_FLAGS: readonly Flag[] = [
  flag("auth-token", "string", "simple", "Kind of tokens and their options: 'simple' or 'jwt,...'."),
  flag("bcrypt-cost", "uint", "10", "Cost of hashing passwords, 4 to 31."),
  flag("auth-token-ttl", "uint", "300", "Seconds that a simple token lives."),
];

const MONITORING_FLAGS: readonly Flag[] = [
  flag("enable-pprof", "bool", "false", 'Serve profiles below "/debug/pprof/" of the client URLs.'),
  flag("metrics", "string", "basic", "'extensive' adds latency histograms of gRPC methods."),
  flag(
    "listen-metrics-urls",
    "urls",
    "",
    "URLs to serve /metrics and /health on; https uses the certificates of the client URLs.",
  ),
];

const LOGGING_FLAGS: readonly Flag[] = [
  flag("logger", "string", "zap", "Kind of log: only 'zap', structured lines."),
  flag("log-outputs", "unique-strings", "default", "'stdout', 'stderr' or paths of files, comma-separated."),
  flag("log-level", "string", "info", "debug, info, warn, error, panic or fatal."),
  flag("log-format", "string", "json", "json or console."),
  flag("enable-log-rotation", "bool", "false", "Rotate the log file; --log-outputs must have one file."),
  flag(
    "log-rotation-config-json",
    "string",
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    "Rotation: maxsize in MB, maxage in days (0: no limit), maxbackups (0: no limit), localtime, compress (gzip).",
  ),
  flag("warning-unary-request-duration", "duration", "300ms", "Warn of unary requests that take longer than this."),
];

const TRACING_FLAGS: readonly Flag[] = [
  flag("enable-distributed-tracing", "bool", "false", "Send traces to a collector."),
  flag("distributed-tracing-address", "string", "localhost:4317", "Address of the collector."),
  flag("distributed-tracing-service-name", "string", "etcd", "Service name, the same for all members."),
  flag("distributed-tracing-instance-id", "string", "", "Instance ID, different for each member."),
  flag("distributed-tracing-sampling-rate", "int", "0", "Spans to sample of a million."),
];

const FEATURE_FLAGS: readonly Flag[] = [
  flag("corrupt-check-time", "duration", "0s", "Time between checks of the cluster for corruption (0 is off)."),
  flag("compact-hash-check-time", "duration", "1m", "Time between comparisons of compaction hashes."),
  flag("compaction-batch-limit", "int", "0", "Most revisions that one step of a compaction deletes.", {
    shown: "1000",
  }),
  flag("peer-skip-client-san-verification", "bool", "false", "Do not check the SAN of peers' certificates."),
  flag("watch-progress-notify-interval", "duration", "0s", "Time between progress notifications of watches.", {
    shown: "10m",
  }),
  flag("warning-apply-duration", "duration", "100ms", "Warn of entries that take longer than this to apply."),
  flag(
    "bootstrap-defrag-threshold-megabytes",
    "uint",
    "0",
    "Defragment at the start when that frees at least this much; 0 never does.",
    BARE,
  ),
  flag("max-learners", "int", "1", "Most learners in the cluster."),
  flag("compaction-sleep-interval", "duration", "0s", "Pause between two steps of a compaction.", BARE),
  flag("downgrade-check-time", "duration", "5s", "Time between checks of a downgrade's progress.", BARE),
  flag(
    "snapshot-catchup-entries",
    "uint64",
    "5000",
    "Entries that stay in memory behind a compaction of the raft log, for slow followers.",
    BARE,
  ),
];

const UNSAFE_FLAGS: readonly Flag[] = [
  flag("force-new-cluster", "bool", "false", "Begin a cluster of this member alone with the data it has."),
  flag("unsafe-no-fsync", "bool", "false", "Never fsync; a crash loses data."),
];

/** Not in a group of the help. */
const OTHER_FLAGS: readonly Flag[] = [
  flag("config-file", "string", "", []),
  flag("version", "bool", "false", []),
  ...[
    "cluster-active-size",
    "cluster-remove-delay",
    "cluster-sync-interval",
    "config",
    "force",
    "max-result-buffer",
    "max-retry-attempts",
    "peer-heartbeat-interval",
    "peer-election-timeout",
    "retry-interval",
    "snapshot",
    "v",
    "vv",
    "test.coverprofile",
    "test.outputdir",
  ].map((name) => flag(name, "ignored", "", [])),
];

/** By the groups of the help. */
const GROUPS: Readonly<Record<string, readonly Flag[]>> = {
  Member: MEMBER_FLAGS,
  Clustering: CLUSTERING_FLAGS,
  Security: SECURITY_FLAGS,
  Auth: AUTH_FLAGS,
  "Profiling and Monitoring": MONITORING_FLAGS,
  Logging: LOGGING_FLAGS,
  "Distributed tracing": TRACING_FLAGS,
  Features: FEATURE_FLAGS,
  "Unsafe feature": UNSAFE_FLAGS,
  "": OTHER_FLAGS,
};

/** All of them. */
export const SERVER_FLAGS: readonly FlagDefinition[] = Object.entries(GROUPS).flatMap(([group, flags]) =>
  flags.map((each) => ({ ...each, group })),
);

/** Flags that warn when they are given, with etcd's texts. */
export const DEPRECATED_FLAGS: ReadonlyMap<string, string> = new Map([
  ["max-snapshots", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."],
  [
    "v2-deprecation",
    "--v2-deprecation is deprecated and scheduled for removal in v3.8. The default value is enforced, ignoring user input.",
  ],
]);
