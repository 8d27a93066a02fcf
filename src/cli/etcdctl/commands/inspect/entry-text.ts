/** A version of a key, or the change between two, as the inspection commands print it. */
import { equalBytes } from "../../../../base/bytes.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import type { Entry } from "../../../../inspect/source/source.ts";
import { unifiedDiff, valueText } from "../../../../inspect/value-text.ts";
import { type DecodedValue, decodeValue } from "../../../../kubernetes/decode.ts";
import type { Document } from "../../../../kubernetes/document.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";

export function decodedText(value: DecodedValue, flags: FlagSet): string {
  return valueText(value, { showManagedFields: flags.bool("show-managed-fields") });
}

/** The key as a YAML comment. */
export function heading(entry: Entry, label: string = ""): string {
  return `# ${label}${terminalText(entry.key)} (revision ${entry.modRevision})\n`;
}

/** Without `resourceVersion`, which would differ every time. */
export function changeText({ before, after }: Record<"before" | "after", Entry | undefined>, flags: FlagSet): string {
  const [older, newer] = [before, after].map((entry) => entry && decodeValue(entry.value));
  const diff = unifiedDiff({
    before: older ? decodedText(older, flags) : "",
    after: newer ? decodedText(newer, flags) : "",
  });
  if (diff !== "" || before === undefined || after === undefined) return diff;
  if (equalBytes(before.value, after.value)) return "(same value)\n";
  return newer?.object === undefined
    ? "(the change is in encrypted or undecoded bytes)\n"
    : "(only managed fields or the encoding changed)\n";
}

export function valueJson(value: DecodedValue): Document {
  if (value.format === "encrypted") return { encrypted: { provider: value.provider, keyName: value.keyName } };
  return value.format === "text" ? value.text : value.format === "binary" ? { hex: value.hex } : value.object;
}

/** With the field names of `get -w json`, but key and value are not in base64. */
export function entryJson(entry: Entry | undefined, keysOnly: boolean = false): object | undefined {
  if (entry === undefined) return undefined;
  const value = keysOnly || entry.version === 0 ? undefined : decodeValue(entry.value, entry);
  return {
    key: rawText(entry.key),
    create_revision: entry.createRevision,
    mod_revision: entry.modRevision,
    version: entry.version,
    lease: entry.lease || undefined,
    format: value?.format,
    notes: value?.notes.length ? value.notes : undefined,
    value: value && valueJson(value),
  };
}
