/** YAML as Go's sigs.k8s.io/yaml reads it, with the words of its errors. */

import type { Document, ScalarTag, YAMLParseError } from "yaml";
import { markedEncoding } from "../../base/text/byte-order-mark.ts";
import { packageRequire } from "../../io/package-files.ts";

interface RefusedYaml {
  readonly ok: false;
  readonly reason: string;
}

/** A part of the file that the parser drops. */
interface UnreadPart {
  readonly what: string;
  readonly reason: string;
}

export type YamlResult =
  | {
      readonly ok: true;
      readonly root: unknown;
      /** As `root`, with numbers and booleans as the strings that were typed. */
      readonly written: unknown;
      readonly unread: readonly UnreadPart[];
    }
  | RefusedYaml;

function refused(reason: string): RefusedYaml {
  return { ok: false, reason: `error converting YAML to JSON: yaml: ${reason}` };
}

/**
 * The text of a file: UTF-8, or UTF-16 where a byte order mark says so. A file in another encoding would be read as
 * something else.
 */
export function yamlText(bytes: Uint8Array): { readonly ok: true; readonly text: string } | RefusedYaml {
  const encoding = markedEncoding(bytes);
  try {
    return { ok: true, text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    const lines = new TextDecoder(encoding).decode(bytes).split("\n");
    const line = lines.findIndex((text) => text.includes("\ufffd")) + 1;
    return refused(`line ${line}: the text is not ${encoding.toUpperCase()}`);
  }
}

/**
 * `name: e1` and `data-dir: .` are texts to Go. Our library would take them for numbers, though no digit is before the
 * exponent.
 */
const NO_NUMBER: ScalarTag = {
  tag: "tag:yaml.org,2002:str",
  default: true,
  test: /^[-+]?(\.|\.?[eE][-+]?[0-9]+)$/,
  resolve: (text) => text,
};

/** Go takes for a text what no double can hold, such as the short hash `12e3456`. */
const LARGE_EXPONENT: ScalarTag = {
  tag: "tag:yaml.org,2002:float",
  default: true,
  test: /^[-+]?([0-9]+\.?|[0-9]*\.[0-9]+)[eE]\+?[0-9]+$/,
  resolve: (text) => (Number.isFinite(Number(text)) ? Number(text) : text),
};

export function readYaml(text: string): YamlResult {
  // Line breaks of old Macs are some in YAML 1.1, as in Go's library.
  const source = text.replace(/\r(?!\n)/g, "\n");
  // Our library takes them for text. Zeros are what a crash leaves of the end of a file.
  const control = source.search(/[^\P{Cc}\t\n\r\x85]/u);
  if (control >= 0) {
    const line = source.slice(0, control).split("\n").length;
    return refused(`line ${line}: control characters are not allowed`);
  }
  // Loaded here, because it costs every other start 50 ms of CPU.
  const yaml = packageRequire(import.meta.url)("yaml") as typeof import("yaml");
  const { parseDocument, visit } = yaml;
  const document = parseDocument(source, {
    // As Go's library: `yes` and `no` are booleans. But dates and `12:30` are texts there.
    version: "1.1",
    customTags: (tags) => [
      NO_NUMBER,
      LARGE_EXPONENT,
      ...tags.filter((tag) => typeof tag === "string" || (tag.format !== "TIME" && !tag.tag.endsWith(":timestamp"))),
    ],
    intAsBigInt: true,
    uniqueKeys: false,
    merge: true,
  });
  // Of several documents the first one counts, as in etcd.
  const error = document.errors.find(({ code }) => code !== "MULTIPLE_DOCS");
  if (error !== undefined) return refused(yamlReason(error, source));
  // Our library ends a block of text (`>`, `|`) with a line break even where the file has none: that would be another
  // directory or token.
  if (source.slice(source.lastIndexOf("\n") + 1).trim() !== "")
    visit(document, {
      Scalar(_key, node) {
        if (node.type?.startsWith("BLOCK_") && node.range?.[1] === source.length && typeof node.value === "string")
          node.value = node.value.replace(/\n$/, "");
      },
    });
  try {
    const root: unknown = document.toJS();
    visit(document, {
      Scalar(key, node) {
        if (key !== "key" && ["number", "bigint", "boolean"].includes(typeof node.value)) node.value = node.source;
      },
    });
    return { ok: true, root, written: document.toJS(), unread: unreadParts(yaml, document, source) };
  } catch (error) {
    if (error instanceof Error && error.message.startsWith("Merge sources"))
      return refused("map merge requires map or sequence of maps as the value");
    // An alias without its anchor, or one that stands for too much.
    if (!(error instanceof ReferenceError)) throw error;
    const anchor = /^Unresolved alias .*: (.*)$/.exec(error.message)?.[1];
    const reason = anchor === undefined ? error.message : `unknown anchor '${anchor}' referenced`;
    return refused(reason);
  }
}

function unreadParts(yaml: typeof import("yaml"), document: Document.Parsed, source: string): UnreadPart[] {
  const parts: UnreadPart[] = [];
  yaml.visit(document, {
    Map(_key, { items }) {
      const seen = new Set<string>();
      for (const { key } of items) {
        if (!yaml.isScalar(key) || typeof key.value !== "string") continue;
        const name = key.value.toLowerCase();
        if (seen.has(name)) parts.push({ what: `one value of ${key.value}`, reason: "the key is repeated" });
        seen.add(name);
      }
    },
  });
  if (/^[ \t]*["{\w]/m.test(source.slice(document.range[2])))
    parts.push({ what: "the text after ---", reason: "only the first YAML document is read" });
  return parts;
}

/**
 * Go's library words its errors differently; the commonest ones are translated. All of them begin with the line, but
 * for the first one, as there.
 */
function yamlReason(error: YAMLParseError, source: string): string {
  const line = error.linePos?.[0].line ?? 1;
  return `${line > 1 ? `line ${line}: ` : ""}${reasonWithoutLine(error, source.split("\n")[line - 2] ?? "")}`;
}

function reasonWithoutLine(error: YAMLParseError, lineBefore: string): string {
  if (error.message.startsWith("Nested mappings are not allowed"))
    return "mapping values are not allowed in this context";
  if (error.code === "TAB_AS_INDENT") {
    // Behind a plain value the tab could go on with it.
    const isBehindPlainValue = /[^\s:"'\]}]$/.test(lineBefore) && !/(^|\s)#/.test(lineBefore);
    return `found ${isBehindPlainValue ? "a tab character that violates indentation" : "character that cannot start any token"}`;
  }
  const [first = error.code] = error.message.split("\n", 1);
  return first.replace(/ at line \d+, column \d+:$/, "");
}

const TYPING_SLIPS: readonly (readonly [RegExp, string])[] = [
  [/^ *\t+[^\s"{}[\]]/, "is indented with a tab; use spaces"],
  [/^[^#]*\u00a0/, "has a no-break space; use a plain one"],
  [/^\s*\/[/*]/, "has a comment that must start with #"],
  [/^```/, "is a Markdown fence; remove it"],
];

/** A likely cause to append to the error for a refused file, or the empty string. */
export function typingHint(text: string): string {
  const lines = text.split("\n");
  for (const [pattern, hint] of TYPING_SLIPS) {
    const index = lines.findIndex((line) => pattern.test(line));
    if (index >= 0) return ` (line ${index + 1} ${hint})`;
  }
  return "";
}
