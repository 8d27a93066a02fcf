/**
 * The server's interface to a large response, which is prepared in slices and encoded in chunks from a pinned reader.
 * Implemented by `LargeRange`, `LargeTxn` and `LargeWriteResponse`.
 */
import type { BackendReader } from "../mvcc/backend.ts";

/** Encodes a response's header, which is field 1. */
export interface HeaderField {
  size(revision: number): number;
  /** Writes the field so that it ends at offset `at`. Returns its start offset. */
  put(into: Uint8Array, at: number, revision: number): number;
}

/** Writes no header. Used for an operation within a write, whose header is encoded with the transaction's response. */
export const NO_HEADER: HeaderField = { size: () => 0, put: (_into, at) => at };

export interface LargeResponse {
  /** The revision being read, or the oldest one if there are several. */
  readonly atRevision: number;
  /**
   * True if the response reads no values after preparation, and protects its revision from compaction until then. The
   * reader then need not be pinned.
   */
  readonly isFromIndex: boolean;
  /** True once the last chunk has been returned. */
  readonly isWritten: boolean;
  /** Approximate memory in use, excluding the chunks already returned. */
  readonly heldBytes: number;
  /**
   * Runs one slice of preparation, and returns true when the response can be written. Every call must pass the same
   * reader. Unless `isFromIndex` is true, that reader must have been pinned after this object was created.
   */
  prepare(reader: BackendReader): boolean;
  /**
   * The size of the whole message, available after preparation. The header must not change until the first chunk is
   * written. Throws the error of `refuseResponse` if the message is too large.
   */
  messageBytes(header: HeaderField): number;
  /**
   * Returns the next chunk, in memory from `allocate`, or undefined after the last. A chunk has about `bytesMax` bytes,
   * and at least one KeyValue.
   */
  nextChunk(
    reader: BackendReader,
    header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined;
  /**
   * Frees the memory, and allows the revisions being read to be compacted. Must be called; repeated calls do nothing.
   */
  close(): void;
}
