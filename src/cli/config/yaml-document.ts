/** Parses YAML as Go's sigs.k8s.io/yaml does, with its error messages. */

import type { Document, ScalarTag, YAMLParseError } from "yaml";
import { decodeSavedText } from "../../base/io/node/saved-text.ts";
import { packageRequire } from "../../base/io/package-files.ts";
import { lineFeeds } from "../../base/text/line-feeds.ts";

interface RefusedYaml {
  readonly ok: false;
  readonly reason: string;
}

/** A part of the file that the parser drops. */
interface UnreadPart {
  readonly what: string;
  readonly reason: string;
  /** The settings in this part. */
  readonly ignored: Readonly<Record<string, unknown>>;
}

export type YamlResult =
  | {
      readonly ok: true;
      readonly root: unknown;
      /** The same document as `root`, but numbers and booleans are the strings that the user typed. */
      readonly written: unknown;
      readonly unread: readonly UnreadPart[];
    }
  | RefusedYaml;

/** Parsing takes up to 1 kB of memory for each byte. */
export const YAML_BYTES_MAX: number = 256 << 10;
/** Settings are nested three levels deep. The cost of visiting a node grows with its depth. */
const DEPTH_MAX = 32;
const ALIASES_MAX = 100;

function refused(reason: string): RefusedYaml {
  return { ok: false, reason: `error converting YAML to JSON: yaml: ${reason}` };
}

export function yamlText(bytes: Uint8Array): { readonly ok: true; readonly text: string } | RefusedYaml {
  if (bytes.length > YAML_BYTES_MAX)
    return { ok: false, reason: `the configuration file has ${bytes.length} bytes, over the limit of 256 KiB` };
  const { text, fault } = decodeSavedText(bytes);
  if (fault === undefined) return { ok: true, text };
  return refused(`line ${lineFeeds(text.slice(0, fault.offset)) + 1}: ${fault.reason}`);
}

/**
 * Go reads `name: e1` and `data-dir: .` as strings. The `yaml` package would read them as numbers, although no digit
 * precedes the exponent.
 */
const NOT_A_NUMBER_TAG: ScalarTag = {
  tag: "tag:yaml.org,2002:str",
  default: true,
  test: /^[-+]?(\.|\.?[eE][-+]?[0-9]+)$/,
  resolve: (text) => text,
};

/** Go reads a number that overflows a double as a string, such as the short hash `12e3456`. */
const LARGE_EXPONENT: ScalarTag = {
  tag: "tag:yaml.org,2002:float",
  default: true,
  test: /^[-+]?([0-9]+\.?|[0-9]*\.[0-9]+)[eE]\+?[0-9]+$/,
  resolve: (text) => (Number.isFinite(Number(text)) ? Number(text) : text),
};

export function readYaml(text: string): YamlResult {
  // A lone CR is a line break in YAML 1.1 and in Go's library.
  const source = text.replace(/\r(?!\n)/g, "\n");
  // Reject control characters, which the `yaml` package would accept as text.
  const control = source.search(/[^\P{Cc}\t\n\r\x85]/u);
  if (control >= 0) {
    const line = source.slice(0, control).split("\n").length;
    return refused(`line ${line}: control characters are not allowed`);
  }
  // Loaded lazily: the package would cost 50 ms of CPU on every start without a configuration file.
  const yaml = packageRequire(import.meta.url)("yaml") as typeof import("yaml");
  const { parseDocument, visit } = yaml;
  const document = parseDocument(source, {
    // YAML 1.1, as in Go's library: `yes` and `no` are booleans. Go reads dates and `12:30` as strings, so those tags
    // are removed.
    version: "1.1",
    customTags: (tags) => [
      NOT_A_NUMBER_TAG,
      LARGE_EXPONENT,
      ...tags.filter((tag) => typeof tag === "string" || (tag.format !== "TIME" && !tag.tag.endsWith(":timestamp"))),
    ],
    intAsBigInt: true,
    uniqueKeys: false,
    merge: true,
  });
  // If the file has several documents, only the first is used, as in etcd.
  const error = document.errors.find(({ code }) => code !== "MULTIPLE_DOCS");
  if (error !== undefined) return refused(yamlReason(error, source));
  const limit = exceededLimit(yaml, document);
  if (limit !== undefined) return refused(limit);
  // The `yaml` package ends a block scalar (`>`, `|`) with a line break even if the file has none. Remove it, because
  // it would change a path or a token.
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
    // The `yaml` package throws ReferenceError for an alias without an anchor, and for excessive alias expansion.
    if (!(error instanceof ReferenceError)) throw error;
    const anchor = /^Unresolved alias .*: (.*)$/.exec(error.message)?.[1];
    const reason = anchor === undefined ? error.message : `unknown anchor '${anchor}' referenced`;
    return refused(reason);
  }
}

/**
 * Returns the limit that the document exceeds once its aliases are expanded. The library's own count of aliases misses
 * those of empty collections, whose merges can take for ever.
 */
function exceededLimit(yaml: typeof import("yaml"), document: Document.Parsed): string | undefined {
  const anchors = new Map<string, unknown>();
  const targets = new Map<unknown, unknown>();
  let aliases = 0;
  const check = (node: unknown, depth: number, isExpanded: boolean): string | undefined => {
    if (yaml.isAlias(node)) {
      if (!isExpanded) targets.set(node, anchors.get(node.source));
      return ++aliases > ALIASES_MAX ? "document contains excessive aliasing" : check(targets.get(node), depth, true);
    }
    if (yaml.isPair(node)) return check(node.key, depth, isExpanded) ?? check(node.value, depth, isExpanded);
    if (!yaml.isCollection(node)) return undefined;
    if (depth >= DEPTH_MAX) return `exceeded max depth of ${DEPTH_MAX}`;
    if (node.anchor !== undefined && !isExpanded) anchors.set(node.anchor, node);
    let reason: string | undefined;
    for (const item of node.items) reason ??= check(item, depth + 1, isExpanded);
    return reason;
  };
  return check(document.contents, 0, false);
}

function unreadParts(yaml: typeof import("yaml"), document: Document.Parsed, source: string): UnreadPart[] {
  const parts: UnreadPart[] = [];
  yaml.visit(document, {
    Map(_key, { items }, path) {
      const seen = new Map<string, unknown>();
      const sections = path.flatMap((each) => (yaml.isPair(each) ? String(each.key) : []));
      for (const { key, value } of items) {
        if (!yaml.isScalar(key) || typeof key.value !== "string") continue;
        const name = key.value.toLowerCase();
        if (seen.has(name)) {
          // Which of the two wins depends on their case. The one in effect is harmless among the ignored.
          const path = [...sections, name].join(".");
          const [earlier, later] = [seen.get(name), value].map(
            (node) => yaml.isNode(node) && (node.toJSON() as unknown),
          );
          const ignored = { [path]: earlier, [path.toUpperCase()]: later };
          parts.push({ what: `one value of ${key.value}`, reason: "the key is repeated", ignored });
        }
        seen.set(name, value);
      }
    },
  });
  const rest = source.slice(document.range[2]);
  if (/^[ \t]*["{\w]/m.test(rest)) {
    const ignored = Object.fromEntries(
      yaml.parseAllDocuments(rest).map(({ contents }, at) => [`document ${at}`, contents?.toJSON() as unknown]),
    );
    parts.push({ what: "the text after ---", reason: "only the first YAML document is read", ignored });
  }
  return parts;
}

/**
 * Translates the most common errors of the `yaml` package into Go's wording. As in Go, the message starts with the line
 * number unless the error is on line 1.
 */
function yamlReason(error: YAMLParseError, source: string): string {
  const line = error.linePos?.[0].line ?? 1;
  return `${line > 1 ? `line ${line}: ` : ""}${reasonWithoutLine(error, source.split("\n")[line - 2] ?? "")}`;
}

function reasonWithoutLine(error: YAMLParseError, lineBefore: string): string {
  if (error.message.startsWith("Nested mappings are not allowed"))
    return "mapping values are not allowed in this context";
  if (error.code === "TAB_AS_INDENT") {
    // After an unquoted value, the tab could continue that value, and Go then reports a different error.
    const isAfterPlainValue = /[^\s:"'\]}]$/.test(lineBefore) && !/(^|\s)#/.test(lineBefore);
    return `found ${isAfterPlainValue ? "a tab character that violates indentation" : "character that cannot start any token"}`;
  }
  const [first = error.code] = error.message.split("\n", 1);
  return first.replace(/ at line \d+, column \d+:$/, "");
}

const TYPING_MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^ *\t+[^\s"{}[\]]/, "is indented with a tab; use spaces"],
  [/^[^#]*\u00a0/, "has a no-break space; use a plain one"],
  [/^\s*\/[/*]/, "has a comment that must start with #"],
  [/^```/, "is a Markdown fence; remove it"],
];

/** Returns a likely typing mistake to append to the error for an invalid file, or "" if none is found. */
export function typingHint(text: string): string {
  const lines = text.split("\n");
  for (const [pattern, hint] of TYPING_MISTAKES) {
    const index = lines.findIndex((line) => pattern.test(line));
    if (index >= 0) return ` (line ${index + 1} ${hint})`;
  }
  return "";
}
