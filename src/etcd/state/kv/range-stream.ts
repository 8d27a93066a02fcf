/**
 * RangeStream (etcd server/etcdserver/v3_server.go `rangeStream`) returns a range in chunks. Each chunk is a
 * RangeResponse with only `kvs`, and the last also has the header, `more` and `count`. The first chunk has ten keys.
 * The number doubles after a chunk under half the target size, and halves after one over twice that size. All chunks
 * are read at the revision of the first, and each is built in slices.
 */
import { keyAfter, latin1 } from "../../../base/bytes.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { type RangeRequest, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { putUint32, sizeOfDelimited } from "../../../base/proto/writer.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import { KeyValueReader } from "../mvcc/key-value.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import {
  type Lender,
  listsLeasedKeys,
  putRangeTail,
  type RangeSlice,
  rangeTailSize,
  responseMemory,
  wireKv,
} from "./range.ts";
import { type RangeHit, RangeHits } from "./range-hits.ts";
import { comparisonOf, isSorted } from "./range-order.ts";
import { type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";

/** Heap overhead of one buffered KeyValue in addition to its bytes: the typed array, and the view of its value. */
export const HELD_KV_BYTES = 320;
const FIRST_CHUNK_KEYS = 10;
const SLICE: RangeSlice = { keys: 100, bytes: 256 * 1024, entries: 500 };
/** Protobuf tag of `kvs`, field 2 of a RangeResponse. */
const KVS_TAG = 0x12;
const BLOCK_BYTES = 65_536;
const TAG_AND_LENGTH_BYTES_MAX = 6;

export class RangeStream {
  /**
   * The store to read from. After a snapshot, the caller may replace it between two steps with a store that has the
   * same history.
   */
  store: Store;
  /**
   * A chunk ends early once it uses more memory than this.
   * DIVERGES: etcd's chunk has all keys if the request's limit is negative, and thousands of large values if they
   * follow small ones (ADR 0063).
   */
  heldBytesMax: number = Number.POSITIVE_INFINITY;
  readonly #request: RangeRequest;
  readonly #slice: RangeSlice;
  readonly #targetBytes: number;
  readonly #end: string;
  readonly #atRevision: number;
  readonly #headerRevision: number;
  readonly #keysMax: number;
  /** The next key to read, or undefined at the end of the range. */
  #next: string | undefined;
  #chunkKeys: number;
  readonly #chunk: ChunkBytes;
  readonly #sorts: boolean;
  readonly #unsorted: { readonly hit: RangeHit; readonly kv: Uint8Array }[] = [];
  #unsortedBytes = 0;
  /**
   * Set while the keys after the last chunk are being counted. The stream's revision is protected from compaction in
   * `store` during the count.
   */
  #rest: { readonly store: Store; readonly cursor: CountCursor } | undefined;
  #sent = 0;
  #isDone = false;

  /**
   * The request must have passed `checkRangeStreamRequest`. `targetBytes` is the target chunk size (max-request-bytes).
   * Throws FutureRev or Compacted.
   */
  constructor(store: Store, request: RangeRequest, targetBytes: number, slice: RangeSlice = SLICE) {
    // Each chunk counts as one range in the metrics. This counts the first.
    store.counts.ranges++;
    this.store = store;
    this.#request = request;
    this.#slice = slice;
    this.#targetBytes = targetBytes;
    this.#end = latin1(request.rangeEnd.length === 0 ? keyAfter(request.key) : request.rangeEnd);
    this.#atRevision = store.resolveRevision(request.revision);
    this.#headerRevision = store.revision;
    this.#next = latin1(request.key);
    // A negative limit means no limit, and also lifts the ten-key limit of the first chunk.
    this.#keysMax = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    this.#chunkKeys = request.limit < 0 ? Number.POSITIVE_INFINITY : Math.min(FIRST_CHUNK_KEYS, this.#keysMax);
    this.#chunk = new ChunkBytes(store.chunkMemory);
    this.#sorts = isSorted(request);
  }

  /** True once the last chunk has been returned. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** Approximate memory used by the chunk being built. */
  get heldBytes(): number {
    return this.#chunk.heldBytes + this.#unsortedBytes;
  }

  /**
   * Runs one slice. Returns an encoded RangeStreamResponse if a chunk is complete, and undefined otherwise. Call until
   * {@link isDone}. A large chunk is written into a pooled buffer from `lender`. Throws Compacted if the stream's
   * revision has been compacted in the meantime.
   */
  step(header: ResponseHeaderEncoder, lender?: Lender): Uint8Array | undefined {
    if (this.#rest === undefined) {
      if (this.#atRevision < this.store.compactRevision) throw etcdError("Compacted");
      if (!this.#request.countOnly && !this.#gather()) return undefined;
      this.#sent += this.#gathered;
      if (this.#sorts) this.#sortChunk();
      if (this.#next !== undefined && this.#sent < this.#keysMax && !this.#request.countOnly)
        return this.#innerChunk(header, lender);
      if (this.#next === undefined) return this.#lastChunk(header, lender, 0);
      this.#rest = { store: this.store, cursor: new CountCursor(this.#next, this.#end, this.#atRevision) };
      this.store.hold(this.#atRevision);
    }
    const { store, cursor } = this.#rest;
    if (!store.index.countSome(cursor, this.#slice.entries)) return undefined;
    this.close();
    return this.#lastChunk(header, lender, cursor.count);
  }

  /** Allows compactions to proceed. Must be called unless the stream is done; repeated calls do nothing. */
  close(): void {
    this.#rest?.store.release(this.#atRevision);
    this.#rest = undefined;
  }

  /** Number of keys in the current chunk. */
  get #gathered(): number {
    return this.#chunk.count + this.#unsorted.length;
  }

  /** Adds keys to the chunk. Returns true when the chunk is complete and the key after it, if any, is known. */
  #gather(): boolean {
    const store = this.store;
    if (this.#next === undefined) return true;
    const found = new RangeHits();
    const keysMax = Math.min(this.#chunkKeys - this.#gathered + 1, this.#slice.keys);
    this.#next = store.index.collect(this.#next, this.#end, this.#atRevision, keysMax, found, this.#slice.entries);
    const { waitedMs } = store.backend;
    const hasLeases = listsLeasedKeys(store, this.#request);
    let bytes = 0;
    for (const hit of found.hits) {
      const isFull = this.#gathered === this.#chunkKeys || (this.#gathered > 0 && this.heldBytes > this.heldBytesMax);
      if (isFull || bytes > this.#slice.bytes || store.backend.waitedMs - waitedMs > WAIT_MS_MAX) {
        this.#next = hit.key;
        return isFull;
      }
      const kv = wireKv(store, this.#request, hit, hasLeases);
      bytes += kv.length;
      if (this.#sorts) this.#keepUnsorted(hit, kv.slice());
      else this.#chunk.add(kv);
    }
    return this.#next === undefined;
  }

  /** Buffers a KeyValue of a chunk that must be sorted, together with the fields to sort by. */
  #keepUnsorted(hit: RangeHit, kv: Uint8Array): void {
    if (this.#request.sortTarget === SortTarget.VALUE) {
      const stored = new KeyValueReader();
      stored.parse(this.store.storedAt(this.store.backend, hit.main, hit.sub).slice());
      hit.value = stored.value;
    }
    this.#unsorted.push({ hit, kv });
    this.#unsortedBytes += HELD_KV_BYTES + kv.length + (hit.value?.length ?? 0);
  }

  /**
   * Sorts the current chunk on its own. As in a plain range, a sort target without a sort order sorts ascending.
   * DIVERGES: etcd then resumes after the last key of the sorted chunk, and so omits or repeats keys. Here chunks
   * always advance in key order.
   */
  #sortChunk(): void {
    const compare = comparisonOf(this.#request);
    for (const { kv } of this.#unsorted.splice(0).sort((a, b) => compare(a.hit, b.hit))) this.#chunk.add(kv);
    this.#unsortedBytes = 0;
  }

  /**
   * Encodes a chunk other than the last. The next chunk's key count is based on the size that this one would have as a
   * plain RangeResponse, with header, `more` and `count`.
   */
  #innerChunk(header: ResponseHeaderEncoder, lender: Lender | undefined): Uint8Array {
    const { count, bytes } = this.#chunk;
    const size = revisionHeaderSize(this.store.revision) + bytes + rangeTailSize(true, count + 1);
    this.#chunkKeys = adjustedChunkKeys(count, size, this.#targetBytes);
    this.#chunkKeys = Math.min(this.#chunkKeys, this.#keysMax - this.#sent);
    this.store.counts.ranges++;
    const response = responseMemory(1 + sizeOfDelimited(bytes), header, lender);
    return framed(response, this.#chunk.moveTo(response, response.length));
  }

  /** Encodes the last chunk. `rest` is the number of keys in the range that were not sent. */
  #lastChunk(header: ResponseHeaderEncoder, lender: Lender | undefined, rest: number): Uint8Array {
    this.#isDone = true;
    const count = this.#sent + rest;
    const more = rest > 0 && !this.#request.countOnly;
    const inner = header.size(this.#headerRevision) + this.#chunk.bytes + rangeTailSize(more, count);
    const response = responseMemory(1 + sizeOfDelimited(inner), header, lender);
    const kvsAt = this.#chunk.moveTo(response, putRangeTail(response, response.length, more, count));
    return framed(response, header.put(response, kvsAt, this.#headerRevision));
  }
}

/** Wraps the RangeResponse that starts at offset `at` in a RangeStreamResponse. */
function framed(response: Uint8Array, at: number): Uint8Array {
  response[putUint32(response, at, response.length - at) - 1] = 0x0a;
  return response;
}

/** The number of keys of the next chunk, at least 1 (etcd `adjustChunkLimit`). */
export function adjustedChunkKeys(keys: number, chunkBytes: number, targetBytes: number): number {
  if (chunkBytes < Math.floor(targetBytes / 2)) return keys * 2;
  if (chunkBytes > targetBytes * 2) return Math.max(1, Math.floor(keys / 2));
  return keys;
}

/**
 * Accumulates the KeyValues of one RangeStream chunk in wire format: (12 length KeyValue)*. They are stored in pooled
 * buffers, so that streaming a gigabyte creates no garbage.
 */
export class ChunkBytes {
  /** Number of KeyValues added. */
  count = 0;
  /** Total size of the KeyValues, including their tags and lengths. */
  bytes = 0;
  readonly #memory: SpareMemory;
  readonly #blocks: Uint8Array[] = [];
  readonly #head: Uint8Array = new Uint8Array(TAG_AND_LENGTH_BYTES_MAX);

  constructor(memory: SpareMemory) {
    this.#memory = memory;
  }

  get heldBytes(): number {
    return this.#blocks.length * BLOCK_BYTES;
  }

  /** Copies an encoded KeyValue. */
  add(kv: Uint8Array): void {
    const head = this.#head;
    let at = putUint32(head, head.length, kv.length);
    head[--at] = KVS_TAG;
    for (; at < head.length; at++) this.#lastBlock()[this.bytes++ % BLOCK_BYTES] = head[at]!;
    for (let done = 0; done < kv.length;) {
      const offset = this.bytes % BLOCK_BYTES;
      const length = Math.min(kv.length - done, BLOCK_BYTES - offset);
      this.#lastBlock().set(length === kv.length ? kv : kv.subarray(done, done + length), offset);
      done += length;
      this.bytes += length;
    }
    this.count++;
  }

  /** Returns the buffer that the next byte goes into, taking a new one from the pool if needed. */
  #lastBlock(): Uint8Array {
    const blocks = this.#blocks;
    if (this.bytes === blocks.length * BLOCK_BYTES) blocks.push(this.#memory.take(BLOCK_BYTES));
    return blocks[blocks.length - 1]!;
  }

  /** Writes all KeyValues so that they end at offset `end`, and empties this object. Returns their start offset. */
  moveTo(into: Uint8Array, end: number): number {
    const start = end - this.bytes;
    let at = start;
    for (const block of this.#blocks.splice(0)) {
      into.set(block.subarray(0, Math.min(BLOCK_BYTES, end - at)), at);
      at += BLOCK_BYTES;
      this.#memory.giveBack(block);
    }
    this.count = 0;
    this.bytes = 0;
    return start;
  }
}
