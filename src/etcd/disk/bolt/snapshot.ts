/**
 * Streams a whole database while writes continue. The stream has two meta pages for the pinned transaction (the second
 * with the previous transaction ID, as in bbolt's Tx.WriteTo), and then the file's pages up to the transaction's
 * high-water mark. Unused pages are included with whatever they contain. Used pages are verified, so a stream with a
 * corrupt byte in one of them fails before its end.
 */

import { FileError } from "../../../base/io/file-system.ts";
import { type EntryVisitor, walkFile } from "./bolt-open.ts";
import { PageCache } from "./cache/page-cache.ts";
import { Pager } from "./cache/pager.ts";
import { BoltDamagedError } from "./errors.ts";
import { encodeMeta } from "./format/meta.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";
import { StreamCheck } from "./stream-check.ts";

/** The default chunk size of the stream. With 128 KiB chunks, sending a database took twice the CPU time. */
export const SNAPSHOT_CHUNK_BYTES = 524288;

export class BoltSnapshot {
  /** The size of the whole stream. */
  readonly sizeBytes: number;
  /** A reader of the snapshot's contents. Valid until the snapshot is closed. */
  readonly reader: BoltPinnedReader;
  /**
   * Allocates the buffer for each chunk; by default a new one. A replacement may reuse a chunk's memory once the next
   * chunk is requested.
   */
  allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes);
  /** The size of the chunks after the meta pages, a multiple of the page size. The last chunk may be smaller. */
  chunkBytes: number = SNAPSHOT_CHUNK_BYTES;
  readonly #onClose: () => void;
  #check: StreamCheck | undefined;
  #at = 0;
  #hasFailed = false;
  #closed = false;
  #cancellation: Error | undefined;
  /** True while {@link chunks} is suspended at a `yield`, so that no read is in flight. */
  #isWaiting = false;

  constructor(reader: BoltPinnedReader, onClose: () => void) {
    this.reader = reader;
    this.#onClose = onClose;
    this.sizeBytes = reader.sizeBytes;
  }

  /** True once {@link chunks} has reached the end of the file, or a read has failed. */
  get isExhausted(): boolean {
    return this.#hasFailed || this.#at >= this.sizeBytes;
  }

  /** Returns the next chunk, or undefined at the end. Call it sequentially; that provides the back-pressure. */
  async read(): Promise<Uint8Array | undefined> {
    const meta = this.reader.state.meta;
    if (this.#closed || this.#at >= this.sizeBytes) return undefined;
    if (this.#at === 0) {
      this.#check = await StreamCheck.of(this.reader);
      const pages = new Uint8Array(meta.pageSize * 2);
      const written = { ...meta, freelist: undefined };
      encodeMeta(written, pages, 0);
      encodeMeta({ ...written, txid: Math.max(0, meta.txid - 1) }, pages.subarray(meta.pageSize), 1);
      this.#at = pages.length;
      return pages;
    }
    const chunk = this.allocate(Math.min(this.chunkBytes, this.sizeBytes - this.#at));
    const got = await this.reader.file.pager.reads.read(chunk, this.#at);
    if (got < chunk.length) throw new FileError("read", this.reader.file.file.path, "EOF");
    if (!this.#closed) this.#verify(chunk);
    this.#at += chunk.length;
    return this.#closed ? undefined : chunk;
  }

  #verify(chunk: Uint8Array): void {
    const { verifier, pageSize, file } = this.reader.file.pager;
    for (const id of this.#check?.add(chunk, this.#at) ?? []) {
      const { bytes } = verifier.reread(id);
      const at = id * pageSize - this.#at;
      // The reread was valid, but the node extends into another chunk, whose wrong bytes cannot be replaced.
      if (at < 0 || at + bytes.length > chunk.length) throw new FileError("read", file.path, "EIO");
      chunk.set(bytes, at);
    }
  }

  /**
   * Yields all chunks, and then closes the snapshot. With `check`, the transaction's trees are walked as opening the
   * copy would walk them. That happens after the last chunk, when the OS has the file cached. Throws BoltDamagedError
   * or FileError.
   */
  async *chunks(check?: EntryVisitor): AsyncGenerator<Uint8Array, void, void> {
    try {
      for (let chunk = await this.read(); chunk !== undefined; chunk = await this.read()) {
        this.#isWaiting = true;
        if (this.#cancellation === undefined) yield chunk;
        this.#isWaiting = false;
        if (this.#cancellation !== undefined) throw this.#cancellation;
      }
      if (check !== undefined && !this.#closed) await this.#walk(check);
    } catch (error) {
      this.#hasFailed = error !== this.#cancellation;
      if (error instanceof BoltDamagedError && !this.#closed) this.reader.file.pager.verifier.record(error);
      throw error;
    } finally {
      this.close();
    }
  }

  [Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, void> {
    return this.chunks();
  }

  /** Walks the trees in the file itself, because the page cache would hide corruption on disk. */
  async #walk(visit: EntryVisitor): Promise<void> {
    const { file, cache } = this.reader.file.pager;
    const { clock, pageSize } = cache;
    const meta = { ...this.reader.state.meta, freelist: undefined };
    const pager = new Pager(file, new PageCache({ clock, pageSize, cacheBytes: 0 }), meta.pageCount);
    await walkFile(pager, clock, meta, visit);
  }

  /** Releases the transaction as soon as no read is in flight, and makes {@link chunks} throw `reason`. */
  cancel(reason: Error): void {
    this.#cancellation = reason;
    if (this.#isWaiting) this.close();
  }

  /** Releases the pinned transaction. May be called more than once. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.reader.release();
    this.#onClose();
  }
}
