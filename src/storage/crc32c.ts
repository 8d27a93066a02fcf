/**
 * The fastest available CRC32C: the native function of @node-rs/crc32 if its addon loads, otherwise slicing-by-8 in
 * TypeScript. A call into the addon costs about as much as 128 bytes of the TypeScript loop (0.13 us), so short inputs
 * use TypeScript.
 */
import { type Crc32c, crc32c as portable } from "../codec/crc32c.ts";
import { packageRequire } from "../io/package-files.ts";

const NATIVE_BYTES_MIN = 128;

const native = loadNative();

function loadNative(): Crc32c | undefined {
  try {
    return (packageRequire(import.meta.url)("@node-rs/crc32") as { crc32c: Crc32c }).crc32c;
  } catch {
    return undefined; // A bundled server may have no node_modules.
  }
}

/**
 * Returns the unsigned CRC32C of the bytes, continued from `seed`: `crc32c(b, crc32c(a))` is the CRC of a followed by
 * b.
 */
export function crc32c(bytes: Uint8Array, seed: number = 0): number {
  if (native === undefined || bytes.length < NATIVE_BYTES_MIN) return portable(bytes, seed);
  return native(bytes, seed);
}
