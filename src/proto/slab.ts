/**
 * Room for encoded messages. V8 keeps the memory of typed arrays above 64 bytes outside of its heap and such an array
 * costs 0.6 us to make; a view into a larger array costs 0.05 us (bench/proto.ts), so middling messages are carved from
 * a shared slab, like Node's Buffer pool. Each view's bytes are its own: nothing hands them out twice. A view that
 * lives on keeps its slab of 64 KiB alive, so what is kept for long and alone should be copied.
 */
import { ByteSlab } from "../base/memory/byte-slab.ts";

const IN_HEAP_BYTES_MAX = 64;

const slab = new ByteSlab();
const entrySlab = new ByteSlab();
const requestSlab = new ByteSlab({ slabBytes: 2048, sharedBytesMax: 512 });

/** An array of that many bytes, possibly a view into a larger buffer, which the caller writes in full. */
export function allocate(size: number): Uint8Array {
  return size <= IN_HEAP_BYTES_MAX ? new Uint8Array(size) : slab.take(size);
}

/**
 * As {@link allocate}, for a request, of which there will be views: the first view of an array in V8's heap moves its
 * memory out, which costs 0.7 us. The slabs are small: a request may wait for as long as its client likes, and be the
 * last of its slab (ADR 0053).
 */
export function allocateForRequest(size: number): Uint8Array {
  return requestSlab.take(size);
}

/**
 * As {@link allocateForRequest}, for the log: thousands of entries stay in memory, and among reads each would keep a
 * slab of its own.
 */
export function allocateForEntry(size: number): Uint8Array {
  return entrySlab.take(size);
}
