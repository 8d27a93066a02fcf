/**
 * An import file that has been read completely and validated. The input is read only once, so it can be a pipe, and
 * later edits of the file have no effect.
 */

import { createHash } from "node:crypto";
import { compareBytes, concatBytes, EMPTY_BYTES, sharedPrefixLength } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { closeAfterFailure } from "../../../base/io/closing.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { separatorWarning } from "../prefix-move.ts";
import type { ScanOptions } from "../source/scan.ts";
import { type Chunks, lineError } from "./file-text.ts";
import { movedValue } from "./import-encryption.ts";
import { RecordSpool } from "./record-spool.ts";
import { rawRecords } from "./record-syntax.ts";
import { type KeyRecord, RecordReader } from "./records.ts";

export interface ImportFileOptions extends Pick<ScanOptions, "onProgress"> {
  /**
   * The prefix to replace with `toPrefix`. Every key must start with it. Default: the prefix in the export's header.
   */
  readonly fromPrefix?: Uint8Array | undefined;
  /** Replaces `fromPrefix` in each key. */
  readonly toPrefix?: Uint8Array | undefined;
}

/** The maximum number of keys in an unsorted file. Detecting duplicates in such a file takes memory for every key. */
const UNSORTED_KEYS_MAX = 1_000_000;

export class ImportFile {
  readonly #reader = new RecordReader();
  readonly #spool = new RecordSpool();
  #lastKey = EMPTY_BYTES;
  #isSorted = true;
  #moveWarning: string | undefined;

  private constructor() {}

  /**
   * Reads and validates a file. Rejects with a ToolError that names the invalid line. The caller must close the result.
   */
  static async read(chunks: Chunks, options: ImportFileOptions = {}): Promise<ImportFile> {
    const file = new ImportFile();
    try {
      await file.#load(chunks, options);
      return file;
    } catch (error) {
      await closeAfterFailure(file);
      throw error;
    }
  }

  get count(): number {
    return this.#reader.count;
  }

  /** The exported prefix. Undefined unless the file was written by `export`. */
  get prefix(): Uint8Array | undefined {
    return this.#reader.prefix;
  }

  /** The highest revision of the source cluster that the file mentions, or 0 if it mentions none. */
  get revision(): number {
    return this.#reader.revision;
  }

  get warnings(): readonly string[] {
    return [...this.#reader.warnings, ...(this.#moveWarning === undefined ? [] : [this.#moveWarning])];
  }

  /** Yields the records in file order, with the prefix already replaced. Each batch fits in one transaction. */
  batches(): AsyncIterable<readonly KeyRecord[]> {
    return this.#spool.batches();
  }

  close(): Promise<void> {
    return this.#spool.close();
  }

  async #load(chunks: Chunks, options: ImportFileOptions): Promise<void> {
    for await (const records of rawRecords(chunks)) {
      const keys: KeyRecord[] = [];
      for (const record of records) {
        const key = this.#reader.read(record);
        if (key !== undefined) keys.push(this.#checked(this.#moved(key, options)));
      }
      await this.#spool.add(keys);
      options.onProgress?.(this.count);
    }
    this.#reader.finish();
    if (!this.#isSorted) await this.#requireDistinctKeys();
  }

  #moved(record: KeyRecord, { fromPrefix = this.prefix, toPrefix }: ImportFileOptions): KeyRecord {
    if (toPrefix === undefined) return record;
    if (fromPrefix === undefined)
      throw new ToolError("the file does not name the prefix to replace").withHint("give it with --from-prefix.");
    const { line, key, isLeased } = record;
    if (sharedPrefixLength(key, fromPrefix) < fromPrefix.length)
      throw lineError(line, `${terminalText(key)} does not start with ${terminalText(fromPrefix)}`);
    const moved = concatBytes([toPrefix, key.subarray(fromPrefix.length)]);
    this.#moveWarning ??= separatorWarning({ from: fromPrefix, to: toPrefix, key });
    return { line, key: moved, value: movedValue(record, moved), isLeased };
  }

  #checked(record: KeyRecord): KeyRecord {
    if (record.key.length === 0) throw lineError(record.line, "the key is empty");
    this.#isSorted &&= compareBytes(this.#lastKey, record.key) < 0;
    this.#lastKey = record.key;
    if (!this.#isSorted && this.count > UNSORTED_KEYS_MAX)
      throw lineError(
        record.line,
        `a file of more than ${UNSORTED_KEYS_MAX} keys must be sorted by key, without duplicates`,
      );
    return record;
  }

  async #requireDistinctKeys(): Promise<void> {
    const lines = new Map<string, number>();
    for await (const batch of this.batches()) {
      for (const { key, line } of batch) {
        const digest = createHash("sha256").update(key).digest("binary");
        const first = lines.get(digest);
        if (first !== undefined) throw lineError(line, `${terminalText(key)} is a duplicate of line ${first}`);
        lines.set(digest, line);
      }
    }
  }
}
