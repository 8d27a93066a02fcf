/**
 * Renders documents as kubectl prints them, with sorted fields and exact integers. Control characters are always
 * escaped.
 */
import { Scalar, visit, Document as YamlDocument } from "yaml";
import { isJsonObject, quoteJson, stringifyBigJson } from "../base/text/big-json.ts";
import { escapeControls } from "../base/text/terminal-text.ts";
import type { Document } from "./document.ts";

const JSON_INDENT = "    ";

/** Renders a document as `kubectl get -o json` does, including the trailing newline. */
export function toJson(document: Document): string {
  return `${escapeControls(indentedJson(document, "\n"))}\n`;
}

/**
 * Renders a document as YAML in kubectl's layout. Strings that YAML 1.1 would read as another type, such as `on`, are
 * quoted.
 */
export function toYaml(document: Document): string {
  const yaml = new YamlDocument(document, { compat: "yaml-1.1", sortMapEntries: true, aliasDuplicateObjects: false });
  visit(yaml, {
    Scalar(_, node) {
      if (typeof node.value === "string" && needsQuotes(node.value)) node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return escapeControls(yaml.toString({ indentSeq: false, lineWidth: 0, doubleQuotedAsJSON: true }));
}

/**
 * True for strings that must be double-quoted. Parsers disagree on block scalars that start with whitespace, and `<<`
 * is YAML's merge key.
 */
function needsQuotes(text: string): boolean {
  return escapeControls(text) !== text || /^\s/.test(text) || text === "<<";
}

function indentedJson(value: Document, lineStart: string): string {
  if (typeof value !== "object" || value === null) return stringifyBigJson(value);
  const inner = lineStart + JSON_INDENT;
  const items = isJsonObject(value)
    ? Object.keys(value)
        .sort()
        .map((name) => `${quoteJson(name)}: ${indentedJson(value[name]!, inner)}`)
    : value.map((item) => indentedJson(item, inner));
  const body = items.length === 0 ? "" : inner + items.join(`,${inner}`) + lineStart;
  return isJsonObject(value) ? `{${body}}` : `[${body}]`;
}
