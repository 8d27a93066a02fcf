/**
 * Sends one message from any number of chunks without concatenating them. `send` takes chunks as arguments, and a
 * JavaScript function call can have only some tens of thousands of arguments.
 */
import { totalLength } from "../../base/bytes.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";

export const PIECES_AT_ONCE = 1000;

/** Returns false if the call's send buffer is full, like `send`. */
export function sendPieces(call: ServerCall, pieces: readonly Uint8Array[]): boolean {
  let takesMore = call.beginMessage(totalLength(pieces));
  for (let at = 0; at < pieces.length; at += PIECES_AT_ONCE)
    takesMore = call.continueMessage(...pieces.slice(at, at + PIECES_AT_ONCE));
  return takesMore;
}
