/**
 * A response, or part of one, that was encoded in chunks over several turns. The chunks are sent separately, because
 * concatenating them would block the event loop.
 */

import { concatBytes } from "../../../base/bytes.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import { RESPONSE_CHUNK_BYTES } from "./large-range.ts";
import { UnreadList } from "./unread-list.ts";

/**
 * An encoded response. If it is in chunks, the first has the header and all non-repeated fields. A response that will
 * not be sent must be passed to {@link dropResponse}.
 */
export type EncodedResponse = Uint8Array | EncodedChunks;

export type ResponseChunk = Uint8Array | UnreadList;

export class EncodedChunks {
  /** Total bytes added or skipped. */
  length = 0;
  readonly chunks: ResponseChunk[] = [];

  /** Appends a chunk, which must not be modified afterwards. */
  add(chunk: ResponseChunk): void {
    this.length += chunk.length;
    this.chunks.push(chunk);
  }

  /** Counts bytes without encoding them, for a response that already exceeds its size limit. */
  skip(bytes: number): void {
    this.length += bytes;
  }

  addAll({ chunks }: EncodedChunks): void {
    for (const chunk of chunks) this.add(chunk);
  }

  /** The memory that the chunks take. */
  get heldBytes(): number {
    return this.chunks.reduce(
      (bytes, chunk) => bytes + (chunk instanceof UnreadList ? chunk.heldBytes : chunk.length),
      0,
    );
  }

  get unreadLists(): UnreadList[] {
    return this.chunks.filter((chunk) => chunk instanceof UnreadList);
  }

  /** Closes the range results in this response whose values were to be read only when sent (`unread-list.ts`). */
  close(): void {
    for (const list of this.unreadLists) list.close();
  }
}

/** Reads a chunked response from its start. */
export class ChunkCursor {
  readonly #chunks: readonly ResponseChunk[];
  #at = 0;

  constructor({ chunks }: EncodedChunks) {
    this.#chunks = chunks;
  }

  get isWritten(): boolean {
    return this.#at === this.#chunks.length;
  }

  /** See `LargeResponse.nextChunk()`. Small chunks that follow each other are joined. */
  next(
    reader: BackendReader,
    bytesMax: number = RESPONSE_CHUNK_BYTES,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    const first = this.#chunks[this.#at];
    if (first instanceof UnreadList) {
      const read = first.nextChunk(reader, bytesMax, allocate);
      if (first.isWritten) this.#at++;
      return read;
    }
    const run: Uint8Array[] = [];
    for (let bytes = 0; !this.isWritten; this.#at++) {
      const chunk = this.#chunks[this.#at]!;
      bytes += chunk.length;
      if (chunk instanceof UnreadList || (run.length > 0 && bytes > bytesMax)) break;
      run.push(chunk);
    }
    return run.length > 1 ? concatBytes(run) : run[0];
  }
}

/** Concatenates a chunked response into one buffer. Call at most once, in the turn in which the write finished. */
export function inOneBuffer(response: EncodedResponse): Uint8Array {
  if (!(response instanceof EncodedChunks)) return response;
  return concatBytes(response.chunks.flatMap((chunk) => (chunk instanceof UnreadList ? chunk.readAll() : [chunk])));
}

/** Releases the resources of a response that will not be sent. */
export function dropResponse(response: EncodedResponse | undefined): void {
  if (response instanceof EncodedChunks) response.close();
}
