/**
 * Memory for whole pages of a file, to be read into again and again.
 *
 * A large array begins 16 bytes behind a multiple of 4096 (glibc), and some processors copy slowly to a place that
 * lies, modulo 4096, right behind the one they copy from: a megabyte of a cached file took an AMD EPYC 390 us there,
 * and 55 us here.
 */
const OFFSET_BYTES = 64;

export function readMemory(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(OFFSET_BYTES + length), OFFSET_BYTES);
}
