/**
 * The "hits" of a large range: the keys that it found in the index, with the metadata needed to sort and encode them.
 * Stored in columns (one list of numbers per field, `column.ts`), at 16 to 40 bytes per key.
 */
import { assert } from "../../../base/assert.ts";
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { type RangeRequest, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { setWord, signedWord, wordHigh, wordLow } from "../../../base/proto/word.ts";
import { putBytes, putUint32 } from "../../../base/proto/writer.ts";
import type { KeyReader } from "../mvcc/backend.ts";
import { BLOCK_KEYS_MAX, type KeyBlock } from "../mvcc/key-block.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { KeyValueReader, keyValueSize, putIndexedKey, putLease, putRevisions } from "../mvcc/key-value.ts";
import type { Store } from "../mvcc/store.ts";
import { Column } from "./column.ts";
import { isCurrent, withoutValue } from "./range.ts";
import { passesFilters, signOf } from "./range-order.ts";

/** Protobuf tag of `kvs`, field 2 of a RangeResponse. */
const KVS_TAG = 0x12;

/** Size of one object reference in an array. */
const REFERENCE_BYTES = 8;

/** A hit is addressed by its position `i` in key order. */
export class LargeRangeHits implements HitSink {
  /** Number of keys in the range, including those that the request filters out. */
  found = 0;
  /** True for a keys-only response that is built from the index. It reads no stored values once the sizes are known. */
  readonly isFromIndex: boolean;
  /** Whether any key in the range has a lease (`listsLeasedKeys`). Set it before adding keys, in the same turn. */
  hasLeases: boolean = false;
  /**
   * True if some key's lease is not known to the lessor, and must be read from its stored KeyValue by {@link measure}.
   */
  hasUnreadLeases: boolean = false;
  readonly #store: Store;
  readonly #request: RangeRequest;
  readonly #needsDetails: boolean;
  readonly #mains: Column;
  readonly #subs: Column;
  /** The encoded size of each KeyValue, or -1 until measured. */
  readonly #sizes: Column;
  readonly #createds: Column;
  readonly #versions: Column;
  /** The blocks of the key index (`key-block.ts`) that hold the keys. */
  readonly #blocks: KeyBlock[] = [];
  /** Each key's location: its block's index in `#blocks` times {@link BLOCK_KEYS_MAX}, plus its slot in the block. */
  readonly #places: Column;
  readonly #leases: ListedLeases;
  readonly #kv: KeyValueReader = new KeyValueReader();
  readonly #columns: readonly Column[];

  constructor(store: Store, request: RangeRequest) {
    this.#store = store;
    this.#request = request;
    this.isFromIndex = request.keysOnly && request.sortTarget !== SortTarget.VALUE;
    this.#needsDetails =
      this.isFromIndex || request.sortTarget === SortTarget.CREATE || request.sortTarget === SortTarget.VERSION;
    this.#mains = new Column(64, store.rangeMemory);
    this.#subs = new Column(32, store.rangeMemory);
    this.#sizes = new Column(32, store.rangeMemory);
    this.#createds = new Column(64, store.rangeMemory);
    this.#versions = new Column(64, store.rangeMemory);
    this.#places = new Column(64, store.rangeMemory);
    this.#leases = new ListedLeases(store.rangeMemory);
    const own = [this.#mains, this.#subs, this.#sizes, this.#createds, this.#versions, this.#places];
    this.#columns = [...own, ...this.#leases.columns];
  }

  /** Returns the memory to the pool. No other method may be called afterwards. */
  close(): void {
    for (const column of this.#columns) column.clear();
    this.#blocks.length = 0;
  }

  /** Approximate memory in use. The key bytes are not counted, because they stay in the index. */
  get heldBytes(): number {
    const listed = this.#blocks.length * REFERENCE_BYTES;
    return this.#columns.reduce((bytes, column) => bytes + column.heldBytes, listed);
  }

  get length(): number {
    return this.#mains.length;
  }

  add(entry: KeyEntry, found: FoundRevision): void {
    this.found++;
    if (!passesFilters(this.#request, found.main, found.created)) return;
    this.#mains.push(found.main);
    if (!this.isFromIndex) this.#subs.push(found.sub);
    if (this.#needsDetails) {
      this.#createds.push(found.created);
      this.#versions.push(found.version);
    }
    if (this.isFromIndex) {
      const { block, slot } = entry;
      if (this.#blocks.at(-1) !== block) this.#blocks.push(block);
      this.#places.push((this.#blocks.length - 1) * BLOCK_KEYS_MAX + slot);
      this.#sizes.push(this.#noteLease(entry, found));
    } else {
      this.#sizes.push(this.#request.keysOnly ? -1 : entry.storedBytesOf(found));
    }
  }

  /**
   * Records the lease of the key being added. Returns the size of its KeyValue, or -1 if the lease must be read later.
   * In that case the key's sub revision, which that read needs, is stored in place of the lease.
   */
  #noteLease(entry: KeyEntry, found: FoundRevision): number {
    const store = this.#store;
    if (!isCurrent(store, found.main, entry.storedBytesOf(found))) {
      this.hasUnreadLeases = true;
      this.#leases.add(this.length - 1, BigInt(found.sub));
      return -1;
    }
    const lease = this.hasLeases ? store.leases.leaseOf(entry.key) : 0n;
    if (lease !== 0n) this.#leases.add(this.length - 1, lease);
    return keyValueSize(entry.block.keyLength(entry.slot), found.created, found.main, found.version, 0, lease);
  }

  /**
   * Reads a key's lease from the backend, replacing the sub revision that was stored in its place. Returns the
   * KeyValue's size.
   */
  #readLease(reader: KeyReader, i: number): number {
    const kv = this.#kv;
    kv.parse(this.#store.storedAt(reader, this.#mains.get(i), Number(this.#leases.get(i))));
    this.#leases.set(i, kv.lease);
    return keyValueSize(kv.keyEnd - kv.keyStart, kv.createRevision, kv.modRevision, kv.version, 0, kv.lease);
  }

  /** Returns the i-th key's value as a view, valid only in this turn. */
  valueAt(reader: KeyReader, i: number): Uint8Array {
    this.#kv.parse(this.#storedAt(reader, i));
    return this.#kv.value;
  }

  #storedAt(reader: KeyReader, i: number): Uint8Array {
    return this.#store.storedAt(reader, this.#mains.get(i), this.#subs.get(i));
  }

  /** Returns a comparator over positions for the request's sort order. Does not support sorting by value. */
  comparison(): (a: number, b: number) => number {
    const sign = signOf(this.#request);
    switch (this.#request.sortTarget) {
      case SortTarget.VERSION:
        return (a, b) => sign * (this.#versions.get(a) - this.#versions.get(b));
      case SortTarget.CREATE:
        return (a, b) => sign * (this.#createds.get(a) - this.#createds.get(b));
      case SortTarget.MOD:
        return (a, b) => sign * (this.#mains.get(a) - this.#mains.get(b));
      default:
        return (a, b) => sign * (a - b);
    }
  }

  /** The encoded size of the i-th KeyValue, or -1 if the index does not know it and `measure` has not been called. */
  sizeOf(i: number): number {
    return this.#sizes.get(i);
  }

  measure(reader: KeyReader, i: number): number {
    const size = this.isFromIndex ? this.#readLease(reader, i) : this.#read(reader, i).length;
    this.#sizes.set(i, size);
    return size;
  }

  /** Reads the i-th KeyValue as it will be sent. Not used for responses that are built from the index. */
  #read(reader: KeyReader, i: number): Uint8Array {
    const stored = this.#storedAt(reader, i);
    return this.#request.keysOnly ? withoutValue(stored) : stored;
  }

  /** Writes the i-th KeyValue with its tag and length, so that it ends at offset `end`. */
  put(reader: KeyReader, i: number, into: Uint8Array, end: number): void {
    const size = this.#sizes.get(i);
    let at: number;
    if (this.isFromIndex) {
      const place = this.#places.get(i);
      const block = Math.floor(place / BLOCK_KEYS_MAX);
      at = putLease(into, end, this.#leases.get(i));
      at = putRevisions(into, at, this.#createds.get(i), this.#mains.get(i), this.#versions.get(i));
      at = putIndexedKey(into, at, this.#blocks[block]!, place - block * BLOCK_KEYS_MAX);
      assert(end - at === size, "a key has the size that was computed");
      at = putUint32(into, at, size);
    } else {
      const kv = this.#read(reader, i);
      assert(kv.length === size, "a revision never changes its size");
      at = putBytes(into, end, kv);
    }
    into[at - 1] = KVS_TAG;
  }
}

/**
 * The leases of the keys in a large keys-only range, by each key's position in the range. A key without a lease takes
 * no memory here.
 */
class ListedLeases {
  /** Exposed so that `LargeRangeHits` can measure and free the columns. */
  readonly columns: readonly Column[];
  readonly #positions: Column;
  readonly #lows: Column;
  readonly #highs: Column;
  /**
   * The index in the columns after that of the last lookup. It is tried first, because most responses are written in
   * key order.
   */
  #nextRow = 0;

  constructor(memory: SpareMemory) {
    this.#positions = new Column(32, memory);
    this.#lows = new Column(32, memory);
    this.#highs = new Column(32, memory);
    this.columns = [this.#positions, this.#lows, this.#highs];
  }

  /** Records the lease of the key at `position`. Positions must be added in ascending order. */
  add(position: number, lease: bigint): void {
    setWord(lease);
    this.#positions.push(position);
    this.#lows.push(wordLow());
    this.#highs.push(wordHigh());
  }

  /** Returns the lease at `position`, or 0n if none was added. */
  get(position: number): bigint {
    const row = this.#rowOf(position);
    return row < 0 ? 0n : signedWord(this.#lows.get(row), this.#highs.get(row));
  }

  /** Replaces the lease at a position that was already added. */
  set(position: number, lease: bigint): void {
    const row = this.#rowOf(position);
    setWord(lease);
    this.#lows.set(row, wordLow());
    this.#highs.set(row, wordHigh());
  }

  #rowOf(position: number): number {
    const positions = this.#positions;
    if (this.#nextRow < positions.length && positions.get(this.#nextRow) === position) return this.#nextRow++;
    let low = 0;
    let high = positions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = positions.get(middle);
      if (found === position) {
        this.#nextRow = middle + 1;
        return middle;
      }
      if (found < position) low = middle + 1;
      else high = middle;
    }
    return -1;
  }
}
