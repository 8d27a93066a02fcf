/**
 * The configuration file: YAML (or JSON, which is YAML). It replaces all flags; keys that nobody knows are passed over; keys match whatever
 * their case; durations are whole nanoseconds. Source of behaviour: etcd embed.ConfigFromFile, sigs.k8s.io/yaml over Go's encoding/json,
 * whose error texts are kept.
 */
import { parseUrlList, urlTexts } from "../../base/go/go-url.ts";
import { FlagSet } from "../flags/flag-set.ts";
import { SERVER_FLAGS } from "../flags/server-flags.ts";
import { type ConfigDraft, draftFromFlags } from "./config-draft.ts";
import { CONFIG_KEYS, JSON_KEYS, URL_KEYS } from "./config-file-keys.ts";
import { DocumentDecoder, type DocumentValue, isMap, noStructReason } from "./document-decoder.ts";
import { readYaml } from "./yaml-document.ts";

export type FileResult =
  | { readonly kind: "ok"; readonly draft: ConfigDraft }
  | { readonly kind: "refused"; readonly reason: string }
  /** etcd prints the text and ends: status 1, or 2 for a panic. */
  | { readonly kind: "exit"; readonly text: string; readonly status: 1 | 2 };

/** What the file has as one text, and the flags as something else. */
const TEXT_KEYS: readonly string[] = [...URL_KEYS, "cors", "host-whitelist", "feature-gates"];

/** Reads the text of a file. */
export function draftFromFile(source: string): FileResult {
  const document = readYaml(source);
  if (!document.ok) return refused(document.reason);
  const { root } = document;
  const flags = new FlagSet(SERVER_FLAGS);
  if (root === null || root === undefined) return { kind: "ok", draft: draftFromFlags(flags) };
  if (!isMap(root)) return refused(noStructReason(root, "embed.configYAML"));
  const decoder = new DocumentDecoder();
  decoder.decode(root, "configYAML", "Config.", CONFIG_KEYS, JSON_KEYS);
  return decoder.reason === undefined
    ? draftFromValues(decoder.values, flags, givenKeys(root))
    : refused(decoder.reason);
}

function draftFromValues(
  values: ReadonlyMap<string, DocumentValue>,
  flags: FlagSet,
  given: ReadonlySet<string>,
): FileResult {
  const text = (name: string): string => (values.get(name) ?? "") as string;
  const gates = flags.gates("feature-gates");
  const gatesReason = gates.set(text("feature-gates"));
  if (gatesReason !== undefined) return refused(gatesReason);
  const initialCluster = flags.text("initial-cluster");
  for (const [name, value] of values) if (!TEXT_KEYS.includes(name)) flags.put(name, value);
  for (const name of URL_KEYS) {
    if (text(name) === "") continue;
    const parsed = parseUrlList(text(name).split(","));
    // etcd calls it so.
    const shown = name === "advertise-client-urls" ? "advertise-peer-urls" : name;
    if (!parsed.ok)
      return { kind: "exit", text: `unexpected error setting up ${shown}: ${parsed.reason}\n`, status: 1 };
    flags.put(name, { urls: parsed.urls, texts: new Set() });
  }
  const draft = draftFromFlags(flags);
  draft.given = given;
  const cors = text("cors");
  if (cors !== "" && cors !== "*") {
    const parsed = parseUrlList(cors.split(","));
    if (!parsed.ok)
      return { kind: "exit", text: `panic: new UniqueURLs should never fail: ${parsed.reason}\n`, status: 2 };
    draft.cors = urlTexts(parsed.urls);
  }
  const hosts = text("host-whitelist");
  if (hosts !== "") draft.hostWhitelist = [...new Set(hosts.split(","))].sort();
  const discovers = draft.discoverySrv !== "" || draft.discovery.endpoints.length > 0;
  draft.initialCluster = flags.text("initial-cluster");
  if (discovers && draft.initialCluster === initialCluster) draft.initialCluster = "";
  if (draft.initialClusterState === "") draft.initialClusterState = "new";
  if (draft.selfSignedCertValidity === 0) draft.selfSignedCertValidity = 1;
  // No flags say these.
  draft.clientTls.allowedCNs = (values.get("cert-allowed-cn") ?? []) as readonly string[];
  draft.clientTls.skipClientSanVerification = values.get("skip-client-san-verification") === true;
  const reason = takeSingleNames(draft.clientTls, "client", text) ?? takeSingleNames(draft.peerTls, "peer", text);
  return reason === undefined ? { kind: "ok", draft } : refused(reason);
}

/** The older fields with one allowed name. Returns why they are refused. */
function takeSingleNames(
  tls: ConfigDraft["peerTls"],
  side: "client" | "peer",
  text: (name: string) => string,
): string | undefined {
  for (const [field, list] of [
    ["AllowedCN", "allowedCNs"],
    ["AllowedHostname", "allowedHostnames"],
  ] as const) {
    const name = text(`${side}-${field}`);
    if (name === "") continue;
    if (tls[list].length > 0) return `${field} and ${field}s are mutually exclusive`;
    tls[list] = [name];
  }
  return undefined;
}

function refused(reason: string): FileResult {
  return { kind: "refused", reason };
}

function givenKeys(root: Readonly<Record<string, unknown>>): ReadonlySet<string> {
  const given = new Set(Object.keys(root));
  const peer = root["peer-transport-security"];
  if (isMap(peer)) for (const key of Object.keys(peer)) given.add(`peer-${key}`);
  return given;
}
