/**
 * Sends one message from any number of chunks without concatenating them. `send` takes chunks as arguments, and a
 * JavaScript function call can have only some tens of thousands of arguments.
 */
import { totalLength } from "../../../base/bytes.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";

export const CHUNKS_PER_CALL = 1000;

/** Returns false if the call's send buffer is full, like `send`. */
export function sendChunks(call: ServerCall, chunks: readonly Uint8Array[]): boolean {
  let canSendMore = call.beginMessage(totalLength(chunks));
  for (let at = 0; at < chunks.length; at += CHUNKS_PER_CALL)
    canSendMore = call.continueMessage(...chunks.slice(at, at + CHUNKS_PER_CALL));
  return canSendMore;
}
