/**
 * Raft entries whose data stays in the WAL files, for offline tools that slice and compare whole logs. Each access to
 * `data` rereads and verifies it synchronously, so a running member must not use these entries.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { closeAll } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../../../etcd/disk/crc32c.ts";
import { spansOf, type WalOutline } from "../../../etcd/disk/wal/outlined-entries.ts";
import { readSpan } from "../../../etcd/disk/wal/span-reader.ts";
import { WalDamagedError } from "../../../etcd/disk/wal/wal-problem.ts";

export class StoredEntry implements Entry {
  readonly type: Entry["type"];
  readonly term: number;
  readonly index: number;
  /** The CRC32C of the entry's data. */
  readonly crc: number;
  readonly #file: File;
  readonly #offset: number;
  readonly #length: number;

  /** `offset` is the position of the entry's data in the file. */
  constructor({ type, term, index, data }: Entry, file: File, offset: number) {
    this.type = type;
    this.term = term;
    this.index = index;
    this.crc = crc32c(data, 0);
    this.#file = file;
    this.#offset = offset;
    this.#length = data.length;
  }

  /** Reads the data from the file. Throws FileError or WalDamagedError. */
  get data(): Uint8Array {
    if (this.#length === 0) return EMPTY_BYTES;
    const data = new Uint8Array(this.#length);
    if (this.#file.readSync(data, this.#offset) === data.length && crc32c(data, 0) === this.crc) return data;
    const reason = `entry ${this.index} has changed since it was first read`;
    throw new WalDamagedError({ kind: "damaged", path: this.#file.path, offset: this.#offset, reason });
  }
}

/** Keeps the segment files of stored entries open. The entries' data cannot be read after {@link close}. */
export class SegmentFiles {
  readonly fileSystem: FileSystem;
  readonly #files = new Map<string, File>();

  constructor(fileSystem: FileSystem) {
    this.fileSystem = fileSystem;
  }

  async open(path: string): Promise<File> {
    const file = this.#files.get(path) ?? (await this.fileSystem.open(path, "read"));
    this.#files.set(path, file);
    return file;
  }

  /** Returns the entries of an intact WAL after `afterIndex`. Rejects with FileError or WalDamagedError. */
  async entriesAfter(log: WalOutline, afterIndex: number): Promise<StoredEntry[]> {
    const entries: StoredEntry[] = [];
    for (const span of spansOf(log, { afterIndex })) {
      const file = await this.open(span.path);
      for (const entry of await readSpan(file, span))
        if (entry.index > afterIndex) entries.push(new StoredEntry(entry, file, span.offset + entry.data.byteOffset));
    }
    return entries;
  }

  close(): Promise<void> {
    return closeAll([...this.#files.values()].map((file) => ({ file })));
  }
}
