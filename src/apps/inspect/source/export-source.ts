/**
 * A source (source.ts) that holds the file of `etcdctl export` in memory. It has one revision and no history, and does
 * not know when its keys were created or changed.
 */
import { createReadStream } from "node:fs";
import { compareBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { systemPath } from "../../../base/io/node/system-path.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { errorOfText } from "../../../client/errors.ts";
import { rankOf } from "../rank.ts";
import { rawRecords } from "../transfer/record-syntax.ts";
import { EXPORT_FORMAT, RecordReader, recordEntry } from "../transfer/records.ts";
import { coveredParts, type KeySpan, prefixSpan } from "./key-span.ts";
import type {
  AccessInfo,
  EntriesOptions,
  Entry,
  HistoryLimit,
  KeySize,
  ReadOptions,
  ReplayRange,
  Retention,
  Source,
  SourceView,
} from "./source.ts";

export class ExportSource implements Source {
  readonly kind = "export";
  readonly warnings: readonly string[] = [];
  readonly #entries: readonly Entry[];
  readonly #span: KeySpan;
  readonly #revision: number;

  private constructor(entries: readonly Entry[], { prefix, revision }: RecordReader) {
    this.#entries = entries;
    this.#span = prefixSpan(prefix!);
    this.#revision = Math.max(1, revision);
  }

  /** Resolves to undefined if the file does not begin as an export does. Rejects with ToolError for a faulty one. */
  static async open(path: string): Promise<ExportSource | undefined> {
    const reader = new RecordReader();
    const entries: Entry[] = [];
    let isExport = false;
    try {
      for await (const records of rawRecords(createReadStream(systemPath(path)))) {
        for (const record of records) {
          isExport ||= record.fields["format"] === EXPORT_FORMAT;
          if (!isExport) return undefined;
          const key = reader.read(record);
          if (key !== undefined) entries.push({ ...recordEntry(key), modRevision: reader.revision });
        }
      }
    } catch (error) {
      if (isExport || !(error instanceof ToolError)) throw error;
    }
    if (!isExport) return undefined;
    reader.finish();
    // A key that its user could not read would count as one that did not exist.
    if (reader.isPartial)
      throw new ToolError("the export has only the keys that its user could read").withHint(
        "write them with `etcdctl import`.",
      );
    entries.sort((a, b) => compareBytes(a.key, b.key));
    const twice = entries.find(({ key }, i) => i > 0 && compareBytes(key, entries[i - 1]!.key) === 0);
    if (twice !== undefined) throw new ToolError(`the export has ${terminalText(twice.key)} twice`);
    return new ExportSource(entries, reader);
  }

  async view(span: KeySpan): Promise<SourceView> {
    const spans = coveredParts(span, [this.#span]);
    const isWhole = spans.length === 1 && spans[0]!.from === span.from && isSameEnd(spans[0]!, span);
    return { revision: this.#revision, spans, isPartial: !isWhole };
  }

  async *entries(span: KeySpan, options: EntriesOptions = {}): AsyncIterable<Entry> {
    const [start, end] = this.#ranks(span, options);
    for (const entry of this.#entries.slice(start, options.limit ? Math.min(end, start + options.limit) : end))
      yield options.keysOnly ? { ...entry, value: EMPTY_BYTES } : entry;
  }

  async count(span: KeySpan, options: ReadOptions = {}): Promise<number> {
    const [start, end] = this.#ranks(span, options);
    return Math.max(0, end - start);
  }

  async *sizes(span: KeySpan, options: ReadOptions = {}): AsyncIterable<KeySize> {
    for await (const { key, value } of this.entries(span, options))
      yield { key, bytes: key.length + value.length, historyBytes: 0 };
  }

  async changes(span: KeySpan, options: ReadOptions): Promise<Retention> {
    this.#ranks(span, options);
    return { compactRevision: this.#revision };
  }

  async replay(_spans: readonly KeySpan[], { from }: ReplayRange): Promise<number> {
    return from - 1;
  }

  async leaseIds(): Promise<readonly bigint[]> {
    return [];
  }

  async lease(): Promise<undefined> {
    return undefined;
  }

  async access(): Promise<AccessInfo> {
    return { isEnabled: false, users: [], roles: [] };
  }

  async historyLimit(): Promise<HistoryLimit> {
    const message = `the export has only revision ${this.#revision}`;
    return { message, hint: "a snapshot, a backup or another export may have more." };
  }

  async close(): Promise<void> {}

  #ranks({ from, to }: KeySpan, { revision = this.#revision }: ReadOptions): [start: number, end: number] {
    if (revision !== this.#revision)
      throw errorOfText(ETCD_ERRORS[revision > this.#revision ? "FutureRev" : "Compacted"].message);
    const rank = (key: Uint8Array): number => rankOf(this.#entries, (each) => compareBytes(each.key, key) >= 0);
    return [rank(from), to === undefined ? this.#entries.length : rank(to)];
  }
}

function isSameEnd(a: KeySpan, b: KeySpan): boolean {
  return a.to === undefined || b.to === undefined ? a.to === b.to : compareBytes(a.to, b.to) === 0;
}
