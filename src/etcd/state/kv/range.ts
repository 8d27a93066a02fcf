/**
 * Executes a range (etcd server/etcdserver/txn/range.go): resolves the revision, finds the keys in the index (the
 * "hits"), filters, sorts, applies the limit, and only then reads the stored values. `count` is the number of keys in
 * the range at the revision, regardless of filters and limit. `more` says whether the limit cut off any keys.
 */
import { EMPTY_BYTES, keyAfter, latin1 } from "../../../base/bytes.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type RangeRequest, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { putBytes, putInt64, sizeOfDelimited, sizeOfInt64 } from "../../../base/proto/writer.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { encodeKeyValue, KeyValueReader } from "../mvcc/key-value.ts";
import type { Store } from "../mvcc/store.ts";
import type { EncodedChunks } from "./encoded-chunks.ts";
import { RangeHit, RangeHits } from "./range-hits.ts";
import { comparisonOf, hasRevisionFilters, isSorted, needsWholeRange, passesFilters } from "./range-order.ts";
import { putRevisionHeader, type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";

/** Limits on the work that a range does in one turn. Tests lower them to run the large-range code on a few keys. */
export interface RangeSlice {
  /** Maximum number of keys found, or of values read. */
  readonly keys: number;
  /** Maximum number of bytes read. */
  readonly bytes: number;
  /** Maximum number of index entries examined, including deleted keys. */
  readonly entries: number;
}

/** The result of a range. It holds views of stored bytes, which are valid only in the turn that executed it. */
export class RangeResult {
  /** Revision of the store, for the header. */
  readonly revision: number;
  readonly count: number;
  readonly more: boolean;
  /** Encoded KeyValues. */
  readonly kvs: readonly Uint8Array[];
  /**
   * The response body already encoded, which a transaction that spans several turns provides instead of `count`, `more`
   * and `kvs`.
   */
  readonly encoded: EncodedChunks | undefined;

  constructor(revision: number, count: number, more: boolean, kvs: readonly Uint8Array[], encoded?: EncodedChunks) {
    this.revision = revision;
    this.count = count;
    this.more = more;
    this.kvs = kvs;
    this.encoded = encoded;
  }
}

const NO_KVS: readonly Uint8Array[] = [];

/**
 * Executes a validated request synchronously. Throws FutureRev or Compacted. Inside a write transaction, it sees the
 * writes so far.
 */
export function executeRange(store: Store, request: RangeRequest): RangeResult {
  store.counts.ranges++;
  const atRevision = store.resolveRevision(request.revision);
  const revision = store.readRevision;
  const key = latin1(request.key);
  if (request.rangeEnd.length === 0 && isPlainRead(request)) {
    const stored = store.get(key, atRevision);
    return stored === undefined
      ? new RangeResult(revision, 0, false, NO_KVS)
      : new RangeResult(revision, 1, false, [stored]);
  }
  const end = request.rangeEnd.length === 0 ? "" : latin1(request.rangeEnd);
  if (request.countOnly) return new RangeResult(revision, store.index.count(key, end, atRevision), false, NO_KVS);
  if (request.limit === 1 && needsWholeRange(request) && request.sortTarget !== SortTarget.VALUE) {
    const first = new FirstHit(request);
    store.index.collect(key, end, atRevision, 0, first);
    return finishRange(store, request, revision, first.found, first);
  }
  const found = new RangeHits();
  const rest = store.index.collect(key, end, atRevision, fetchLimit(request), found);
  const count = found.hits.length + (rest === undefined ? 0 : store.index.count(rest, end, atRevision));
  return finishRange(store, request, revision, count, selectHits(store, request, found.hits));
}

/**
 * Checks the revision of a range within a transaction. This is stricter than for a standalone range: a negative
 * revision also fails if it is below the last compaction (-1 if there was none).
 */
export function checkRangeOp(store: Store, request: RangeRequest): void {
  if (request.revision === 0) return;
  if (request.revision > store.revision) throw etcdError("FutureRev");
  if (request.revision < store.compactRevision) throw etcdError("Compacted");
}

function isPlainRead(request: RangeRequest): boolean {
  return !request.countOnly && !request.keysOnly && !hasRevisionFilters(request);
}

/** The number of keys to fetch, or 0 for all. Fetching one more than the limit shows whether there are more. */
export function fetchLimit(request: RangeRequest): number {
  return request.limit > 0 && !needsWholeRange(request) ? request.limit + 1 : 0;
}

/** The hits that go into the response, in response order. */
export interface SelectedHits {
  readonly hits: readonly RangeHit[];
  /** True if the limit cut off some keys. */
  readonly more: boolean;
}

/** Filters, sorts and limits the hits. Reads values only to sort by value. */
export function selectHits(store: Store, request: RangeRequest, found: RangeHit[]): SelectedHits {
  let hits = found;
  if (hasRevisionFilters(request)) hits = hits.filter((hit) => passesFilters(request, hit.main, hit.created));
  const more = request.limit > 0 && hits.length > request.limit;
  if (isSorted(request) && hits.length > 1) {
    if (request.sortTarget === SortTarget.VALUE) loadValues(store, hits);
    const compare = comparisonOf(request);
    // With a limit of 1, find the minimum without sorting. Every waiter on a lock, election or queue sends such a
    // request.
    if (request.limit === 1) hits = [hits.reduce((first, hit) => (compare(hit, first) < 0 ? hit : first))];
    else hits.sort(compare);
  }
  return { hits: more ? hits.slice(0, request.limit) : hits, more };
}

/** Reads the KeyValues of the selected hits, and builds the result. */
export function finishRange(
  store: Store,
  request: RangeRequest,
  revision: number,
  count: number,
  { hits, more }: SelectedHits,
): RangeResult {
  const hasLeases = listsLeasedKeys(store, request);
  const kvs = hits.map((hit) => wireKv(store, request, hit, hasLeases));
  return new RangeResult(revision, count, more, kvs);
}

function loadValues(store: Store, hits: readonly RangeHit[]): void {
  const reader = new KeyValueReader();
  for (const hit of hits) {
    hit.stored = store.storedAt(store.backend, hit.main, hit.sub);
    reader.parse(hit.stored);
    hit.value = reader.value;
  }
}

/**
 * Returns a hit's KeyValue as it is sent. With keys_only it is newly allocated. For `hasLeases`, see
 * {@link listsLeasedKeys}.
 * DIVERGES: etcd 3.7 omits the lease from a keys-only range. This code includes it as 3.6 does, which Vitess's locks
 * rely on.
 */
export function wireKv(store: Store, request: RangeRequest, hit: RangeHit, hasLeases: boolean): Uint8Array {
  if (request.keysOnly && request.sortTarget !== SortTarget.VALUE && isCurrent(store, hit.main, hit.storedBytes))
    return hit.encodeKeyOnly(hasLeases ? store.leases.leaseOf(hit.key) : 0n);
  const stored = hit.stored ?? store.storedAt(store.backend, hit.main, hit.sub);
  return request.keysOnly ? withoutValue(stored) : stored;
}

/**
 * Whether this is a key's newest committed revision, whose lease the lessor knows. For an older revision or a put in
 * the open transaction, the lease must be read from the stored bytes. `storedBytes` is -1 for an older revision
 * (`KeyEntry.storedBytesOf`).
 */
export function isCurrent(store: Store, main: number, storedBytes: number): boolean {
  return storedBytes >= 0 && main <= store.revision;
}

/**
 * Whether a keys-only range currently contains any key with a lease. Most do not, which saves a lease lookup per key.
 */
export function listsLeasedKeys(store: Store, { keysOnly, key, rangeEnd }: RangeRequest): boolean {
  return keysOnly && store.leases.hasKeysIn(latin1(key), latin1(rangeEnd.length === 0 ? keyAfter(key) : rangeEnd));
}

/** Re-encodes a stored KeyValue without its value. The lease is kept. */
export function withoutValue(stored: Uint8Array): Uint8Array {
  const kv = new KeyValueReader();
  kv.parse(stored);
  const { createRevision, modRevision, version } = kv;
  return encodeKeyValue(undefined, kv.keyBytes, createRevision, modRevision, version, EMPTY_BYTES, kv.lease);
}

/** The size of `more` and `count`, which follow the KeyValues in a RangeResponse. */
export function rangeTailSize(more: boolean, count: number): number {
  return (more ? 2 : 0) + (count === 0 ? 0 : 1 + sizeOfInt64(count));
}

/** Writes `more` and `count` so that they end at offset `at`. Returns their start offset. */
export function putRangeTail(into: Uint8Array, at: number, more: boolean, count: number): number {
  if (count !== 0) {
    at = putInt64(into, at, count);
    into[--at] = 0x20;
  }
  if (more) {
    into[--at] = 1;
    into[--at] = 0x18;
  }
  return at;
}

/** The size of a RangeResponse without its header. */
function rangeBodySize(result: RangeResult): number {
  if (result.encoded !== undefined) return result.encoded.length;
  let size = rangeTailSize(result.more, result.count);
  const { kvs } = result;
  for (let i = 0; i < kvs.length; i++) size += 1 + sizeOfDelimited(kvs[i]!.length);
  return size;
}

/**
 * Writes a RangeResponse so that it ends at offset `at`, except for its header and the bytes in `result.encoded`.
 * Returns the start offset.
 */
function putRangeBody(result: RangeResult, into: Uint8Array, at: number): number {
  if (result.encoded !== undefined) return at;
  at = putRangeTail(into, at, result.more, result.count);
  const { kvs } = result;
  for (let i = kvs.length - 1; i >= 0; i--) {
    at = putBytes(into, at, kvs[i]!);
    into[--at] = 0x12;
  }
  return at;
}

/** A response of at least this size uses a pooled buffer. */
const LENT_BYTES_MIN = 32 * 1024;

/** Provides a response buffer that is reused once the response has been sent. A gRPC call implements this. */
export interface Lender {
  lend(bytes: number): Uint8Array;
}

/** Returns an uninitialized buffer for a response of the given size. */
export function responseMemory(bytes: number, header: ResponseHeaderEncoder, lender: Lender | undefined): Uint8Array {
  return bytes >= LENT_BYTES_MIN && lender !== undefined ? lender.lend(bytes) : header.allocate(bytes);
}

/**
 * Encodes a whole RangeResponse. The result is a copy, which stays valid after this turn. A large response is written
 * into a pooled buffer from `lender`.
 */
export function encodeRangeResponse(result: RangeResult, header: ResponseHeaderEncoder, lender?: Lender): Uint8Array {
  const size = header.size(result.revision) + rangeBodySize(result);
  const bytes = responseMemory(size, header, lender);
  header.put(bytes, putRangeBody(result, bytes, size), result.revision);
  return bytes;
}

/** The size of a RangeResponse within a transaction's response. */
export function rangeOpSize(result: RangeResult): number {
  return revisionHeaderSize(result.revision) + rangeBodySize(result);
}

export function putRangeOp(result: RangeResult, into: Uint8Array, at: number): number {
  return putRevisionHeader(into, putRangeBody(result, into, at), result.revision);
}

/**
 * Finds a range's first key in the request's sort order, without keeping the other keys in memory. Locks and elections
 * run this query in one turn, over all keys that start with the lock's or election's name, which could be every key in
 * the store (ADR 0063).
 */
class FirstHit implements HitSink {
  /** Number of keys in the range, including those that the request filters out. */
  found: number = 0;
  /** The first hit, or nothing if no key has passed the filters. */
  readonly hits: RangeHit[] = [];
  /** True if more than one key has passed the filters. */
  more: boolean = false;
  readonly #request: RangeRequest;
  readonly #compare: (a: RangeHit, b: RangeHit) => number;

  /** The request must not sort by value. */
  constructor(request: RangeRequest) {
    this.#request = request;
    this.#compare = comparisonOf(request);
  }

  add(entry: KeyEntry, found: FoundRevision): void {
    this.found++;
    if (!passesFilters(this.#request, found.main, found.created)) return;
    const hit = new RangeHit(entry, found);
    const first = this.hits[0];
    this.more = first !== undefined;
    if (first === undefined || this.#compare(hit, first) < 0) this.hits[0] = hit;
  }
}
