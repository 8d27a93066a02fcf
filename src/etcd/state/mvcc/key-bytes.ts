/** Compares and copies key bytes, four at a time. For typical key lengths this is faster than a native call. */
import { latin1Between } from "../../../base/bytes.ts";
import { latin1Write } from "../../../base/platform.ts";

/** From this length on, a view and a native copy are faster than a loop. */
const NATIVE_COPY_BYTES = 256;
const SCRATCH_BYTES = 4096;

const scratchBytes = new Uint8Array(SCRATCH_BYTES);
const scratch = new DataView(scratchBytes.buffer);
/** The key that `scratch` currently holds. It is cached because one write looks up its key in several tables. */
let scratchKey = "";

/** A view that starts with the bytes of a latin1 key. Valid until the next call of this or {@link joinKey}. */
export function viewOfKey(key: string): DataView {
  if (key === scratchKey) return scratch;
  const bytes = key.length <= SCRATCH_BYTES ? scratchBytes : new Uint8Array(key.length);
  latin1Write.call(bytes, key, 0, key.length);
  if (bytes !== scratchBytes) return new DataView(bytes.buffer);
  scratchKey = key;
  return scratch;
}

/** Builds a key string from the first `prefixLength` bytes of `source`, followed by the bytes from `start` to `end`. */
export function joinKey(source: DataView, prefixLength: number, start: number, end: number): string {
  const length = prefixLength + end - start;
  const view = length <= SCRATCH_BYTES ? scratch : new DataView(new ArrayBuffer(length));
  copyRange(view, 0, source, 0, prefixLength);
  copyRange(view, prefixLength, source, start, end - start);
  if (view !== scratch) return latin1Between(new Uint8Array(view.buffer), 0, length);
  scratchKey = latin1Between(scratchBytes, 0, length);
  return scratchKey;
}

/** Compares two byte ranges. Returns a negative number, 0 or a positive number. */
export function compareRanges(a: DataView, aStart: number, b: DataView, bStart: number, length: number): number {
  let i = 0;
  while (i + 4 <= length && a.getInt32(aStart + i, true) === b.getInt32(bStart + i, true)) i += 4;
  for (; i < length; i++) {
    const difference = a.getUint8(aStart + i) - b.getUint8(bStart + i);
    if (difference !== 0) return difference;
  }
  return 0;
}

export function copyRange(into: DataView, at: number, source: DataView, start: number, length: number): void {
  if (length >= NATIVE_COPY_BYTES) {
    bytesOf(into, at, length).set(bytesOf(source, start, length));
    return;
  }
  let i = 0;
  for (; i + 4 <= length; i += 4) into.setInt32(at + i, source.getInt32(start + i, true), true);
  for (; i < length; i++) into.setUint8(at + i, source.getUint8(start + i));
}

/** Like {@link copyRange}, but the destination is a Uint8Array. */
export function readRange(into: Uint8Array, at: number, source: DataView, start: number, length: number): void {
  if (length >= NATIVE_COPY_BYTES) into.set(bytesOf(source, start, length), at);
  else for (let i = 0; i < length; i++) into[at + i] = source.getUint8(start + i);
}

function bytesOf(view: DataView, start: number, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + start, length);
}
