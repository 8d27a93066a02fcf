/**
 * Lets a snapshot include buffered writes when the disk is too full to commit them. A snapshot is a stream of pages, so
 * the writes are committed to a virtual file that overlays in-memory pages on the last transaction on disk.
 */

import type { Clock } from "../../../../base/io/clock.ts";
import type { File } from "../../../../base/io/file-system.ts";
import { BoltFile } from "../bolt-file.ts";
import { encodeMeta } from "../format/meta.ts";
import { BoltPinnedReader } from "../pinned-reader.ts";
import type { WriteBuffer } from "./write-buffer.ts";

const CACHE_BYTES = 8 << 20;

/**
 * Returns a reader of a single transaction that contains `reader`'s committed data plus `buffered`. It takes ownership
 * of `reader`, and releasing it releases both. Reads the whole file once. Rejects with BoltDamagedError or FileError.
 */
export async function committedInMemory(
  reader: BoltPinnedReader,
  buffered: WriteBuffer,
  clock: Clock,
): Promise<BoltPinnedReader> {
  try {
    const settings = { clock, cache: CACHE_BYTES, unsafeNoFsync: true };
    const file = await BoltFile.open(new OverlaidFile(reader), settings);
    await file.commit(buffered.buckets);
    return new BoltPinnedReader(file, clock, { onRelease: () => reader.release(), buffered: undefined });
  } catch (error) {
    reader.release();
    throw error;
  }
}

/** A file that keeps its writes in memory and only reads from the underlying file. */
class OverlaidFile implements File {
  readonly path: string;
  readonly #below: File;
  readonly #pageSize: number;
  #size: number;
  /** The written pages, by page number. */
  readonly #pages = new Map<number, Uint8Array>();

  constructor({ file, state, sizeBytes }: BoltPinnedReader) {
    const { meta } = state;
    this.path = file.file.path;
    this.#below = file.file;
    this.#pageSize = meta.pageSize;
    this.#size = sizeBytes;
    // Keep both meta pages in memory, because those on disk may soon point to a later transaction.
    for (const txid of [meta.txid, meta.txid + 1]) {
      const page = new Uint8Array(meta.pageSize);
      encodeMeta({ ...meta, freelist: undefined, txid }, page);
      this.#pages.set(txid % 2, page);
    }
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    return this.#overlay(into, position, await this.#below.read(into, position));
  }

  readSync(into: Uint8Array, position: number): number {
    return this.#overlay(into, position, this.#below.readSync(into, position));
  }

  #overlay(into: Uint8Array, position: number, read: number): number {
    const length = Math.max(0, Math.min(into.length, this.#size - position));
    into.fill(0, Math.min(read, length), length);
    const pageSize = this.#pageSize;
    for (let id = Math.floor(position / pageSize); id * pageSize < position + length; id++) {
      const start = id * pageSize - position;
      const page = this.#pages.get(id)?.subarray(Math.max(0, -start), length - start);
      if (page !== undefined) into.set(page, Math.max(0, start));
    }
    return length;
  }

  async writev(parts: readonly Uint8Array[], position: number): Promise<void> {
    const pageSize = this.#pageSize;
    let id = position / pageSize;
    for (const part of parts)
      for (let at = 0; at < part.length; at += pageSize) {
        const page = new Uint8Array(pageSize);
        page.set(part.subarray(at, at + pageSize));
        this.#pages.set(id++, page);
      }
  }

  writevDurable(parts: readonly Uint8Array[], position: number): Promise<void> {
    return this.writev(parts, position);
  }

  writevDurableSync(): boolean {
    return false;
  }

  async datasync(): Promise<void> {}

  async size(): Promise<number> {
    return this.#size;
  }

  isAtPath(): Promise<boolean> {
    return this.#below.isAtPath();
  }

  async truncate(size: number): Promise<void> {
    this.#size = size;
  }

  async preallocate(): Promise<void> {}

  async lock(): Promise<boolean> {
    return true;
  }

  async close(): Promise<void> {}
}
