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
import { ChunkCursor } from "./chunk-cursor.ts";
import type { EncodedChunks } from "./encoded-chunks.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";

export class LargeWriteResponse implements LargeResponse {
  readonly isFromIndex: boolean = false;
  readonly atRevision: number;
  readonly #store: Store;
  readonly #response: EncodedChunks;
  readonly #cursor: ChunkCursor;
  #isHeld = true;

  /** Call in the turn in which the write finished, before the next write is applied. */
  constructor(store: Store, response: EncodedChunks) {
    this.atRevision = response.unreadLists.reduce((min, list) => Math.min(min, list.oldestRevision), store.revision);
    this.#store = store;
    this.#response = response;
    this.#cursor = new ChunkCursor(response);
    store.hold(this.atRevision);
  }

  get heldBytes(): number {
    return this.#response.heldBytes;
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
    return this.#cursor.isWritten;
  }

  nextChunk(
    reader: BackendReader,
    _header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    return this.#cursor.next(reader, bytesMax, allocate);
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
