/**
 * The response of a write that contains range results whose values are not read yet (`unread-list.ts`). It is sent like
 * a large read: from a pinned reader, as fast as the client reads, while further writes are applied.
 *
 * From construction until the reader is pinned, the revisions that those results need are protected from compaction.
 * DIVERGES: etcd builds the whole response within the write. Here sending the response can fail after the write has
 * succeeded (ADR 0050).
 */
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import type { EncodedChunks, ResponseChunk } from "./encoded-chunks.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";
import { UnreadList } from "./unread-list.ts";

export class LargeWriteResponse implements LargeResponse {
  readonly isFromIndex: boolean = false;
  readonly atRevision: number;
  readonly #store: Store;
  readonly #response: EncodedChunks;
  /** Index of the next chunk to send, or of the range result that is being sent. */
  #at = 0;
  #isHeld = true;

  /** Call in the turn in which the write finished, before the next write is applied. */
  constructor(store: Store, response: EncodedChunks) {
    this.atRevision = response.unreadLists.reduce((min, list) => Math.min(min, list.oldestRevision), store.revision);
    this.#store = store;
    this.#response = response;
    store.hold(this.atRevision);
  }

  get heldBytes(): number {
    return this.#response.chunks.reduce((bytes, chunk) => bytes + heldBytesOf(chunk), 0);
  }

  prepare(): boolean {
    this.#releaseRevision();
    return true;
  }

  /** The size of the whole message, whose header the write has already encoded. */
  messageBytes(): number {
    return this.#response.length;
  }

  get isWritten(): boolean {
    return this.#at === this.#response.chunks.length;
  }

  /** Returns the next chunk. Chunks that were encoded during the write are returned unchanged. */
  nextChunk(
    reader: BackendReader,
    _header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    const chunk = this.#response.chunks[this.#at];
    if (!(chunk instanceof UnreadList)) {
      if (chunk !== undefined) this.#at++;
      return chunk;
    }
    const read = chunk.nextChunk(reader, bytesMax, allocate);
    if (chunk.isWritten) this.#at++;
    return read;
  }

  close(): void {
    this.#releaseRevision();
    this.#response.close();
  }

  #releaseRevision(): void {
    if (this.#isHeld) this.#store.release(this.atRevision);
    this.#isHeld = false;
  }
}

function heldBytesOf(chunk: ResponseChunk): number {
  return chunk instanceof UnreadList ? chunk.heldBytes : chunk.length;
}
