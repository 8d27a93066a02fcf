/**
 * Allocates a reusable buffer for reading whole pages of a file, at an offset that avoids 4K aliasing.
 *
 * With glibc, a large array starts 16 bytes after a multiple of 4096. Some processors copy slowly when the destination
 * lies just after the source, modulo 4096. On an AMD EPYC, reading 1 MB of a cached file took 390 us without the
 * offset, and 55 us with it.
 */
const OFFSET_BYTES = 64;

export function allocateReadBuffer(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(OFFSET_BYTES + length), OFFSET_BYTES);
}
