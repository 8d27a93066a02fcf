/**
 * The fastest CRC32C for each length. A call into zlib costs about as much as 64 to 128 bytes of the TypeScript loop,
 * so short inputs, such as the revisions that HashKV adds, use TypeScript.
 */
import zlib from "node:zlib";
import { type Crc32c, crc32c as portable } from "../../base/crc32c.ts";

const NATIVE_BYTES_MIN = 96;

/** Node's type definitions lack this function. */
const native = (zlib as typeof zlib & { crc32c: Crc32c }).crc32c;

/**
 * Returns the unsigned CRC32C of the bytes, continued from `seed`: `crc32c(b, crc32c(a))` is the CRC of a followed by
 * b.
 */
export function crc32c(bytes: Uint8Array, seed: number = 0): number {
  return bytes.length < NATIVE_BYTES_MIN ? portable(bytes, seed) : native(bytes, seed);
}
