/** The configuration file: YAML or JSON. It replaces all flags. Source of behaviour: etcd embed.ConfigFromFile. */

import { parseUrlList } from "../../base/go/go-url.ts";
import { FlagSet } from "../flags/flag-set.ts";
import { parseOrigins, splitUrls } from "../flags/natural-values.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import { type ConfigDraft, draftFromFlags, initialClusterOf } from "./config-draft.ts";
import { DocumentDecoder, type DocumentValue, isMap } from "./document-decoder.ts";
import { noEffect, type SettingWarning } from "./setting-warnings.ts";
import { readYaml } from "./yaml-document.ts";

export type FileResult =
  | { readonly kind: "ok"; readonly draft: ConfigDraft }
  | { readonly kind: "refused"; readonly reason: string }
  /** An error for which etcd prints `text` and exits: with status 1, or 2 where it panics. */
  | { readonly kind: "exit"; readonly text: string; readonly status: 1 | 2 };

const URL_KEYS = SERVER_FLAGS.filter(({ kind }) => kind === "urls").map(({ name }) => name);
/**
 * Keys whose value in a file is one comma-separated string, which needs parsing before it can be used as a flag value.
 */
const TEXT_KEYS: readonly string[] = [...URL_KEYS, "cors", "host-whitelist", "feature-gates"];

/** Parses the text of a configuration file. Adds a warning to `warnings` for each part that has no effect. */
export function draftFromFile(source: string, warnings: SettingWarning[] = []): FileResult {
  const document = readYaml(source);
  if (!document.ok) return refused(document.reason);
  const { root, written, unread } = document;
  warnings.push(...unread.map(({ what, reason, ignored }) => ({ ...noEffect(what, reason), ignored })));
  const flags = new FlagSet(SERVER_FLAGS);
  if (root === null || root === undefined) {
    const empty = noEffect("the configuration file", "it is empty, so all settings have their defaults");
    // A failed write leaves such a file, and the data directory was among its settings.
    warnings.push({ ...empty, ignored: { "config-file": true } });
    return { kind: "ok", draft: draftFromFlags(flags) };
  }
  if (!isMap(root) || !isMap(written))
    return refused(
      'the configuration file must be YAML or JSON with settings such as "name: a"; flags and ETCD_NAME=a lines are not read',
    );
  const decoder = new DocumentDecoder();
  decoder.decode(root, written);
  warnings.push(...decoder.warnings);
  return decoder.errors.length === 0 ? draftFromValues(decoder.values, flags) : refused(decoder.errors.join("; "));
}

function draftFromValues(values: ReadonlyMap<string, DocumentValue>, flags: FlagSet): FileResult {
  const text = (name: string): string => String(values.get(name) ?? "");
  const gates = flags.gates("feature-gates");
  const gatesReason = gates.set(text("feature-gates"));
  if (gatesReason !== undefined) return refused(gatesReason);
  const initialCluster = flags.text("initial-cluster");
  for (const [name, value] of values) if (!TEXT_KEYS.includes(name)) flags.put(name, value);
  for (const name of URL_KEYS) {
    if (text(name) === "") continue;
    const parsed = parseUrlList(splitUrls(text(name)));
    if (!parsed.ok) return { kind: "exit", text: `unexpected error setting up ${name}: ${parsed.reason}\n`, status: 1 };
    flags.put(name, { urls: parsed.urls, texts: new Set() });
  }
  const draft = draftFromFlags(flags);
  draft.given = new Set(values.keys());
  const cors = text("cors");
  if (cors === "*") draft.cors = [cors];
  else if (cors !== "") {
    const parsed = parseOrigins(cors);
    if (!parsed.ok) return { kind: "exit", text: `unexpected error setting up cors: ${parsed.reason}\n`, status: 2 };
    draft.cors = parsed.texts;
  }
  const hosts = text("host-whitelist");
  if (hosts !== "") draft.hostWhitelist = [...new Set(hosts.split(","))].sort();
  const discovers = draft.discoverySrv !== "" || draft.discovery.endpoints.length > 0;
  draft.initialCluster = initialClusterOf(flags);
  if (discovers && draft.initialCluster === initialCluster) draft.initialCluster = "";
  draft.v2Deprecation = String(draft.v2Deprecation).split(",").filter(Boolean);
  if (draft.initialClusterState === "") draft.initialClusterState = "new";
  if (draft.selfSignedCertValidity === 0) draft.selfSignedCertValidity = 1;
  // These two settings have no flag.
  draft.clientTls.allowedCNs = (values.get("client-transport-security.allowed-cn") ?? []) as readonly string[];
  draft.clientTls.skipClientSanVerification =
    values.get("client-transport-security.skip-client-san-verification") === true;
  const reason = applyLegacyNames(draft.clientTls, "Client", text) ?? applyLegacyNames(draft.peerTls, "Peer", text);
  return reason === undefined ? { kind: "ok", draft } : refused(reason);
}

/**
 * Copies the legacy `AllowedCN` and `AllowedHostname` keys into the corresponding lists. Returns an error message if
 * the list is set too.
 */
function applyLegacyNames(
  tls: ConfigDraft["peerTls"],
  side: "Client" | "Peer",
  text: (name: string) => string,
): string | undefined {
  for (const [field, list] of [
    ["AllowedCN", "allowedCNs"],
    ["AllowedHostname", "allowedHostnames"],
  ] as const) {
    const name = text(`${side}TLSInfo.${field}`);
    if (name === "") continue;
    if (tls[list].length > 0) return `${field} and ${field}s are mutually exclusive`;
    tls[list] = [name];
  }
  return undefined;
}

function refused(reason: string): FileResult {
  return { kind: "refused", reason };
}
