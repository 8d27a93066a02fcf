/**
 * Allocates a large message with spare bytes before it (headroom) and after it (tailroom), so that it can become a
 * field of an outer message without being copied.
 *
 *     | isWrapped: 1 byte | 7 | message | 128 |
 *
 * The message itself is never changed. The spare bytes belong to the first caller that wraps it.
 */
import { uninitializedBuffer } from "../platform.ts";

/**
 * Space for the isWrapped byte, a protobuf tag and the longest length prefix. It must be smaller than an HTTP/2 frame
 * header. `isReassembled` (wire/grpc) relies on that to tell this memory from a view of a socket buffer, where a frame
 * header precedes the message.
 */
const HEADROOM_BYTES = 8;
/** Space for the outer message's fields that follow the inner message, enough for one or two name strings. */
const TAILROOM_BYTES = 128;

/** Allocates `size` uninitialized bytes with headroom and tailroom. The caller must overwrite all of them. */
export function allocateWithHeadroom(size: number): Uint8Array {
  const memory = new Uint8Array(uninitializedBuffer(HEADROOM_BYTES + size + TAILROOM_BYTES));
  memory[0] = 0;
  return memory.subarray(HEADROOM_BYTES, HEADROOM_BYTES + size);
}

/**
 * Returns a view of the message extended by the given numbers of bytes before and after it, for the caller to fill in.
 * Returns undefined if the message lacks that space, or has already been wrapped.
 */
export function wrapInPlace(message: Uint8Array, beforeBytes: number, afterBytes: number): Uint8Array | undefined {
  const { byteOffset, length } = message;
  if (byteOffset !== HEADROOM_BYTES || message.buffer.byteLength !== HEADROOM_BYTES + length + TAILROOM_BYTES)
    return undefined;
  if (beforeBytes >= HEADROOM_BYTES || afterBytes > TAILROOM_BYTES) return undefined;
  const memory = new Uint8Array(message.buffer);
  if (memory[0] !== 0) return undefined;
  memory[0] = 1;
  return memory.subarray(HEADROOM_BYTES - beforeBytes, HEADROOM_BYTES + length + afterBytes);
}
