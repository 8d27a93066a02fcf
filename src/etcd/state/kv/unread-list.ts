/**
 * An "unread list" is a large range result in the response of a write. Its keys, their order and their sizes are
 * determined within the transaction, but its values are read only when they are sent (ADR 0050). That is safe because a
 * stored revision never changes, and only a compaction removes it.
 */
import { assert } from "../../../base/assert.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import { type LargeResponse, NO_HEADER } from "./large-response.ts";

export class UnreadList {
  /** The size of the RangeResponse without its header. */
  readonly length: number;
  /**
   * The oldest revision that the result needs. A compaction above it may remove some of the result's values, because
   * later operations of the same transaction may have overwritten them.
   */
  readonly oldestRevision: number;
  readonly #store: Store;
  readonly #list: LargeResponse;

  /**
   * Call before the transaction ends. `list.prepare` must have returned true, and this object takes ownership of
   * `list`.
   */
  constructor(store: Store, list: LargeResponse, length: number) {
    this.length = length;
    this.oldestRevision = Math.min(list.atRevision, store.revision);
    this.#store = store;
    this.#list = list;
  }

  get heldBytes(): number {
    return this.#list.heldBytes;
  }

  /** See {@link LargeResponse.nextChunk}. The reader must see all writes of the transaction. */
  nextChunk(
    reader: BackendReader,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    return this.#list.nextChunk(reader, NO_HEADER, bytesMax, allocate);
  }

  get isWritten(): boolean {
    return this.#list.isWritten;
  }

  /** Reads all chunks at once and closes the list. Call in the turn in which the transaction ended. */
  readAll(): Uint8Array[] {
    assert(!this.isWritten, "a list is read once");
    const chunks: Uint8Array[] = [];
    while (!this.isWritten) chunks.push(this.nextChunk(this.#store.backend)!);
    this.close();
    return chunks;
  }

  /** Must be called, even if the list is never sent. Repeated calls do nothing. */
  close(): void {
    this.#list.close();
  }
}
