/**
 * Validates a `ConfigDraft` and builds the `ServerConfig` from it. Checks run in etcd's order and use its messages.
 * Source of behaviour: etcd embed.Config Validate.
 */

import { isIp, splitHostPort } from "../../base/go/go-address.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { type GoUrl, urlTexts } from "../../base/go/go-url.ts";
import type { LogFields } from "../../base/io/logger.ts";
import {
  type AutoCompactionConfig,
  type LoggingConfig,
  type ServerConfig,
  TLS_VERSIONS,
  type TlsVersion,
  validateTiming,
} from "../../etcd/member/config/config.ts";
import { validateOwnSettings } from "../../etcd/member/config/options/option-table.ts";
import type { ConfigDraft } from "./config-draft.ts";

export interface Warning {
  readonly message: string;
  readonly fields: LogFields | undefined;
}

export interface Validation {
  /** Warnings to log whether or not validation succeeds, before any error. */
  readonly warnings: readonly Warning[];
  readonly result:
    | { readonly ok: true; readonly config: ServerConfig }
    | { readonly ok: false; readonly reason: string; readonly advertiseMissing: boolean };
}

/** Validates all settings except logging, which the caller has already validated. */
export function validateDraft(draft: ConfigDraft, logging: LoggingConfig): Validation {
  const warnings: Warning[] = [];
  const reason = refusal(draft, warnings) ?? validateOwnSettings(draft, ({ name }) => `--${name}`);
  if (reason !== undefined)
    return { warnings, result: { ok: false, reason, advertiseMissing: reason === ADVERTISE_MISSING } };
  return { warnings, result: { ok: true, config: configOf(draft, logging) } };
}

const ADVERTISE_MISSING = "--advertise-client-urls is required when --listen-client-urls is set explicitly";

function refusal(draft: ConfigDraft, warnings: Warning[]): string | undefined {
  const bind = bindRefusal([...draft.listenPeerUrls, ...draft.listenClientUrls, ...draft.listenClientHttpUrls]);
  if (bind !== undefined) return bind;
  if (draft.listenClientHttpUrls.length === 0) {
    warnings.push({
      message: "Running http and grpc server on single port. This is not recommended for production.",
      fields: undefined,
    });
  }
  const metrics = bindRefusal(draft.listenMetricsUrls);
  if (metrics !== undefined) return metrics;
  const peerHost = hostRefusal(draft.advertisePeerUrls);
  if (peerHost !== undefined)
    return `--initial-advertise-peer-urls ${quotedList(draft.advertisePeerUrls)} must be "host:port" (${peerHost})`;
  const clientHost = hostRefusal(draft.advertiseClientUrls ?? []);
  if (clientHost !== undefined) {
    const formats = '"host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"';
    return `--advertise-client-urls ${quotedList(draft.advertiseClientUrls ?? [])} must be in the format ${formats} (${clientHost})`;
  }
  if (!["new", "existing", "auto"].includes(draft.initialClusterState))
    return `unexpected clusterState ${goQuote(draft.initialClusterState)}`;
  const { endpoints, token } = draft.discovery;
  const sources = [draft.initialCluster !== "", draft.discoverySrv !== "", endpoints.length > 0];
  if (sources.filter(Boolean).length > 1) {
    const choices = '"initial-cluster", "discovery-endpoints" or "discovery-srv"';
    return `multiple discovery or bootstrap flags are set. Choose one of ${choices}`;
  }
  if ((token !== "") !== endpoints.length > 0) return "both --discovery-token and --discovery-endpoints must be set";
  if (endpoints.some((endpoint) => endpoint.trim() === ""))
    return "--discovery-endpoints must not contain empty endpoints";
  const timing = validateTiming(draft);
  if (timing !== undefined) return timing;
  if (draft.advertiseClientUrls === undefined) return ADVERTISE_MISSING;
  if (draft.autoCompaction.mode === "") return "undefined auto-compaction-mode";
  if (draft.autoCompaction.mode !== "periodic" && draft.autoCompaction.mode !== "revision")
    return `unknown auto-compaction-mode ${goQuote(draft.autoCompaction.mode)}`;
  if (
    draft.tracing.enabled &&
    (draft.tracing.samplingRatePerMillion < 0 || draft.tracing.samplingRatePerMillion > 1_000_000)
  ) {
    const what = draft.tracing.samplingRatePerMillion < 0 ? "must be positive" : "must be less than 1000000";
    return `distributed tracing configurition is not valid: (tracing sampling rate ${what})`;
  }
  return featureRefusal(draft, warnings) ?? tlsRefusal(draft) ?? directoryRefusal(draft);
}

/**
 * Rejects directory paths that are not UTF-8. Node replaces such bytes in arguments and variables with U+FFFD, so the
 * member would start empty in a different directory.
 */
function directoryRefusal({ dataDir, walDir }: ConfigDraft): string | undefined {
  for (const [flag, path] of Object.entries({ "data-dir": dataDir, "wal-dir": walDir }))
    if (path.includes("\ufffd"))
      return `--${flag} ${goQuote(path)} is not UTF-8: rename the directory, or name a symbolic link to it`;
  return undefined;
}

function featureRefusal(draft: ConfigDraft, warnings: Warning[]): string | undefined {
  const checkpoint = draft.features.enabled("LeaseCheckpoint");
  const persist = draft.features.enabled("LeaseCheckpointPersist");
  if (checkpoint && !persist) {
    warnings.push({
      message:
        "Detected that checkpointing is enabled without persistence. Consider enabling feature gate LeaseCheckpointPersist",
      fields: undefined,
    });
  }
  if (persist && !checkpoint)
    return "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint";
  if (draft.compactHashCheckTimeMs <= 0)
    return `--compact-hash-check-time must be >0 (set to ${goDurationTextMs(draft.compactHashCheckTimeMs)})`;
  if (draft.name === "default") {
    warnings.push({
      message:
        "it isn't recommended to use default name, please set a value for --name. " +
        "Note that etcd might run into issue when multiple members have the same default name",
      fields: { name: draft.name },
    });
  }
  return undefined;
}

function tlsRefusal(draft: ConfigDraft): string | undefined {
  for (const version of [draft.tlsMinVersion, draft.tlsMaxVersion]) {
    if (!TLS_VERSIONS.includes(version))
      return `unexpected TLS version ${goQuote(version)} (must be one of: TLS1.2, TLS1.3)`;
  }
  if (draft.tlsMaxVersion !== "" && draft.tlsMinVersion > draft.tlsMaxVersion)
    return `min version (${draft.tlsMinVersion}) is greater than max version (${draft.tlsMaxVersion})`;
  if (draft.tlsMinVersion === "TLS1.3" && draft.cipherSuites.length > 0)
    return "cipher suites cannot be configured when only TLS1.3 is enabled";
  return undefined;
}

/** Rejects listen URLs whose host is neither an IP address nor localhost. */
function bindRefusal(urls: readonly GoUrl[]): string | undefined {
  return addressRefusal(urls, (host) => host === "localhost" || isIp(host), "expected IP in URL for binding");
}

function hostRefusal(urls: readonly GoUrl[]): string | undefined {
  return addressRefusal(urls, (host) => host !== "", "unexpected empty host");
}

/**
 * Returns the error for the first URL that lacks `host:port` or whose host is not acceptable. Unix socket URLs are
 * skipped.
 */
function addressRefusal(
  urls: readonly GoUrl[],
  isValidHost: (host: string) => boolean,
  reason: string,
): string | undefined {
  for (const url of urls) {
    if (url.scheme === "unix" || url.scheme === "unixs") continue;
    const parts = splitHostPort(url.host);
    if (!parts.ok) return parts.reason;
    if (!isValidHost(parts.host)) return `${reason} (${url.text})`;
  }
  return undefined;
}

function quotedList(urls: readonly GoUrl[]): string {
  return goQuote(urlTexts(urls).join(","));
}

/** Converts a valid draft to a `ServerConfig`. Fields with the same type in both are copied unchanged. */
function configOf(draft: ConfigDraft, logging: LoggingConfig): ServerConfig {
  const { given, program, ...same } = draft;
  return {
    ...same,
    advertiseClientUrls: draft.advertiseClientUrls ?? [],
    autoCompaction: draft.autoCompaction as AutoCompactionConfig,
    backendCacheBytes: 0,
    clientMemoryBytes: 0,
    backendFreelistType: draft.backendFreelistType === "array" ? "array" : "map",
    features: draft.features.all(),
    featuresText: draft.features.text(),
    initialClusterState: draft.initialClusterState === "new" ? "new" : "existing",
    autoBootstrap: draft.initialClusterState === "auto",
    logging,
    tlsMinVersion: draft.tlsMinVersion as TlsVersion,
    tlsMaxVersion: draft.tlsMaxVersion as TlsVersion,
    warningUnaryRequestDurationMs: draft.warningUnaryRequestDurationMs || 300,
  };
}
