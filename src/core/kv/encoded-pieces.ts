/**
 * A response, or a part of one, that was encoded over several turns of the event loop. Its pieces are sent as they are:
 * joining them would hold the loop.
 */
import { concatBytes } from "../../base/bytes.ts";
import { UnreadList } from "./unread-list.ts";

/**
 * If it is in pieces, the first has the header and all else that is no list. One that is not sent is given to
 * {@link dropResponse}.
 */
export type EncodedResponse = Uint8Array | EncodedPieces;

export type Piece = Uint8Array | UnreadList;

export class EncodedPieces {
  /** Bytes of all that was added or skipped. */
  length: number;
  readonly pieces: Piece[];

  constructor() {
    this.length = 0;
    this.pieces = [];
  }

  /** Not to be changed afterwards. */
  add(piece: Piece): void {
    this.length += piece.length;
    this.pieces.push(piece);
  }

  /** Counts bytes that are not made, because the response is too long anyway. */
  skip(bytes: number): void {
    this.length += bytes;
  }

  addAll({ pieces }: EncodedPieces): void {
    for (const piece of pieces) this.add(piece);
  }

  get unreadLists(): UnreadList[] {
    return this.pieces.filter((piece) => piece instanceof UnreadList);
  }

  /** Closes its lists. */
  close(): void {
    for (const list of this.unreadLists) list.close();
  }
}

/** Copies a response that is in pieces: once, in the turn in which its write has ended. */
export function inOnePiece(response: EncodedResponse): Uint8Array {
  if (!(response instanceof EncodedPieces)) return response;
  return concatBytes(response.pieces.flatMap((piece) => (piece instanceof UnreadList ? piece.readAll() : [piece])));
}

/** Nobody takes the response. */
export function dropResponse(response: EncodedResponse | undefined): void {
  if (response instanceof EncodedPieces) response.close();
}
