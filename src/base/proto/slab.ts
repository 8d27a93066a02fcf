/**
 * Allocates buffers for encoded messages. V8 stores typed arrays above 64 bytes outside its heap, and creating one
 * costs 0.6 us. A view into a larger array costs 0.05 us (bench/proto.ts), so medium-sized messages are carved from a
 * shared slab, as in Node's Buffer pool. Slab bytes are never handed out twice. A live view keeps its whole 64 KiB slab
 * alive, so copy a single message that is kept for long.
 */
import { ByteSlab } from "../memory/byte-slab.ts";

const IN_HEAP_BYTES_MAX = 64;

const slab = new ByteSlab();
const entrySlab = new ByteSlab();
const requestSlab = new ByteSlab({ slabBytes: 2048, sharedBytesMax: 512 });

/** Returns an array of `size` bytes, possibly a view into a larger buffer. The caller must overwrite all of it. */
export function allocate(size: number): Uint8Array {
  return size <= IN_HEAP_BYTES_MAX ? new Uint8Array(size) : slab.take(size);
}

/**
 * Like {@link allocate}, for a request. It uses a slab even for small sizes, because decoding creates views, and the
 * first view of an on-heap array moves it off the heap, which costs 0.7 us. These slabs are small, because a request
 * can stay pending for as long as its client likes, and keeps its slab alive (ADR 0053).
 */
export function allocateForRequest(size: number): Uint8Array {
  return requestSlab.take(size);
}

/**
 * Like {@link allocateForRequest}, for a Raft log entry. Entries have their own slabs: thousands stay in memory, and if
 * they were interleaved with read requests, each would keep a whole slab alive.
 */
export function allocateForEntry(size: number): Uint8Array {
  return entrySlab.take(size);
}
