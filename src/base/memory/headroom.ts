/**
 * Memory for a large message that will become a field of another one: with headroom and tailroom, so that the outer
 * message is made without a copy.
 *
 *     | isWrapped: 1 byte | 7 | message | 128 |
 *
 * The message itself is never changed. The room around it belongs to the first caller that wraps it.
 */
import { unfilledBuffer } from "../platform.ts";

/**
 * That byte, a tag and the longest length. Less than the head of an HTTP/2 frame, which is how `isGathered`
 * (codec/grpc) tells such memory from lent one.
 */
const HEADROOM_BYTES = 8;
/** Fields that follow it, with a name or two. */
const TAILROOM_BYTES = 128;

/** An array of that many bytes; the caller writes it in full. */
export function allocateWithHeadroom(size: number): Uint8Array {
  const memory = new Uint8Array(unfilledBuffer(HEADROOM_BYTES + size + TAILROOM_BYTES));
  memory[0] = 0;
  return memory.subarray(HEADROOM_BYTES, HEADROOM_BYTES + size);
}

/**
 * The message with so many bytes before and behind it, which the caller writes; undefined when there is no such room,
 * or it is taken.
 */
export function wrapInPlace(message: Uint8Array, beforeBytes: number, behindBytes: number): Uint8Array | undefined {
  const { byteOffset, length } = message;
  if (byteOffset !== HEADROOM_BYTES || message.buffer.byteLength !== HEADROOM_BYTES + length + TAILROOM_BYTES)
    return undefined;
  if (beforeBytes >= HEADROOM_BYTES || behindBytes > TAILROOM_BYTES) return undefined;
  const memory = new Uint8Array(message.buffer);
  if (memory[0] !== 0) return undefined;
  memory[0] = 1;
  return memory.subarray(HEADROOM_BYTES - beforeBytes, HEADROOM_BYTES + length + behindBytes);
}
