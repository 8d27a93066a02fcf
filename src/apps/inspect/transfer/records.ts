/**
 * Interprets the records of an import file (docs/reference/export-format.md), without I/O. A file is an export, a
 * hand-written list of keys, or the output of `get -w json`:
 *
 *   export       := header key* end
 *   hand-written := key+
 *   get -w json  := (kv* response)+
 */

import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { base64Bytes } from "../../../base/proto/base64.ts";
import type { ParsedJson } from "../../../base/text/big-json.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { Entry } from "../source/source.ts";
import { lineError } from "./file-text.ts";
import type { RawRecord } from "./record-syntax.ts";

export const EXPORT_FORMAT = "etcd-ts-export";
export const EXPORT_VERSION = 1;

export interface KeyRecord {
  readonly line: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isLeased: boolean;
}

/** A file has no revisions, and a lease ID means nothing without its cluster, so a leased key gets the ID 1. */
export function recordEntry({ key, value, isLeased }: KeyRecord): Entry {
  return { key, value, createRevision: 0, modRevision: 0, version: 1, lease: BigInt(isLeased) };
}

const KEY_FIELDS: readonly string[] = ["key", "keyBase64", "value", "valueBase64", "lease"];
const KV_FIELDS: readonly string[] = ["key", "value", "lease", "create_revision", "mod_revision", "version"];
const SHOWN_LENGTH_MAX = 200;

/** Validates a file's records in order, and extracts their keys. The methods throw ToolError for invalid records. */
export class RecordReader {
  count = 0;
  /** The exported prefix. Set once an export's header has been read. */
  prefix: Uint8Array | undefined;
  /** The highest revision of the source cluster that the file mentions, or 0 if it mentions none. */
  revision = 0;
  /** True if the export lacks keys of its prefix. */
  isPartial = false;
  readonly warnings: Set<string> = new Set();
  #lastLine = 0;
  #isEnded = false;
  /** A summary of the key-value pairs in the current `get` response. */
  #kvs = { count: 0, hasValue: false };

  /** Validates a record and returns its key and value. Returns undefined for header, end and response records. */
  read(record: RawRecord): KeyRecord | undefined {
    const { line, fields } = record;
    if (this.#isEnded) throw lineError(line, "a record follows the end record; move it up, or import it separately");
    if ("damage" in fields)
      throw lineError(
        line,
        `the export's source was damaged, so values may be wrong: ${displayText(fields["damage"])}`,
      ).withHint('use another source, or check the values and remove the "damage" field.');
    let key: KeyRecord | undefined;
    if (record.isInResponse || "mod_revision" in fields) key = this.#kv(record);
    else if ("key" in fields || "keyBase64" in fields) key = keyRecord(record);
    else if ("format" in fields) this.#header(record);
    else if ("end" in fields) this.#end(record);
    else if ("header" in fields || "kvs" in fields) this.#response(record);
    else throw lineError(line, 'the record has no "key"');
    this.#lastLine = line;
    if (key !== undefined) this.count++;
    return key;
  }

  /** Checks that the file is complete. Call it after the last record. */
  finish(): void {
    if (this.#lastLine === 0) throw new ToolError("the file has no records");
    if (this.prefix !== undefined && !this.#isEnded)
      throw lineError(
        this.#lastLine,
        `the export is truncated: no end record follows its ${this.count} key(s)`,
      ).withHint("export or copy it again.");
    this.#requireValues(this.#lastLine);
  }

  #header(record: RawRecord): void {
    const { line, fields } = record;
    if (this.#lastLine > 0) throw lineError(line, "a header must be the first record");
    if (fields["format"] !== EXPORT_FORMAT) throw lineError(line, `unknown format "${displayText(fields["format"])}"`);
    if (displayText(fields["version"]) !== String(EXPORT_VERSION))
      throw lineError(
        line,
        `the export has version "${displayText(fields["version"])}", and this release reads version ${EXPORT_VERSION}`,
      );
    this.prefix = bytesField(record, "prefix");
    this.revision = Number(displayText(fields["revision"])) || 0;
    this.isPartial = displayText(fields["partial"]) === "true";
    if (this.isPartial) this.warnings.add("the export has only the keys that its user could read");
  }

  #end({ line, fields }: RawRecord): void {
    const count = displayText(fields["count"]);
    if (count !== String(this.count))
      throw lineError(line, `the end record counts ${count || "no"} key(s), but the file has ${this.count}`).withHint(
        `if you added or removed keys on purpose, set "count" to ${this.count}.`,
      );
    this.#isEnded = true;
  }

  #kv(record: RawRecord): KeyRecord {
    const { line, fields } = record;
    if ("format" in fields) throw lineError(line, "the output of get --decode lacks the stored bytes; use export");
    requireKnownFields(record, KV_FIELDS);
    // Go's JSON encoding omits the field if the value is empty.
    const value = "value" in fields ? base64Field(record, "value") : EMPTY_BYTES;
    this.revision = Math.max(this.revision, Number(displayText(fields["mod_revision"])) || 0);
    this.#kvs.count++;
    this.#kvs.hasValue ||= "value" in fields;
    return { line, key: base64Field(record, "key"), value, isLeased: isLeased(record) };
  }

  #response(record: RawRecord): void {
    const { line, fields } = record;
    requireKnownFields(record, ["header", "kvs", "more", "count"]);
    if (!["", "[]"].includes(displayText(fields["kvs"]))) throw lineError(line, '"kvs" must be a list in JSON');
    if (fields["more"] === true || Number(displayText(fields["count"])) > this.#kvs.count)
      this.warnings.add("the file has only a part of the range that get read");
    this.#requireValues(line);
    this.#kvs = { count: 0, hasValue: false };
  }

  #requireValues(line: number): void {
    if (this.#kvs.count > 0 && !this.#kvs.hasValue)
      throw lineError(line, "no key has a value, as after get --keys-only").withHint(
        "if the values are empty, use export.",
      );
  }
}

function keyRecord(record: RawRecord): KeyRecord {
  requireKnownFields(record, KEY_FIELDS);
  return {
    line: record.line,
    key: bytesField(record, "key"),
    value: bytesField(record, "value"),
    isLeased: isLeased(record),
  };
}

function requireKnownFields({ line, fields }: RawRecord, known: readonly string[]): void {
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw lineError(line, `unknown field "${displayText(unknown)}"; expected ${known.join(", ")}`);
}

function isLeased({ line, fields }: RawRecord): boolean {
  const lease = displayText(fields["lease"]);
  if (!/^-?[\da-f]*$/i.test(lease)) throw lineError(line, `"lease" is not a lease ID: ${lease}`);
  return !/^0*$/.test(lease);
}

function bytesField(record: RawRecord, name: string): Uint8Array {
  const { line, fields } = record;
  const encoded = `${name}Base64`;
  if (encoded in fields) {
    if (name in fields) throw lineError(line, `give "${name}" or "${encoded}", not both`);
    return base64Field(record, encoded);
  }
  const text = textField(record, name);
  if (/\p{Cs}/u.test(text)) throw lineError(line, `"${name}" has half of a surrogate pair; use "${encoded}"`);
  return utf8(text);
}

function base64Field(record: RawRecord, name: string): Uint8Array {
  const bytes = base64Bytes(textField(record, name));
  if (bytes === undefined) throw lineError(record.line, `"${name}" is not base64`);
  return bytes;
}

function textField({ line, fields }: RawRecord, name: string): string {
  const text = fields[name];
  if (typeof text === "string") return text;
  throw lineError(
    line,
    text === undefined ? `the record has no "${name}"` : `"${name}" must be a string; put it in quotes`,
  );
}

/**
 * Converts a field to short text that is safe to print. A JSON number and the equivalent YAML string produce the same
 * text.
 */
function displayText(value: ParsedJson | undefined): string {
  if (value === undefined || value === null) return "";
  if (typeof value === "object") return Array.isArray(value) && value.length === 0 ? "[]" : "(a list or an object)";
  return terminalText(String(value).slice(0, SHOWN_LENGTH_MAX));
}
