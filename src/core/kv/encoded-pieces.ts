/**
 * A response, or part of one, that was encoded in chunks over several event-loop iterations. The chunks are sent
 * separately, because concatenating them would block the event loop.
 */
import { concatBytes } from "../../base/bytes.ts";
import { UnreadList } from "./unread-list.ts";

/**
 * An encoded response. If it is in chunks, the first has the header and all non-repeated fields. A response that will
 * not be sent must be passed to {@link dropResponse}.
 */
export type EncodedResponse = Uint8Array | EncodedPieces;

export type Piece = Uint8Array | UnreadList;

export class EncodedPieces {
  /** Total bytes added or skipped. */
  length: number;
  readonly pieces: Piece[];

  constructor() {
    this.length = 0;
    this.pieces = [];
  }

  /** Appends a chunk, which must not be modified afterwards. */
  add(piece: Piece): void {
    this.length += piece.length;
    this.pieces.push(piece);
  }

  /** Counts bytes without encoding them, for a response that already exceeds its size limit. */
  skip(bytes: number): void {
    this.length += bytes;
  }

  addAll({ pieces }: EncodedPieces): void {
    for (const piece of pieces) this.add(piece);
  }

  get unreadLists(): UnreadList[] {
    return this.pieces.filter((piece) => piece instanceof UnreadList);
  }

  /** Closes the range results in this response whose values have not been read yet. */
  close(): void {
    for (const list of this.unreadLists) list.close();
  }
}

/**
 * Concatenates a chunked response into one buffer. Call at most once, in the event-loop iteration in which the write
 * finished.
 */
export function inOnePiece(response: EncodedResponse): Uint8Array {
  if (!(response instanceof EncodedPieces)) return response;
  return concatBytes(response.pieces.flatMap((piece) => (piece instanceof UnreadList ? piece.readAll() : [piece])));
}

/** Releases the resources of a response that will not be sent. */
export function dropResponse(response: EncodedResponse | undefined): void {
  if (response instanceof EncodedPieces) response.close();
}
