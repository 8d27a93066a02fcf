/** Reads the value, versions and diffs of one key. Every value that the page displays passes through this file. */
import { idHex } from "../../../base/bytes.ts";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { keyHistory } from "../../inspect/history.ts";
import { isSecret, masked } from "../../inspect/masking.ts";
import { readKey, type ScanOptions, undefinedOnError } from "../../inspect/source/scan.ts";
import type { Entry, Source } from "../../inspect/source/source.ts";
import { displayedValue, valueText } from "../../inspect/value-text.ts";
import { type DecodedValue, encryptionOf } from "../../kubernetes/decode.ts";
import { printableText, textAt, valueAt } from "../../kubernetes/document.ts";
import { decodeStored, haveSameContents } from "../../kubernetes/stored-value.ts";
import { Refusal } from "../problem.ts";
import type { Display, KeyDetail, ParamsOf, ShownValue, ValueDiff, Versions } from "../protocol.ts";
import { formatted } from "../syntax.ts";

const VERSIONS_MAX = 200;

/** Returns the value as editable text. Undefined for protobuf, CBOR, encrypted and other binary values. */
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
  const shown = shownValue(entry, { ...params, secret: holdsSecret(entry) });
  return {
    ...shown,
    bytes: value.length,
    version,
    createRevision,
    modRevision,
    lease: lease === 0n ? undefined : idHex(lease),
    isTerminating: textAt(decodeStored(entry).object, "metadata", "deletionTimestamp") !== "",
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
  const both = await undefinedOnError(
    "Compacted",
    Promise.all([revision - 1, revision].map((at) => readKey(source, key, { signal, revision: at }))),
  );
  if (both !== undefined) return valueDiff({ before: both[0], after: both[1] }, params);
  // The revision is compacted, but its version is still stored if it was current at the compaction. Look for it in the
  // key's history.
  const { versions } = await keyHistory(source, key, { signal, limit: VERSIONS_MAX });
  const kept = versions.find(({ entry }) => entry.modRevision === revision);
  if (kept === undefined) throw new Refusal("compacted", `revision ${revision} has been compacted`);
  const diff = valueDiff({ before: kept.previous, after: kept.type === "deleted" ? undefined : kept.entry }, params);
  return { ...diff, isBeforeCompacted: kept.type !== "created" && kept.previous === undefined };
}

/**
 * Both sides are masked if either is a secret. In a copy or an import they have different keys, and may be the same
 * value.
 */
export function valueDiff(
  { before, after }: Record<"before" | "after", Entry | undefined>,
  display: Display,
): ValueDiff {
  const options = { ...display, secret: holdsSecret(before) || holdsSecret(after) };
  return {
    before: before && shownValue(before, options),
    after: after && shownValue(after, options, before),
    isBeforeCompacted: false,
    isIdentical: before !== undefined && after !== undefined && haveSameContents(before, after),
  };
}

export function holdsSecret(entry: Pick<Entry, "key" | "value"> | undefined): boolean {
  return entry !== undefined && isSecret(rawText(entry.key), decodeStored(entry));
}

function shownValue(entry: Entry, options: Display & { secret: boolean }, previous?: Entry): ShownValue {
  const { secret, reveal, managedFields, raw } = options;
  const plain = displayedValue(entry, { raw });
  const value = secret && !reveal ? masked(plain, previous && displayedValue(previous, { raw })) : plain;
  return {
    ...textOf(value, { managedFields, raw }),
    format: decodeStored(entry).format,
    isSecret: secret,
    hasManagedFields: valueAt(value.object, "metadata", "managedFields") !== undefined,
  };
}

/**
 * Formats a value for the viewer. Plain JSON is only indented. Raw text is not escaped, because the page highlights
 * control characters itself.
 */
function textOf(value: DecodedValue, { managedFields, raw }: Display): Pick<ShownValue, "text" | "language"> {
  if (value.format === "text") {
    if (raw) return { text: value.text, language: "text" };
    const json = /^\s*[{[]/.test(value.text) && formatted(value.text, "json");
    if (json && "text" in json) return { text: json.text.replaceAll("\r", ""), language: "json" };
  }
  const text = valueText(value, { showManagedFields: managedFields }).slice(0, -1);
  return { text, language: value.format === "text" ? "text" : "yaml" };
}
