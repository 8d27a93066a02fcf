/**
 * A range that is too large for one turn. It is prepared in slices, one per turn: collect the keys from the index,
 * count, sort, and compute sizes. Its RangeResponse is then encoded in chunks from a pinned reader. It needs memory
 * only for per-key metadata (`large-range-hits.ts`) and one chunk.
 *
 * The revision is held (protected from compaction, see `Store.hold`) from construction until the keys, count and leases
 * are known. The reader for the values must be pinned after construction.
 */
import { assert } from "../../../base/assert.ts";
import { keyAfter, latin1 } from "../../../base/bytes.ts";
import { SlicedSort } from "../../../base/collections/sliced-sort.ts";
import { type RangeRequest, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { sizeOfDelimited } from "../../../base/proto/writer.ts";
import { type KeyReader, WAIT_MS_MAX } from "../mvcc/backend.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { LargeRangeHits } from "./large-range-hits.ts";
import type { HeaderField, LargeResponse } from "./large-response.ts";
import { fetchLimit, listsLeasedKeys, putRangeTail, type RangeSlice, rangeTailSize } from "./range.ts";
import { isSorted, signOf } from "./range-order.ts";
import { refuseResponse } from "./response-limit.ts";
import { ValueSort } from "./value-sort.ts";

/** The work limits for one slice of preparation. */
const SLICE: RangeSlice = { keys: 100, bytes: 256 * 1024, entries: 500 };
const MOVES_PER_STEP = 20_000;

/** Default size of a response chunk: about a millisecond of copying and lookups. */
export const RESPONSE_CHUNK_BYTES: number = 256 * 1024;

/** Maximum number of KeyValues per chunk. For small KeyValues, the cost per item outweighs the cost per byte. */
const CHUNK_KVS_MAX = 2000;

/** Memory used by a `LargeRange` that has not found any keys yet. */
const RANGE_BYTES = 2048;

type Phase = "keys" | "count" | "values" | "order" | "sizes" | "ready";

function fresh(bytes: number): Uint8Array {
  return new Uint8Array(bytes);
}

export class LargeRange implements LargeResponse {
  /** Revision of the store, for the header. */
  readonly revision: number;
  /** The revision that is read. */
  readonly atRevision: number;
  readonly #store: Store;
  readonly #request: RangeRequest;
  readonly #slice: RangeSlice;
  readonly #end: string;
  readonly #limit: number;
  readonly #hits: LargeRangeHits;
  #phase: Phase;
  #next: string | undefined;
  #counting: CountCursor | undefined;
  #count = 0;
  #sort: SlicedSort | undefined;
  #valueSort: ValueSort | undefined;
  #order: Uint32Array | undefined;
  #position = 0;
  /** Number of KeyValues in the response. */
  #kvs = 0;
  #more = false;
  #kvBytes = 0;
  #isHeld = true;

  /** Do not call directly: use `planRange`. */
  constructor(store: Store, request: RangeRequest, atRevision: number, slice: RangeSlice = SLICE) {
    this.revision = store.revision;
    this.atRevision = atRevision;
    this.#store = store;
    this.#request = request;
    this.#slice = slice;
    // Represent a single key as the range that contains only that key.
    this.#end = latin1(request.rangeEnd.length > 0 ? request.rangeEnd : keyAfter(request.key));
    this.#limit = fetchLimit(request);
    this.#hits = new LargeRangeHits(store, request);
    this.#phase = request.countOnly ? "count" : "keys";
    this.#next = latin1(request.key);
    this.#counting = request.countOnly ? new CountCursor(this.#next, this.#end, atRevision) : undefined;
    store.hold(atRevision);
  }

  get isFromIndex(): boolean {
    return this.#request.countOnly || this.#hits.isFromIndex;
  }

  get heldBytes(): number {
    const sortBytes = this.#valueSort?.heldBytes ?? this.#sort?.heldBytes ?? this.#order?.byteLength ?? 0;
    return RANGE_BYTES + this.#hits.heldBytes + sortBytes;
  }

  /** Runs one slice of preparation, always with the same reader. Returns true when the response can be written. */
  prepare(reader: KeyReader): boolean {
    switch (this.#phase) {
      case "keys":
        this.#collect();
        return false;
      case "count":
        this.#countRest();
        return false;
      case "values":
        this.#sortByValue(reader);
        return false;
      case "order":
        if (this.#kvs === 1) this.#findFirst();
        else this.#sortStep();
        return false;
      case "sizes":
        return this.#measure(reader);
      case "ready":
        return true;
    }
  }

  #collect(): void {
    const hits = this.#hits;
    const left = this.#limit === 0 ? 0 : this.#limit - hits.found;
    assert(this.#next !== undefined, "keys are left to collect");
    hits.hasLeases = listsLeasedKeys(this.#store, this.#request);
    this.#next = this.#store.index.collect(this.#next, this.#end, this.atRevision, left, hits, this.#slice.entries);
    if (this.#next === undefined) {
      this.#indexDone();
    } else if (this.#limit > 0 && hits.found === this.#limit) {
      this.#counting = new CountCursor(this.#next, this.#end, this.atRevision);
      this.#phase = "count";
    }
  }

  #countRest(): void {
    const counting = this.#counting!;
    if (!this.#store.index.countSome(counting, this.#slice.entries)) return;
    this.#count = counting.count;
    this.#indexDone();
  }

  #indexDone(): void {
    // Keep holding the revision while leases remain to be read from the backend. The reader of a keys-only range may
    // not be pinned, so a compaction could delete those KeyValues.
    if (!this.#hits.hasUnreadLeases) this.#releaseRevision();
    this.#count += this.#hits.found;
    const { limit, sortTarget } = this.#request;
    const n = this.#hits.length;
    this.#more = limit > 0 && n > limit;
    this.#kvs = this.#more ? limit : n;
    if (!isSorted(this.#request) || n < 2) this.#phase = "sizes";
    else this.#phase = sortTarget === SortTarget.VALUE ? "values" : "order";
  }

  #sortByValue(reader: KeyReader): void {
    const hits = this.#hits;
    this.#valueSort ??= new ValueSort(
      { count: hits.length, wanted: this.#kvs, sign: signOf(this.#request), valueAt: (i) => hits.valueAt(reader, i) },
      this.#slice,
    );
    const { backend } = this.#store;
    const { waitedMs } = backend;
    for (let share = 0; share < 1 && backend.waitedMs - waitedMs <= WAIT_MS_MAX;) {
      const step = this.#valueSort.steps.next();
      if (step.done) {
        this.#order = step.value;
        this.#valueSort = undefined;
        this.#phase = "sizes";
        return;
      }
      share += step.value;
    }
  }

  /** Finds the first key in the requested order without sorting. Every waiter on a lock sends such a request. */
  #findFirst(): void {
    const compare = this.#hits.comparison();
    const order = (this.#order ??= Uint32Array.of(0));
    const end = Math.min(this.#hits.length, this.#position + MOVES_PER_STEP);
    for (let i = this.#position; i < end; i++) if (compare(i, order[0]!) < 0) order[0] = i;
    this.#position = end;
    if (end < this.#hits.length) return;
    this.#position = 0;
    this.#phase = "sizes";
  }

  #sortStep(): void {
    this.#sort ??= new SlicedSort(this.#hits.length, this.#hits.comparison());
    if (!this.#sort.step(MOVES_PER_STEP)) return;
    this.#order = this.#sort.order;
    this.#sort = undefined;
    this.#phase = "sizes";
  }

  #measure(reader: KeyReader): boolean {
    const { backend } = this.#store;
    const { waitedMs } = backend;
    let lookups = 0;
    for (let steps = 0; steps < this.#slice.entries && lookups < this.#slice.keys; steps++) {
      if (backend.waitedMs - waitedMs > WAIT_MS_MAX) return false;
      if (this.#position === this.#kvs) {
        this.#position = 0;
        this.#phase = "ready";
        this.#releaseRevision();
        return true;
      }
      const i = this.#at(this.#position++);
      let size = this.#hits.sizeOf(i);
      if (size < 0) {
        size = this.#hits.measure(reader, i);
        lookups++;
      }
      this.#kvBytes += 1 + sizeOfDelimited(size);
    }
    return false;
  }

  /** Maps the response's n-th KeyValue to its position among the keys found, which are in key order. */
  #at(n: number): number {
    return this.#order === undefined ? n : this.#order[n]!;
  }

  /**
   * The size of the whole RangeResponse, available after preparation. The header must not change until the first chunk
   * is written. Throws the error of {@link refuseResponse} if the message is too large.
   */
  messageBytes(header: HeaderField): number {
    const bytes = header.size(this.revision) + this.bodyBytes;
    const refusal = refuseResponse(bytes);
    if (refusal !== undefined) throw refusal;
    return bytes;
  }

  /** The size of the RangeResponse without its header. */
  get bodyBytes(): number {
    assert(this.#phase === "ready", "the range is prepared");
    return this.#kvBytes + rangeTailSize(this.#more, this.#count);
  }

  /** True once the last chunk has been returned. */
  get isWritten(): boolean {
    return this.#position > this.#kvs;
  }

  /**
   * Returns the next chunk of the RangeResponse, in memory from `allocate`, or undefined after the last. A chunk has
   * about `bytesMax` bytes, or less if the KeyValues are small, and has at least one KeyValue.
   */
  nextChunk(
    reader: KeyReader,
    header: HeaderField,
    bytesMax: number = RESPONSE_CHUNK_BYTES,
    allocate: (bytes: number) => Uint8Array = fresh,
  ): Uint8Array | undefined {
    assert(this.#phase === "ready", "the range is prepared");
    if (this.isWritten) return undefined;
    const first = this.#position;
    const headBytes = first === 0 ? header.size(this.revision) : 0;
    let bytes = headBytes;
    let last = first;
    const end = Math.min(this.#kvs, first + CHUNK_KVS_MAX);
    while (last < end && (bytes === headBytes || bytes < bytesMax)) {
      bytes += 1 + sizeOfDelimited(this.#hits.sizeOf(this.#at(last++)));
    }
    const isLast = last === this.#kvs;
    const kvEnd = bytes;
    if (isLast) bytes += rangeTailSize(this.#more, this.#count);
    const chunk = allocate(bytes);
    if (first === 0) header.put(chunk, headBytes, this.revision);
    let at = headBytes;
    for (let n = first; n < last; n++) {
      const i = this.#at(n);
      at += 1 + sizeOfDelimited(this.#hits.sizeOf(i));
      this.#hits.put(reader, i, chunk, at);
    }
    assert(at === kvEnd, "the piece has the size that was computed");
    if (isLast) putRangeTail(chunk, bytes, this.#more, this.#count);
    // A position past the end marks the response as fully written.
    this.#position = isLast ? this.#kvs + 1 : last;
    return chunk;
  }

  /** Releases the held revision and the memory. `nextChunk` must not be called afterwards. */
  close(): void {
    this.#releaseRevision();
    this.#hits.close();
    this.#valueSort = undefined;
  }

  #releaseRevision(): void {
    if (!this.#isHeld) return;
    this.#isHeld = false;
    this.#store.release(this.atRevision);
  }
}
