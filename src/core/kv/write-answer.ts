/**
 * The response of a write that has lists yet to be read (`unread-list.ts`), as an answer that is sent like a long read:
 * over a pinned reader, as fast as its client takes it, while further writes are applied.
 *
 * From construction until the reader is pinned, what the lists need is held against compactions.
 * DIVERGES: etcd builds the whole response within the write. This one can fail after its write has succeeded (ADR
 * 0050).
 */
import type { BackendReader } from "../mvcc/backend.ts";
import type { Store } from "../mvcc/store.ts";
import type { EncodedPieces, Piece } from "./encoded-pieces.ts";
import type { HeaderField, LargeAnswer } from "./large-answer.ts";
import { UnreadList } from "./unread-list.ts";

export class WriteAnswer implements LargeAnswer {
  readonly isFromIndex: boolean = false;
  readonly atRevision: number;
  readonly #store: Store;
  readonly #response: EncodedPieces;
  /** The piece that is sent next, or the list that is being sent. */
  #at: number;
  #isHeld: boolean;

  /** In the turn in which the write has ended, before the next one is applied. */
  constructor(store: Store, response: EncodedPieces) {
    this.atRevision = response.unreadLists.reduce((min, list) => Math.min(min, list.oldestRevision), store.revision);
    this.#store = store;
    this.#response = response;
    this.#at = 0;
    this.#isHeld = true;
    store.hold(this.atRevision);
  }

  get heldBytes(): number {
    return this.#response.pieces.reduce((bytes, piece) => bytes + heldBytesOf(piece), 0);
  }

  prepare(): boolean {
    this.#unhold();
    return true;
  }

  /** Its header is that of the write. */
  messageBytes(): number {
    return this.#response.length;
  }

  get isWritten(): boolean {
    return this.#at === this.#response.pieces.length;
  }

  /** What was encoded within the write comes as it is. */
  nextPiece(
    reader: BackendReader,
    _header: HeaderField,
    bytesMax?: number,
    allocate?: (bytes: number) => Uint8Array,
  ): Uint8Array | undefined {
    const piece = this.#response.pieces[this.#at];
    if (!(piece instanceof UnreadList)) {
      if (piece !== undefined) this.#at++;
      return piece;
    }
    const read = piece.nextPiece(reader, bytesMax, allocate);
    if (piece.isWritten) this.#at++;
    return read;
  }

  close(): void {
    this.#unhold();
    this.#response.close();
  }

  #unhold(): void {
    if (this.#isHeld) this.#store.release(this.atRevision);
    this.#isHeld = false;
  }
}

function heldBytesOf(piece: Piece): number {
  return piece instanceof UnreadList ? piece.heldBytes : piece.length;
}
