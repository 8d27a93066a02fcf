/**
 * Renders documents as kubectl prints them, with sorted fields and exact integers. Control characters are always
 * escaped.
 */
import { Scalar, visit, Document as YamlDocument } from "yaml";
import { isJsonObject, quoteJson, stringifyBigJson } from "../../base/text/big-json.ts";
import { convertInSlices } from "../../base/text/slices.ts";
import { escapeControls } from "../../base/text/terminal-text.ts";
import type { Document } from "./document.ts";

type Collection = Extract<Document, object>;

const YAML: YamlDocument = new YamlDocument(null, { compat: "yaml-1.1" });
/** Strings that need no quotes as a name or as a value. Most strings of an object match, and skip the library. */
const PLAIN_WORD = /^(?!(?:y|n|yes|no|on|off|true|false|null|e-?\d+)$)[a-z][\w./-]{0,255}$/i;
const JSON_INDENT = "    ";
/** What Go's YAML library reads as a number once it has removed all underscores. It is more lenient than YAML 1.1. */
const GO_NUMBER = /^[-+]?(?:0b[-+]?[01]+|0o[0-7]+|0x[\da-f]+|(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?)$/i;
const GO_TIMESTAMP = /^\d{4}-\d\d?-\d\d?(?:$|[Tt ] *\d)/;
/** YAML does not allow a byte order mark or these noncharacters, except as escapes. */
const NOT_IN_YAML = /[\ufeff\ufffe\uffff]/g;

/** Renders a document as `kubectl get -o json` does, including the trailing newline. */
export function toJson(document: Document): string {
  const parts: string[] = [];
  writeJson(document, "\n", parts);
  return `${escapeControls(parts.join(""))}\n`;
}

/**
 * Renders a document as YAML in kubectl's layout. Strings that YAML 1.1 would read as another type, such as `on`, are
 * quoted.
 */
export function toYaml(document: Document): string {
  if (!hasItems(document)) return libraryYaml(document);
  const parts: string[] = [];
  writeYaml(document, "", parts);
  return parts.join("");
}

function hasItems(value: Document): value is Collection {
  return isJsonObject(value) ? Object.keys(value).length > 0 : Array.isArray(value) && value.length > 0;
}

/**
 * Appends a collection whose first line is already indented. The library lays out only scalars: it would build a node
 * for each item, and copy the text once for each level.
 */
function writeYaml(collection: Collection, indent: string, parts: string[]): void {
  const inner = `${indent}  `;
  const writeAfter = (marker: string, item: Document): void => {
    parts.push(hasItems(item) ? marker : marker + scalarYaml(item, indent));
    if (hasItems(item)) writeYaml(item, inner, parts);
  };
  if (!isJsonObject(collection)) {
    for (const [index, item] of collection.entries()) writeAfter(index === 0 ? "- " : `${indent}- `, item);
    return;
  }
  for (const [index, name] of Object.keys(collection).sort().entries()) {
    const item = collection[name]!;
    const start = index === 0 ? "" : indent;
    const key = PLAIN_WORD.test(name) ? name : libraryYaml({ [name]: 0 }).slice(0, -": 0\n".length);
    // A name of over 1024 characters is written as "? name", with the colon on the next line.
    if (key.endsWith("\n")) writeAfter(`${start}${key}${indent}: `, item);
    else if (!hasItems(item)) parts.push(`${start}${key}: ${scalarYaml(item, indent)}`);
    else {
      const itemIndent = isJsonObject(item) ? inner : indent;
      parts.push(`${start}${key}:\n${itemIndent}`);
      writeYaml(item, itemIndent, parts);
    }
  }
}

/** Renders a scalar or an empty collection, and ends its line. */
function scalarYaml(value: Document, indent: string): string {
  if (typeof value === "object") return `${JSON.stringify(value)}\n`;
  if (typeof value === "string" ? PLAIN_WORD.test(value) : !Object.is(value, -0)) return `${value}\n`;
  return libraryYaml([value]).slice("- ".length).split("\n ").join(`\n ${indent}`);
}

function libraryYaml(document: Document): string {
  YAML.contents = YAML.createNode(document, { aliasDuplicateObjects: false });
  visit(YAML, {
    Scalar(_, node) {
      if (typeof node.value === "string" && needsQuotes(node.value)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  const text = escapeControls(YAML.toString({ lineWidth: 0, doubleQuotedAsJSON: true }));
  YAML.contents = null;
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16)}`;
  return convertInSlices(text, (slice) => slice.replace(NOT_IN_YAML, escaped));
}

/**
 * True for strings that must be double-quoted. Parsers disagree on block scalars that start with whitespace, and `<<`
 * and `=` are special keys in YAML 1.1.
 */
function needsQuotes(text: string): boolean {
  if (escapeControls(text) !== text || text.search(NOT_IN_YAML) >= 0 || /^(?:\s|<<$|=$)/.test(text)) return true;
  return /^[-+.\d]/.test(text) && (GO_NUMBER.test(text.replaceAll("_", "")) || GO_TIMESTAMP.test(text));
}

function writeJson(value: Document, lineStart: string, parts: string[]): void {
  if (!hasItems(value)) return void parts.push(stringifyBigJson(value));
  const inner = lineStart + JSON_INDENT;
  const next = `,${inner}`;
  const names = isJsonObject(value) ? Object.keys(value).sort() : undefined;
  const items = isJsonObject(value) ? names!.map((name) => value[name]!) : value;
  parts.push(names ? "{" : "[");
  for (const [index, item] of items.entries()) {
    parts.push(index === 0 ? inner : next);
    if (names) parts.push(`${quoteJson(names[index]!)}: `);
    writeJson(item, inner, parts);
  }
  parts.push(lineStart, names ? "}" : "]");
}
