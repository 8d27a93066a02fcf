/**
 * A response, or part of one, that was encoded in chunks over several turns. The chunks are sent separately, because
 * concatenating them would block the event loop.
 */

import { concatBytes } from "../../../base/bytes.ts";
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

/** Concatenates a chunked response into one buffer. Call at most once, in the turn in which the write finished. */
export function inOneBuffer(response: EncodedResponse): Uint8Array {
  if (!(response instanceof EncodedChunks)) return response;
  return concatBytes(response.chunks.flatMap((chunk) => (chunk instanceof UnreadList ? chunk.readAll() : [chunk])));
}

/** Releases the resources of a response that will not be sent. */
export function dropResponse(response: EncodedResponse | undefined): void {
  if (response instanceof EncodedChunks) response.close();
}
