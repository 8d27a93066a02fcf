/**
 * The frame in which Kubernetes 1.38 and later store a compressed object (KEP-6264). With encryption at rest, the frame
 * is inside the ciphertext and cannot be seen.
 *
 *   frame := "\0k8s" algorithm:u8 checksum:u32le body      the CRC32C covers all bytes but its own
 *   body  := object                                        algorithm 0
 *          | length:uvarint deflate(object)                algorithm 1; RFC 1951
 *
 * We validate as strictly as the API server, because one frame that it rejects makes listing that resource fail.
 */
import { crc32c } from "./crc32c.ts";

/** The Kubernetes API server neither compresses nor inflates an object larger than this. */
export const INFLATED_BYTES_MAX: number = 1472 << 10;

const HEADER_BYTES = 9;
const ALGORITHM_OFFSET = 4;
const CHECKSUM_OFFSET = 5;
const STORED = 0;
const DEFLATE = 1;
const LENGTH_BYTES_MAX = 10;

/** Inflates raw DEFLATE data. Undefined if it is invalid, is followed by other bytes, or would exceed `bytesMax`. */
export type Inflate = (stream: Uint8Array, bytesMax: number) => Uint8Array | undefined;

export type Unframed =
  { readonly ok: true; readonly bytes: Uint8Array } | { readonly ok: false; readonly reason: string };

export function isFrame(value: Uint8Array): boolean {
  return value[0] === 0 && value[1] === 0x6b && value[2] === 0x38 && value[3] === 0x73;
}

/** Extracts the object from a value for which {@link isFrame} is true. The result may be a view of the value. */
export function unframe(frame: Uint8Array, inflate: Inflate): Unframed {
  if (frame.length < HEADER_BYTES) return damaged("its header is incomplete");
  const body = frame.subarray(HEADER_BYTES);
  const checksum = new DataView(frame.buffer, frame.byteOffset).getUint32(CHECKSUM_OFFSET, true);
  if (checksum !== crc32c(body, crc32c(frame.subarray(0, CHECKSUM_OFFSET)))) return damaged("its checksum is wrong");
  const algorithm = frame[ALGORITHM_OFFSET];
  if (algorithm === STORED) return { ok: true, bytes: body };
  if (algorithm !== DEFLATE) return { ok: false, reason: `compressed with the unknown algorithm ${algorithm}` };
  const last = body.subarray(0, LENGTH_BYTES_MAX).findIndex((byte) => byte < 0x80);
  // A varint whose last byte is zero is either 0 (an empty object) or not minimally encoded. Both are invalid.
  if (last < 0 || body[last] === 0) return damaged("its declared length is invalid");
  const length = body.subarray(0, last + 1).reduceRight((sum, byte) => sum * 128 + (byte & 0x7f), 0);
  if (length > INFLATED_BYTES_MAX)
    return { ok: false, reason: `compressed from ${length} bytes, over Kubernetes' limit of ${INFLATED_BYTES_MAX}` };
  const bytes = inflate(body.subarray(last + 1), length);
  return bytes?.length === length ? { ok: true, bytes } : damaged(`it does not inflate to exactly ${length} bytes`);
}

function damaged(cause: string): Unframed {
  return { ok: false, reason: `damaged compression frame: ${cause}` };
}
