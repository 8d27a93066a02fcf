/**
 * Settings as they were given, before they are checked: what flags and files both lead to. Mutable, and only seen
 * inside of this folder.
 */

import { goDurationText } from "../../base/go/go-duration.ts";
import type { GoUrl } from "../../base/go/go-url.ts";
import { parseLongDuration } from "../../base/text/quantities.ts";
import type { DiscoveryConfig, ServerConfig, TlsConfig, TracingConfig } from "../../server/config/config.ts";
import { NO_TLS } from "../../server/config/default-config.ts";
import { OPTIONS, settingsFrom } from "../../server/config/options/option-table.ts";
import type { FeatureGates } from "../flags/feature-gates.ts";
import type { FlagSet } from "../flags/flag-set.ts";
import { splitUrls } from "../flags/natural-values.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Settings of the server that no flag gives, or that are given in another form. */
type Formed =
  | "advertiseClientUrls"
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

export interface ConfigDraft extends Mutable<Omit<Required<ServerConfig>, Formed>> {
  /** undefined: must be given and was not. */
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

/** The draft of a parsed command line (or, with nothing parsed, of the defaults). */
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
  // A name with a stray space must still match its entry.
  return name === name.trimStart() ? splitUrls(members).join(",") : members;
}
