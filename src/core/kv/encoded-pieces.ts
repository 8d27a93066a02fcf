/** A response, or a part of one, that was encoded over several turns of the event loop. Its pieces are sent as they are: joining them would hold the loop. */
import { concatBytes } from "../../base/bytes.ts";

/** If it is in pieces, the first has the header and all else that is no list. */
export type EncodedResponse = Uint8Array | EncodedPieces;

export class EncodedPieces {
  /** Bytes of all that was added or skipped. */
  length: number;
  readonly pieces: Uint8Array[];

  constructor() {
    this.length = 0;
    this.pieces = [];
  }

  /** Not to be changed afterwards. */
  add(piece: Uint8Array): void {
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
}

/** Copies a response that is in pieces. */
export function inOnePiece(response: EncodedResponse): Uint8Array {
  return response instanceof EncodedPieces ? concatBytes(response.pieces) : response;
}
