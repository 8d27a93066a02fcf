/** The value, versions and diffs of one key. Every value that reaches the page passes through here. */
import { idHex } from "../../base/bytes.ts";
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import { keyHistory } from "../../inspect/history.ts";
import { isSecret, masked } from "../../inspect/masking.ts";
import { readKey, type ScanOptions, unless } from "../../inspect/source/scan.ts";
import type { Entry, Source } from "../../inspect/source/source.ts";
import { valueText } from "../../inspect/value-text.ts";
import { decodeValue, encryptionOf, isKubernetesObject } from "../../kubernetes/decode.ts";
import { printableText, valueAt } from "../../kubernetes/document.ts";
import { toJson } from "../../kubernetes/render.ts";
import { Refusal } from "../problem.ts";
import type { Display, KeyDetail, ParamsOf, ShownValue, ValueDiff, Versions } from "../protocol.ts";

const VERSIONS_MAX = 200;

/** Undefined for protobuf, CBOR, encrypted and other binary values. */
export function editableText(value: Uint8Array): string | undefined {
  return encryptionOf(value) === undefined ? printableText(value) : undefined;
}

export async function readValue(
  source: Source,
  params: ParamsOf<"value">,
  options: ScanOptions,
): Promise<KeyDetail | null> {
  const entry = await readKey(source, rawBytes(params.key), options);
  if (entry === undefined) return null;
  const { value, version, createRevision, modRevision, lease } = entry;
  const shown = shownValue(entry, params);
  return {
    ...shown,
    bytes: value.length,
    version,
    createRevision,
    modRevision,
    lease: lease === 0n ? undefined : idHex(lease),
    editable: shown.isSecret && !params.reveal ? undefined : editableText(value),
  };
}

export async function readVersions(
  source: Source,
  { key }: ParamsOf<"versions">,
  options: ScanOptions,
): Promise<Versions> {
  const { versions, hasMore, compactRevision } = await keyHistory(source, rawBytes(key), {
    ...options,
    limit: VERSIONS_MAX,
  });
  const items = versions.map(({ entry, type, timeMs }) => ({ revision: entry.modRevision, type, timeMs }));
  return { items: items.reverse(), hasMore, compactRevision };
}

export async function readChange(
  source: Source,
  params: ParamsOf<"change">,
  { signal }: ScanOptions,
): Promise<ValueDiff> {
  const { revision } = params;
  const key = rawBytes(params.key);
  const both = await unless(
    "Compacted",
    Promise.all([revision - 1, revision].map((at) => readKey(source, key, { signal, revision: at }))),
  );
  if (both !== undefined) return valueDiff({ before: both[0], after: both[1] }, params);
  // A version outlives the compaction of its revision if it was still current then.
  const { versions } = await keyHistory(source, key, { signal, limit: VERSIONS_MAX });
  const kept = versions.find(({ entry }) => entry.modRevision === revision);
  if (kept === undefined) throw new Refusal("compacted", `revision ${revision} has been compacted`);
  const diff = valueDiff({ before: kept.previous, after: kept.type === "deleted" ? undefined : kept.entry }, params);
  return { ...diff, isBeforeCompacted: kept.type !== "created" && kept.previous === undefined };
}

export function valueDiff(
  { before, after }: Record<"before" | "after", Entry | undefined>,
  display: Display,
): ValueDiff {
  return {
    before: before && shownValue(before, display),
    after: after && shownValue(after, display, before),
    isBeforeCompacted: false,
  };
}

function shownValue(entry: Entry, { reveal, managedFields }: Display, previous?: Entry): ShownValue {
  const decoded = decodeValue(entry.value);
  const secret = isSecret(rawText(entry.key), decoded);
  const value = secret && !reveal ? masked(decoded, previous && decodeValue(previous.value)) : decoded;
  const isPlainJson = value.format === "json" && !isKubernetesObject(value.object);
  const text = isPlainJson ? toJson(value.object) : valueText(value, { showManagedFields: managedFields });
  return {
    text: text.slice(0, -1),
    language: isPlainJson ? "json" : value.format === "text" ? "text" : "yaml",
    format: decoded.format,
    isSecret: secret,
    hasManagedFields: valueAt(value.object, "metadata", "managedFields") !== undefined,
  };
}
