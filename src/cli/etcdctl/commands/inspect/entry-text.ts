/** Formats a version of a key, or the change between two versions, for commands such as `history` and `diff`. */
import { isatty } from "node:tty";
import { isDeepStrictEqual } from "node:util";
import { isSecret, masked } from "../../../../apps/inspect/masking.ts";
import type { Entry } from "../../../../apps/inspect/source/source.ts";
import { displayedValue, isPlainJson, unifiedDiff, valueText } from "../../../../apps/inspect/value-text.ts";
import type { DecodedValue } from "../../../../apps/kubernetes/decode.ts";
import type { Document } from "../../../../apps/kubernetes/document.ts";
import { currentKeyring, decodeStored, haveSameContents } from "../../../../apps/kubernetes/stored-value.ts";
import { equalBytes, utf8Text } from "../../../../base/bytes.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { keepOutputPrivate } from "../../../print/output.ts";
import { StoredJson } from "./report-text.ts";

type Change = Record<"before" | "after", Entry | undefined>;

const MASK_NOTE = "masked; --show-secrets shows the value";

export function decodedText(value: DecodedValue, flags: FlagSet): string {
  return valueText(value, { showManagedFields: flags.bool("show-managed-fields") });
}

/** Formats the key and its revision as a YAML comment line. */
export function heading(entry: Entry, label: string = ""): string {
  return `# ${label}${terminalText(entry.key)} (revision ${entry.modRevision})\n`;
}

/** True if `get`, `watch` and an export may print what was decrypted: on request, or into a file that is private. */
export function showsDecrypted(flags: FlagSet): boolean {
  return flags.bool("show-secrets") || keepOutputPrivate();
}

/** Returns a value as `get` and `watch` print it. */
export function disclosed(value: DecodedValue, flags: FlagSet): DecodedValue {
  return value.decryptedWith === undefined || showsDecrypted(flags) ? value : { ...masked(value), notes: [MASK_NOTE] };
}

function isMasked(entry: Entry | undefined, flags: FlagSet): boolean {
  if (entry === undefined || flags.bool("show-secrets")) return false;
  return currentKeyring().open(entry) !== undefined || (isatty(1) && isSecret(rawText(entry.key), decodeStored(entry)));
}

/**
 * Formats a change as a unified diff. `resourceVersion` is left out, because it differs in every version. Secrets are
 * masked on a terminal, and what was decrypted everywhere.
 */
export function changeText(change: Change, flags: FlagSet): string {
  const { before, after } = change;
  if (before && after && equalBytes(before.value, after.value)) return "(same value)\n";
  if (before && after && !flags.bool("raw") && haveSameContents(before, after))
    return "(only the encryption changed)\n";
  const [older, newer] = displayedSides(change, flags.bool("raw"));
  if (isMasked(before, flags) || isMasked(after, flags))
    return `${diffText([older && masked(older), newer && masked(newer, older)], flags)}(${MASK_NOTE})\n`;
  const diff = diffText([older, newer], flags);
  if (diff !== "") return diff;
  if (newer?.object === undefined) return "(the change is in encrypted or undecoded bytes)\n";
  // Diff the raw JSON: decoding rounds long decimals, so different stored numbers can decode to equal objects.
  if (newer.format === "json" && isDeepStrictEqual(older, newer)) return diffText(displayedSides(change, true), flags);
  return "(only managed fields or the encoding changed)\n";
}

function displayedSides({ before, after }: Change, raw: boolean): (DecodedValue | undefined)[] {
  return [before, after].map((entry) => entry && displayedValue(entry, { raw }));
}

function diffText([older, newer]: readonly (DecodedValue | undefined)[], flags: FlagSet): string {
  return unifiedDiff({ before: older ? decodedText(older, flags) : "", after: newer ? decodedText(newer, flags) : "" });
}

export function valueJson(value: DecodedValue): Document {
  if (value.format === "encrypted") return { encrypted: { provider: value.provider, keyName: value.keyName } };
  return value.format === "text" ? value.text : value.format === "binary" ? { hex: value.hex } : value.object;
}

/**
 * Converts an entry to JSON with the field names of `get -w json`, but the key and the value are not base64-encoded.
 */
export function entryJson(entry: Entry | undefined, flags: FlagSet, keysOnly: boolean = false): object | undefined {
  if (entry === undefined) return undefined;
  const value = keysOnly || entry.version === 0 ? undefined : disclosed(decodeStored(entry, entry), flags);
  return fieldsJson(entry, value);
}

/** Like {@link entryJson}, but masks secrets and honours `--raw`, as {@link changeText} does. */
export function shownJson(entry: Entry | undefined, flags: FlagSet): object | undefined {
  if (entry === undefined || entry.version === 0) return entryJson(entry, flags);
  const value = flags.bool("raw") ? displayedValue(entry, { raw: true }) : decodeStored(entry, entry);
  return fieldsJson(entry, isMasked(entry, flags) ? { ...masked(value), notes: [MASK_NOTE] } : value);
}

function fieldsJson(entry: Entry, value: DecodedValue | undefined): object {
  return {
    key: rawText(entry.key),
    create_revision: entry.createRevision,
    mod_revision: entry.modRevision,
    version: entry.version,
    lease: entry.lease || undefined,
    format: value?.format,
    compressed: value?.isCompressed,
    decrypted: value?.decryptedWith,
    notes: value?.notes.length ? value.notes : undefined,
    value: value && (isPlainJson(value) ? new StoredJson(utf8Text(entry.value)) : valueJson(value)),
  };
}
