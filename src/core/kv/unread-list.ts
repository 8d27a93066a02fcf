/**
 * A long list in the response of a write. Its keys, their order and their sizes were found within the transaction; its
 * values are read when they are sent (ADR 0050). They are the same then: a stored revision never changes, and only a
 * compaction takes it away.
 */
import { assert } from "../../base/assert.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import { type LargeAnswer, NO_HEADER } from "./large-answer.ts";

export class UnreadList {
  /** Bytes of its RangeResponse behind the header. */
  readonly length: number;
  /**
   * A compaction above this revision may take some of its values: later operations of its own transaction may have
   * replaced them.
   */
  readonly oldestRevision: number;
  readonly #store: Store;
  readonly #list: LargeAnswer;

  /** Before the transaction ends. `list` is prepared, and belongs to this from now on. */
  constructor(store: Store, list: LargeAnswer, length: number) {
    this.length = length;
    this.oldestRevision = Math.min(list.atRevision, store.revision);
    this.#store = store;
    this.#list = list;
  }

  get heldBytes(): number {
    return this.#list.heldBytes;
  }

  /** As {@link LargeAnswer.nextPiece}. The reader has the whole transaction. */
  nextPiece(
    reader: BackendReader,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    return this.#list.nextPiece(reader, NO_HEADER, bytesMax, allocate);
  }

  get isWritten(): boolean {
    return this.#list.isWritten;
  }

  /** All pieces at once, in the turn in which the transaction has ended. Closes it. */
  readAll(): Uint8Array[] {
    assert(!this.isWritten, "a list is read once");
    const pieces: Uint8Array[] = [];
    while (!this.isWritten) pieces.push(this.nextPiece(this.#store.backend)!);
    this.close();
    return pieces;
  }

  /** Must be called, also if it is not sent; repeated calls do nothing. */
  close(): void {
    this.#list.close();
  }
}
