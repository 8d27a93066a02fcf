/**
 * RangeStream (etcd server/etcdserver/v3_server.go `rangeStream`): a range in chunks, each a RangeResponse of keys
 * only, the last with header, more and count. The first chunk has ten keys; the number doubles or halves when a chunk
 * is under half or over twice the target size. All chunks are read at the revision of the first. Chunks are built in
 * slices.
 */
import { keyAfter, latin1 } from "../../base/bytes.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { type RangeRequest, SortTarget } from "../../proto/generated/rpc.ts";
import { putUint32, sizeOfDelimited } from "../../proto/writer.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import { KeyValueReader } from "../mvcc/key-value.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { ChunkBytes } from "./chunk-bytes.ts";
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

/** A KeyValue that is held, beside its bytes: their array, and the view of its value. */
export const HELD_KV_BYTES = 320;
const FIRST_CHUNK_KEYS = 10;
const SLICE: RangeSlice = { keys: 100, bytes: 256 * 1024, entries: 500 };

export class RangeStream {
  /** May be replaced between two steps by a store of the same history, after a snapshot: the rest is read there. */
  store: Store;
  /**
   * A chunk ends early once it holds more. DIVERGES: etcd's has all keys if the limit is negative, and thousands of
   * large values if they follow small ones (ADR 0063).
   */
  heldBytesMax: number;
  readonly #request: RangeRequest;
  readonly #slice: RangeSlice;
  readonly #targetBytes: number;
  readonly #end: string;
  readonly #atRevision: number;
  readonly #headerRevision: number;
  readonly #keysMax: number;
  /** The next key to look at; undefined when the range is read. */
  #next: string | undefined;
  #chunkKeys: number;
  readonly #chunk: ChunkBytes;
  readonly #sorts: boolean;
  readonly #unsorted: { readonly hit: RangeHit; readonly kv: Uint8Array }[];
  #unsortedBytes: number;
  /** While the keys behind the last chunk are counted. Its revision is held in that store meanwhile. */
  #rest: { readonly store: Store; readonly cursor: CountCursor } | undefined;
  #sent: number;
  #isDone: boolean;

  /**
   * For a request that passed `checkRangeStreamRequest`. `targetBytes`: the size chunks are brought to
   * (max-request-bytes). Throws FutureRev or Compacted.
   */
  constructor(store: Store, request: RangeRequest, targetBytes: number, slice: RangeSlice = SLICE) {
    // One range for each chunk; this is the first.
    store.counts.ranges++;
    this.store = store;
    this.heldBytesMax = Number.POSITIVE_INFINITY;
    this.#request = request;
    this.#slice = slice;
    this.#targetBytes = targetBytes;
    this.#end = latin1(request.rangeEnd.length === 0 ? keyAfter(request.key) : request.rangeEnd);
    this.#atRevision = store.resolveRevision(request.revision);
    this.#headerRevision = store.revision;
    this.#next = latin1(request.key);
    // A negative limit is none, and no first chunk of ten either.
    this.#keysMax = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    this.#chunkKeys = request.limit < 0 ? Number.POSITIVE_INFINITY : Math.min(FIRST_CHUNK_KEYS, this.#keysMax);
    this.#chunk = new ChunkBytes(store.chunkMemory);
    this.#sorts = isSorted(request);
    this.#unsorted = [];
    this.#unsortedBytes = 0;
    this.#rest = undefined;
    this.#sent = 0;
    this.#isDone = false;
  }

  /** The last chunk was returned. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** The memory of the chunk that is being gathered, about. */
  get heldBytes(): number {
    return this.#chunk.heldBytes + this.#unsortedBytes;
  }

  /**
   * One slice of work: the bytes of a RangeStreamResponse when a chunk is complete, undefined when it takes another
   * slice. Call until {@link isDone}. A long chunk is written into memory of the `lender`. Throws Compacted when a
   * compaction passed the revision meanwhile.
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

  /** Lets compactions go on. Must be called unless the stream is done; repeated calls do nothing. */
  close(): void {
    this.#rest?.store.release(this.#atRevision);
    this.#rest = undefined;
  }

  /** Keys of the chunk so far. */
  get #gathered(): number {
    return this.#chunk.count + this.#unsorted.length;
  }

  /** True when the chunk has all its keys, and the one behind them is known, if there is one. */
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

  /** A chunk that is sorted keeps what it is sorted by. */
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
   * A sort target without an order sorts ascending, as in a plain range; here each chunk by itself.
   * DIVERGES: etcd then goes on behind the last key of the sorted chunk, and so leaves out or repeats keys. Here chunks
   * follow the keys.
   */
  #sortChunk(): void {
    const compare = comparisonOf(this.#request);
    for (const { kv } of this.#unsorted.splice(0).sort((a, b) => compare(a.hit, b.hit))) this.#chunk.add(kv);
    this.#unsortedBytes = 0;
  }

  /**
   * The size that sets the next one's is that of the chunk as a plain range would answer it: with header, more and the
   * count it saw.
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

  /** `rest`: keys of the range that were not sent. */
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

/** Makes a RangeStreamResponse of the RangeResponse that begins at `at`. */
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
