/** The keys of the configuration file, and which flag says the same. Source of behaviour: etcd embed.Config, configJSON and securityConfig. */

import type { OptionKind } from "../../server/options/option.ts";
import { OPTIONS } from "../../server/options/option-table.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import { type Key, type Keys, nested, type ValueKind } from "./document-decoder.ts";

const FLAG_KINDS: ReadonlyMap<string, OptionKind> = new Map(SERVER_FLAGS.map(({ name, kind }) => [name, kind]));

/** Key of the file -> flag. */
function keysOf(flags: Readonly<Record<string, string>>): Keys {
  return Object.fromEntries(Object.entries(flags).map(([key, flag]) => [key, { kind: valueKind(flag), flag }]));
}

function valueKind(flag: string): ValueKind {
  const kind = FLAG_KINDS.get(flag)!;
  switch (kind) {
    case "unique-strings":
      return "strings";
    case "size":
      return "uint64";
    case "origins":
    case "enum":
    case "enums":
    case "urls":
    case "feature-gates":
    case "ignored":
      return "string";
    default:
      return kind;
  }
}

const sameAsFlags = (names: readonly string[]): Keys => keysOf(Object.fromEntries(names.map((name) => [name, name])));
const text = (flag: string): Key => ({ kind: "string", flag });

/**
 * What counts of a struct that has no names for JSON: the fields that `*-transport-security` does not overwrite and that keep somebody
 * out. A file has no other way to name a revocation list.
 */
function tlsInfo(side: "client" | "peer"): Key {
  return nested("transport.TLSInfo", "TLSInfo", {
    crlfile: text(`${side}-crl-file`),
    allowedcn: text(`${side}-AllowedCN`),
    allowedhostname: text(`${side}-AllowedHostname`),
  });
}

/** Keys of etcd's struct Config. */
export const CONFIG_KEYS: Keys = {
  ...sameAsFlags([
    ...OPTIONS.filter(({ isOwn }) => isOwn).map(({ name }) => name),
    ...["name", "data-dir", "wal-dir", "snapshot-count", "snapshot-catchup-entries", "max-snapshots", "max-wals"],
    ...["heartbeat-interval", "election-timeout", "initial-election-tick-advance", "pre-vote", "max-learners"],
    ...["backend-batch-interval", "backend-batch-limit", "backend-bbolt-freelist-type", "quota-backend-bytes"],
    ...["max-txn-ops", "max-request-bytes", "max-concurrent-streams", "memory-mlock", "enable-grpc-gateway"],
    ...["grpc-keepalive-min-time", "grpc-keepalive-interval", "grpc-keepalive-timeout", "listen-metrics-urls"],
    ...["initial-cluster", "initial-cluster-state", "initial-cluster-token", "discovery-srv", "discovery-srv-name"],
    ...["strict-reconfig-check", "auto-compaction-mode", "auto-compaction-retention", "force-new-cluster"],
    ...["self-signed-cert-validity", "cipher-suites", "tls-min-version", "tls-max-version"],
    ...["auth-token", "bcrypt-cost", "auth-token-ttl", "unsafe-no-fsync"],
    ...["corrupt-check-time", "compact-hash-check-time", "compaction-batch-limit", "compaction-sleep-interval"],
    ...["watch-progress-notify-interval", "bootstrap-defrag-threshold-megabytes", "downgrade-check-time"],
    ...["warning-apply-duration", "warning-unary-request-duration", "enable-pprof", "metrics"],
    ...["enable-distributed-tracing", "distributed-tracing-address", "distributed-tracing-service-name"],
    ...["distributed-tracing-instance-id", "distributed-tracing-sampling-rate"],
    ...["logger", "log-level", "log-format", "log-outputs", "enable-log-rotation", "log-rotation-config-json"],
  ]),
  "v2-deprecation": { ...text("v2-deprecation"), goType: "config.V2DeprecationEnum" },
  clienttlsinfo: tlsInfo("client"),
  peertlsinfo: tlsInfo("peer"),
  "socket-options": nested(
    "transport.SocketOpts",
    "SocketOpts",
    keysOf({ "reuse-port": "socket-reuse-port", "reuse-address": "socket-reuse-address" }),
  ),
  "discovery-config": nested("v3discovery.DiscoveryConfig", "DiscoveryConfig", {
    token: text("discovery-token"),
    client: nested("clientv3.ConfigSpec", "ConfigSpec", {
      ...keysOf({
        endpoints: "discovery-endpoints",
        "request-timeout": "discovery-request-timeout",
        "dial-timeout": "discovery-dial-timeout",
        "keepalive-time": "discovery-keepalive-time",
        "keepalive-timeout": "discovery-keepalive-timeout",
      }),
      secure: nested(
        "clientv3.SecureConfig",
        "SecureConfig",
        keysOf({
          cert: "discovery-cert",
          key: "discovery-key",
          cacert: "discovery-cacert",
          "insecure-transport": "discovery-insecure-transport",
          "insecure-skip-tls-verify": "discovery-insecure-skip-tls-verify",
        }),
      ),
      auth: nested(
        "clientv3.AuthConfig",
        "AuthConfig",
        keysOf({ username: "discovery-user", password: "discovery-password" }),
      ),
    }),
  }),
};

/** `prefix` is that of the flags. */
function securityKeys(prefix: "" | "peer-"): Keys {
  const files = ["cert-file", "key-file", "client-cert-file", "client-key-file", "trusted-ca-file"];
  return {
    ...keysOf(Object.fromEntries([...files, "client-cert-auth", "auto-tls"].map((key) => [key, prefix + key]))),
    "allowed-cn": { kind: "strings", flag: `${prefix}cert-allowed-cn` },
    "allowed-hostname": { kind: "strings", flag: `${prefix || "client-"}cert-allowed-hostname` },
    "skip-client-san-verification": { kind: "bool", flag: `${prefix}skip-client-san-verification` },
  };
}

/** Texts of URLs, in the order in which etcd reads them. */
export const URL_KEYS: readonly string[] = [
  "listen-peer-urls",
  "listen-client-urls",
  "listen-client-http-urls",
  "initial-advertise-peer-urls",
  "advertise-client-urls",
  "listen-metrics-urls",
];

/** Keys of its struct configJSON, which its errors name. */
export const JSON_KEYS: Keys = {
  ...sameAsFlags(URL_KEYS.filter((key) => key !== "listen-metrics-urls")),
  ...Object.fromEntries(["cors", "host-whitelist", "feature-gates"].map((key) => [key, text(key)])),
  "client-transport-security": nested("embed.securityConfig", "securityConfig", securityKeys("")),
  "peer-transport-security": nested("embed.securityConfig", "securityConfig", securityKeys("peer-")),
};
