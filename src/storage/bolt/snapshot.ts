/**
 * A whole database as a stream while writes go on: two meta pages of the pinned transaction (the second one transaction
 * older, as bbolt's Tx.WriteTo has it), then the pages up to its high-water mark as they are in the file. Pages that
 * the transaction does not use come along with whatever they hold. The others are verified, so a stream with a wrong
 * byte in them never reaches its end.
 */
import { encodeMeta } from "../../codec/bolt/meta.ts";
import { FileError } from "../../io/file-system.ts";
import { type EntryVisitor, walkFile } from "./bolt-open.ts";
import { PageCache } from "./cache/page-cache.ts";
import { Pager } from "./cache/pager.ts";
import { BoltDamagedError } from "./errors.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";
import { StreamCheck } from "./stream-check.ts";

/** Usual bytes of a piece of the stream: for 128 KiB each, sending a database took twice the CPU time. */
export const SNAPSHOT_PIECE_BYTES = 524288;

export class BoltSnapshot {
  /** Bytes of the whole stream. */
  readonly sizeBytes: number;
  /** What is in it; good until it is closed. */
  readonly reader: BoltPinnedReader;
  /**
   * Where the memory of pieces comes from; a piece is used up when the next one is asked for. Fresh memory unless set.
   */
  allocate: (bytes: number) => Uint8Array;
  /** Bytes of the pieces behind the meta pages; a multiple of the page size. The last may have fewer. */
  pieceBytes: number;
  readonly #onClose: () => void;
  #check: StreamCheck | undefined;
  #at: number;
  #hasFailed: boolean;
  #closed: boolean;
  #cancellation: Error | undefined;
  /** {@link pieces} has yielded, so nothing reads the file. */
  #isWaiting: boolean;

  constructor(reader: BoltPinnedReader, onClose: () => void) {
    this.reader = reader;
    this.allocate = (bytes) => new Uint8Array(bytes);
    this.pieceBytes = SNAPSHOT_PIECE_BYTES;
    this.#onClose = onClose;
    this.sizeBytes = reader.sizeBytes;
    this.#check = undefined;
    this.#at = 0;
    this.#hasFailed = false;
    this.#closed = false;
    this.#cancellation = undefined;
    this.#isWaiting = false;
  }

  /** {@link pieces} has given all that the file had: up to its end, or to a read that failed. */
  get isExhausted(): boolean {
    return this.#hasFailed || this.#at >= this.sizeBytes;
  }

  /** The next piece, undefined at the end. Pull one after the other: that is the backpressure. */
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
    const piece = this.allocate(Math.min(this.pieceBytes, this.sizeBytes - this.#at));
    const got = await this.reader.file.pager.reads.read(piece, this.#at);
    if (got < piece.length) throw new FileError("read", this.reader.file.file.path, "EOF");
    if (!this.#closed) this.#verify(piece);
    this.#at += piece.length;
    return this.#closed ? undefined : piece;
  }

  #verify(piece: Uint8Array): void {
    const { verifier, pageSize, file } = this.reader.file.pager;
    for (const id of this.#check?.add(piece, this.#at) ?? []) {
      const { bytes } = verifier.reread(id);
      const at = id * pageSize - this.#at;
      // The disk has the right bytes, but they cannot be put in place of wrong ones in another piece.
      if (at < 0 || at + bytes.length > piece.length) throw new FileError("read", file.path, "EIO");
      piece.set(bytes, at);
    }
  }

  /**
   * All pieces; closes the snapshot at the end. With `check` the transaction is walked behind the last one, when the
   * system has the file in memory, as opening the copy would. Throws BoltDamagedError or FileError.
   */
  async *pieces(check?: EntryVisitor): AsyncGenerator<Uint8Array, void, void> {
    try {
      for (let piece = await this.read(); piece !== undefined; piece = await this.read()) {
        this.#isWaiting = true;
        if (this.#cancellation === undefined) yield piece;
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
    return this.pieces();
  }

  /** Reads the file, not the cache, which would hide what the disk has done to a page. */
  async #walk(visit: EntryVisitor): Promise<void> {
    const { file, cache } = this.reader.file.pager;
    const { clock, pageSize } = cache;
    const meta = { ...this.reader.state.meta, freelist: undefined };
    const pager = new Pager(file, new PageCache({ clock, pageSize, cacheBytes: 0 }), meta.pageCount);
    await walkFile(pager, clock, meta, visit);
  }

  /** Releases the transaction as soon as no read is under way, and makes {@link pieces} throw `reason`. */
  cancel(reason: Error): void {
    this.#cancellation = reason;
    if (this.#isWaiting) this.close();
  }

  /** Gives the transaction free. May be called more than once. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.reader.release();
    this.#onClose();
  }
}
