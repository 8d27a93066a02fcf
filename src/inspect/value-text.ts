/** A stored value as text for people, and the difference between two such texts. */
import { structuredPatch } from "diff";
import { terminalLines, terminalText } from "../base/text/terminal-text.ts";
import {
  type DecodedValue,
  type DecodeOptions,
  decodeValue,
  isKubernetesObject,
  textOrHex,
} from "../kubernetes/decode.ts";
import { without } from "../kubernetes/document.ts";
import { toYaml } from "../kubernetes/render.ts";

export interface TextOptions {
  /** kubectl hides `metadata.managedFields` by default, too. */
  readonly showManagedFields?: boolean | undefined;
}

const CONTEXT_LINES = 3;
/** The search is quadratic in the number of changed lines. Beyond this, the whole text shows as replaced. */
const EDITS_MAX = 2000;

/** Only Kubernetes objects are normalised: other JSON stays the stored text. With `raw`, any value is text or hex. */
export function displayedValue(
  bytes: Uint8Array,
  options: DecodeOptions & { readonly raw?: boolean | undefined } = {},
): DecodedValue {
  const value = options.raw ? undefined : decodeValue(bytes, options);
  return value === undefined || isPlainJson(value) ? textOrHex(bytes, []) : value;
}

/** Whether the stored bytes are JSON that is no Kubernetes object. */
export function isPlainJson({ format, object, isCompressed }: DecodedValue): boolean {
  return format === "json" && !isCompressed && !isKubernetesObject(object);
}

/** YAML, text or hex, after the notes as comments. It is safe for a terminal and ends with a line feed. */
export function valueText(value: DecodedValue, options: TextOptions = {}): string {
  const notes = value.notes.map((note) => `# ${terminalText(note)}\n`).join("");
  switch (value.format) {
    case "encrypted":
      return `# encrypted with provider ${value.provider}, key ${terminalText(value.keyName)}\n`;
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

/** The hunks of a unified diff; empty for equal texts. An empty text stands for an absent key. */
export function unifiedDiff({ before, after }: { readonly before: string; readonly after: string }): string {
  const limits = { context: CONTEXT_LINES, maxEditLength: EDITS_MAX };
  const patch = before === "" || after === "" ? undefined : structuredPatch("", "", before, after, "", "", limits);
  if (patch === undefined) return before.replace(/.*\n/g, "-$&") + after.replace(/.*\n/g, "+$&");
  return patch.hunks
    .map(
      (hunk) =>
        `@@ -${hunk.oldStart},${hunk.oldLines} +${hunk.newStart},${hunk.newLines} @@\n${hunk.lines.join("\n")}\n`,
    )
    .join("");
}
