/**
 * One message from any number of pieces, which are not joined. `send` takes them as arguments, of which a call can have
 * some ten thousands.
 */
import { totalLength } from "../../base/bytes.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";

export const PIECES_AT_ONCE = 1000;

/** Returns as `send` does. */
export function sendPieces(call: ServerCall, pieces: readonly Uint8Array[]): boolean {
  let takesMore = call.beginMessage(totalLength(pieces));
  for (let at = 0; at < pieces.length; at += PIECES_AT_ONCE)
    takesMore = call.continueMessage(...pieces.slice(at, at + PIECES_AT_ONCE));
  return takesMore;
}
