/** Streams the keys of a prefix at one revision, in the format of docs/reference/export-format.md. */
import { idHex } from "../../../base/bytes.ts";
import { base64 } from "../../../base/proto/base64.ts";
import { prefixLines } from "../../../base/text/slices.ts";
import { escapeControls } from "../../../base/text/terminal-text.ts";
import { printableText } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { masked } from "../masking.ts";
import { prefixSpan } from "../source/key-span.ts";
import { type ScanOptions, scan } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import { valueText } from "../value-text.ts";
import { EXPORT_FORMAT, EXPORT_VERSION } from "./records.ts";
import { type Fields, yamlRecord } from "./yaml-record.ts";

export interface ExportOptions extends ScanOptions {
  readonly prefix: Uint8Array;
  readonly format: "json" | "yaml";
}

export interface Export {
  readonly revision: number;
  /** True if permissions hide some keys. */
  readonly isPartial: boolean;
  /** Returns the number of keys read so far. */
  readonly count: () => number;
  /**
   * The export's text. It is produced lazily and can be iterated once. The last chunk has the end record, without which
   * an import fails.
   */
  readonly chunks: AsyncIterable<string>;
}

const CHUNK_LENGTH = 1 << 16;
/** A longer comment could make its record too large to import. */
const COMMENT_LENGTH_MAX = 8 << 20;

export async function exportKeys(source: Source, options: ExportOptions): Promise<Export> {
  const { prefix, format, signal, onProgress } = options;
  const { spans, isPartial, revision: newest } = await source.view(prefixSpan(prefix), options);
  const { revision = newest } = options;
  const render = format === "json" ? jsonRecord : yamlRecord;
  const header: Fields = { format: EXPORT_FORMAT, version: EXPORT_VERSION, revision };
  setBytes(header, "prefix", prefix);
  if (isPartial) header["partial"] = true;
  if (source.damage !== undefined) header["damage"] = source.damage;
  let count = 0;
  async function* chunks(): AsyncIterable<string> {
    let text = render(header);
    for await (const entry of scan(source, spans, { revision, signal, onProgress })) {
      text += render(fieldsOf(entry)) + (format === "yaml" ? decodedComment(entry) : "");
      count++;
      if (text.length < CHUNK_LENGTH) continue;
      yield text;
      text = "";
    }
    yield text + render({ end: true, count });
  }
  return { revision, isPartial, count: () => count, chunks: chunks() };
}

function fieldsOf({ key, value, lease }: Entry): Fields {
  const fields: Fields = {};
  setBytes(fields, "key", key);
  setBytes(fields, "value", value);
  if (lease !== 0n) fields["lease"] = idHex(lease);
  return fields;
}

function setBytes(fields: Fields, name: string, bytes: Uint8Array): void {
  const text = printableText(bytes);
  // YAML cannot contain a byte order mark or the noncharacters U+FFFE and U+FFFF.
  if (text === undefined || /[\ufeff\ufffe\uffff]/.test(text)) fields[`${name}Base64`] = base64(bytes);
  else fields[name] = text;
}

function jsonRecord(fields: Fields): string {
  return `${escapeControls(JSON.stringify(fields))}\n`;
}

/**
 * Returns a YAML comment with the decoded form of a binary Kubernetes object, because its base64 value is unreadable.
 * An export is kept, so it masks the contents of what is encrypted in the cluster.
 */
function decodedComment(entry: Entry): string {
  if (printableText(entry.value) !== undefined) return "";
  const value = decodeStored(entry);
  const decoded = value.decryptedWith === undefined ? value : masked(value);
  const comment = decoded.object === undefined ? "" : prefixLines(valueText(decoded), "  # ");
  return comment.length > COMMENT_LENGTH_MAX ? "  # too long to show here; use get --decode\n" : comment;
}
