/** Sends a response that was encoded in chunks. */

import { concatBytes } from "../../../base/bytes.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { EncodedChunks, ResponseChunk } from "./encoded-chunks.ts";
import { RESPONSE_CHUNK_BYTES } from "./large-range.ts";
import { UnreadList } from "./unread-list.ts";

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
