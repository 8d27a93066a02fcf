/**
 * The server's settings before validation. Flags and configuration files are both parsed into this form. It is mutable
 * and used only in this folder.
 */

import { goDurationText } from "../../base/go/go-duration.ts";
import type { GoUrl } from "../../base/go/go-url.ts";
import { parseLongDuration } from "../../base/text/quantities.ts";
import type { DiscoveryConfig, ServerConfig, TlsConfig, TracingConfig } from "../../etcd/member/config/config.ts";
import { NO_TLS } from "../../etcd/member/config/default-config.ts";
import { OPTIONS, settingsFrom } from "../../etcd/member/config/options/option-table.ts";
import type { FeatureGates } from "../flags/feature-gates.ts";
import type { FlagSet } from "../flags/flag-set.ts";
import { splitUrls } from "../flags/natural-values.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * The `ServerConfig` fields that a draft does not inherit: either no flag sets them, or the draft declares them with
 * another type.
 */
type ConvertedFields =
  | "advertiseClientUrls"
  | "autoBootstrap"
  | "autoCompaction"
  | "backendCacheBytes"
  | "clientMemoryBytes"
  | "backendFreelistType"
  | "clientTls"
  | "discovery"
  | "features"
  | "featuresText"
  | "initialClusterState"
  | "logging"
  | "peerTls"
  | "tlsMaxVersion"
  | "tlsMinVersion"
  | "tracing"
  | "walSegmentBytes";

export interface ConfigDraft extends Mutable<Omit<Required<ServerConfig>, ConvertedFields>> {
  /** Undefined if --listen-client-urls was given without --advertise-client-urls, which validation rejects. */
  advertiseClientUrls: readonly GoUrl[] | undefined;
  backendFreelistType: string;
  features: FeatureGates;
  initialClusterState: string;
  discovery: Mutable<DiscoveryConfig>;
  autoCompaction: { mode: string; retention: string };
  clientTls: Mutable<TlsConfig>;
  peerTls: Mutable<TlsConfig>;
  tlsMinVersion: string;
  tlsMaxVersion: string;
  program: { log: LogDraft; discoveryFallback: string };
  tracing: Mutable<TracingConfig>;
  /** Names of the options that were given. */
  given: ReadonlySet<string>;
}

export interface LogDraft {
  logger: string;
  level: string;
  format: string;
  outputs: readonly string[];
  rotates: boolean;
  rotationJson: string;
}

/** Builds a draft from parsed flags. Flags that were not given contribute their defaults. */
export function draftFromFlags(flags: FlagSet): ConfigDraft {
  const draft = settingsFrom(OPTIONS, (option) => flags.setting(option)) as ConfigDraft;
  draft.clientTls = { ...NO_TLS, ...draft.clientTls };
  draft.initialCluster = initialClusterOf(flags);
  const { discovery, autoCompaction } = draft;
  if (discovery.endpoints.length > 0) discovery.endpoints = splitUrls(discovery.endpoints.join(","));
  if (autoCompaction.mode === "periodic" && autoCompaction.retention.includes("d")) {
    const retention = parseLongDuration(autoCompaction.retention);
    if (retention.ok) autoCompaction.retention = goDurationText(retention.ns);
  }
  draft.given = flags.givenNames();
  if (flags.given("listen-client-urls") && !flags.given("advertise-client-urls")) draft.advertiseClientUrls = undefined;
  const discovers = draft.discoverySrv !== "" || draft.discoverySrvName !== "" || discovery.endpoints.length > 0;
  if (discovers && !flags.given("initial-cluster")) draft.initialCluster = "";
  return draft;
}

export function initialClusterOf(flags: FlagSet): string {
  const [name, members] = [flags.text("name"), flags.text("initial-cluster")];
  // If --name starts with a stray space, do not trim the entries of --initial-cluster: the name must still match its
  // entry.
  return name === name.trimStart() ? splitUrls(members).join(",") : members;
}
