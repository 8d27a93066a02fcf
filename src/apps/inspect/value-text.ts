/** Formats a stored value as human-readable text, and computes the diff of two such texts. */
import { structuredPatch } from "diff";
import { lineFeeds } from "../../base/text/line-feeds.ts";
import { prefixLines } from "../../base/text/slices.ts";
import { terminalLines, terminalText } from "../../base/text/terminal-text.ts";
import { type DecodedValue, type DecodeOptions, isKubernetesObject, textOrHex } from "../kubernetes/decode.ts";
import { without } from "../kubernetes/document.ts";
import type { StoredValue } from "../kubernetes/keyring.ts";
import { toYaml } from "../kubernetes/render.ts";
import { decodeStored } from "../kubernetes/stored-value.ts";

export interface TextOptions {
  /** Includes `metadata.managedFields`, which is hidden by default, as in kubectl. */
  readonly showManagedFields?: boolean | undefined;
}

const CONTEXT_LINES = 3;
/**
 * The diff algorithm is quadratic in the number of changed lines. Beyond this many edits, the whole text is shown as
 * replaced.
 */
const EDITS_MAX = 2000;
/** If lines repeat, each edit can compare all of them again. So long texts get fewer edits. */
const COMPARISONS_MAX = 400_000_000;
/** The library holds each line as a string. Two texts with more lines than this are also shown as replaced. */
const LINES_MAX = 2_000_000;

/**
 * Decodes a value for display. Only Kubernetes objects are normalized; other JSON keeps its stored text. With `raw`,
 * every value is shown as text or hex.
 */
export function displayedValue(
  stored: StoredValue,
  options: DecodeOptions & { readonly raw?: boolean | undefined } = {},
): DecodedValue {
  const value = options.raw ? undefined : decodeStored(stored, options);
  return value === undefined || isPlainJson(value) ? textOrHex(stored.value, []) : value;
}

/** True if the stored bytes are uncompressed JSON that is not a Kubernetes object. */
export function isPlainJson({ format, object, isCompressed, decryptedWith }: DecodedValue): boolean {
  return format === "json" && !isCompressed && !decryptedWith && !isKubernetesObject(object);
}

/**
 * Formats a value as YAML, text or hex, preceded by its notes as comments. The result is safe to print on a terminal,
 * and ends with a newline.
 */
export function valueText(value: DecodedValue, options: TextOptions = {}): string {
  const notes = value.notes.map((note) => `# ${terminalText(note)}\n`).join("");
  switch (value.format) {
    case "encrypted":
      return `${notes}# encrypted with provider ${value.provider}, key ${terminalText(value.keyName)}\n`;
    case "text":
      return `${notes}${terminalLines(value.text)}\n`;
    case "binary":
      return `${notes}# binary, in hex\n${value.hex.replace(/.{1,64}/g, "$&\n")}`;
    default: {
      const isWhole = options.showManagedFields || !isKubernetesObject(value.object);
      return notes + toYaml(isWhole ? value.object : without(value.object, ["metadata", "managedFields"]));
    }
  }
}

/** Returns the hunks of a unified diff, or an empty string for equal texts. Pass an empty text for an absent key. */
export function unifiedDiff({ before, after }: { readonly before: string; readonly after: string }): string {
  if (before === after) return "";
  const lines = lineFeeds(before) + lineFeeds(after);
  const limits = { context: CONTEXT_LINES, maxEditLength: Math.min(EDITS_MAX, Math.floor(COMPARISONS_MAX / lines)) };
  const isCompared = before !== "" && after !== "" && lines <= LINES_MAX;
  const patch = isCompared ? structuredPatch("", "", before, after, "", "", limits) : undefined;
  if (patch === undefined) return prefixLines(before, "-") + prefixLines(after, "+");
  return patch.hunks
    .map(
      (hunk) =>
        `@@ -${hunk.oldStart},${hunk.oldLines} +${hunk.newStart},${hunk.newLines} @@\n${hunk.lines.join("\n")}\n`,
    )
    .join("");
}
