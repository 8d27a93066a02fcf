/**
 * An answer that is prepared in slices and written in pieces, over a pinned reader: what `LargeRange`, `LargeTxn` and
 * `WriteAnswer` are to the server that drives them.
 */
import type { BackendReader } from "../mvcc/backend.ts";

/** Field 1 of a message. */
export interface HeaderField {
  size(revision: number): number;
  /** Writes the field so that it ends before `at`; returns where it starts. */
  put(into: Uint8Array, at: number, revision: number): number;
}

/** For an operation of a write, whose header is written with the transaction's response. */
export const NO_HEADER: HeaderField = { size: () => 0, put: (_into, at) => at };

export interface LargeAnswer {
  /** The revision that is read, the oldest of them when there are several. */
  readonly atRevision: number;
  /** It reads no value once it is prepared, and holds its revision until then. The reader need not be pinned. */
  readonly isFromIndex: boolean;
  /** The last piece was returned. */
  readonly isWritten: boolean;
  /** Its memory so far, about, without its pieces. */
  readonly heldBytes: number;
  /**
   * One slice of preparation; true when the answer can be written. The reader is always the same and, unless the answer
   * is from the index, pinned after construction.
   */
  prepare(reader: BackendReader): boolean;
  /**
   * Bytes of the whole message; known when prepared. The header must not change until the first piece is written.
   * Throws what `refuseResponse` says.
   */
  messageBytes(header: HeaderField): number;
  /** The next piece, in memory from `allocate`: about `bytesMax`, or one KeyValue; undefined after the last. */
  nextPiece(
    reader: BackendReader,
    header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined;
  /** Releases what it holds. Must be called; repeated calls do nothing. */
  close(): void;
}
