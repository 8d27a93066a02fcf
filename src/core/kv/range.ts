/**
 * Execution of a range (etcd server/etcdserver/txn/range.go): revision, then index, filters, order, limit, and last the
 * stored bytes of what is left. `count` is the number of keys in the range at the revision, whatever filters and limit
 * do; `more` comes from the limit.
 */
import { EMPTY_BYTES, keyAfter, latin1 } from "../../base/bytes.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { type RangeRequest, SortTarget } from "../../proto/generated/rpc.ts";
import { putBytes, putInt64, sizeOfDelimited, sizeOfInt64 } from "../../proto/writer.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { encodeKeyValue, KeyValueReader } from "../mvcc/key-value.ts";
import type { Store } from "../mvcc/store.ts";
import type { EncodedPieces } from "./encoded-pieces.ts";
import { RangeHit, RangeHits } from "./range-hits.ts";
import { comparisonOf, hasRevisionFilters, isSorted, needsWholeRange, passesFilters } from "./range-order.ts";
import { putRevisionHeader, type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";

/**
 * The most that one turn of the event loop does of a range. Tests set less, so that a few keys are treated as very many
 * are.
 */
export interface RangeSlice {
  /** Keys found, or values read. */
  readonly keys: number;
  /** Of what is read. */
  readonly bytes: number;
  /** Looked at in the index, deleted keys among them. */
  readonly entries: number;
}

/** Views of stored bytes: valid in the turn of the execution. */
export class RangeResult {
  /** Revision of the store, for the header. */
  readonly revision: number;
  readonly count: number;
  readonly more: boolean;
  /** Encoded KeyValues. */
  readonly kvs: readonly Uint8Array[];
  /** Takes the place of all but the revision in a staged transaction. */
  readonly encoded: EncodedPieces | undefined;

  constructor(revision: number, count: number, more: boolean, kvs: readonly Uint8Array[], encoded?: EncodedPieces) {
    this.revision = revision;
    this.count = count;
    this.more = more;
    this.kvs = kvs;
    this.encoded = encoded;
  }
}

const NO_KVS: readonly Uint8Array[] = [];

/**
 * Executes a checked request in one go. Throws FutureRev or Compacted. Inside of a write transaction it sees the writes
 * so far.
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
  return finishRange(store, request, revision, count, answeredHits(store, request, found.hits));
}

/**
 * For a range within a transaction. Stricter than for one on its own: a negative revision below the last compaction (-1
 * when there was none) fails too.
 */
export function checkRangeOp(store: Store, request: RangeRequest): void {
  if (request.revision === 0) return;
  if (request.revision > store.revision) throw etcdError("FutureRev");
  if (request.revision < store.compactRevision) throw etcdError("Compacted");
}

function isPlainRead(request: RangeRequest): boolean {
  return !request.countOnly && !request.keysOnly && !hasRevisionFilters(request);
}

/** How many keys must be fetched: one more than the limit tells whether there are more. 0: all. */
export function fetchLimit(request: RangeRequest): number {
  return request.limit > 0 && !needsWholeRange(request) ? request.limit + 1 : 0;
}

/** What of the keys in its range a request is answered with, in that order. */
export interface AnsweredHits {
  readonly hits: readonly RangeHit[];
  /** The limit left some out. */
  readonly more: boolean;
}

/** Reads no values but for an order by them. */
export function answeredHits(store: Store, request: RangeRequest, found: RangeHit[]): AnsweredHits {
  let hits = found;
  if (hasRevisionFilters(request)) hits = hits.filter((hit) => passesFilters(request, hit.main, hit.created));
  const more = request.limit > 0 && hits.length > request.limit;
  if (isSorted(request) && hits.length > 1) {
    if (request.sortTarget === SortTarget.VALUE) loadValues(store, hits);
    const compare = comparisonOf(request);
    // What locks, elections and queues ask for, each waiter for itself.
    if (request.limit === 1) hits = [hits.reduce((first, hit) => (compare(hit, first) < 0 ? hit : first))];
    else hits.sort(compare);
  }
  return { hits: more ? hits.slice(0, request.limit) : hits, more };
}

/** Reads what the request is answered with. */
export function finishRange(
  store: Store,
  request: RangeRequest,
  revision: number,
  count: number,
  { hits, more }: AnsweredHits,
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
 * The KeyValue of a response; with keys_only it is fresh memory. `hasLeases`: see {@link listsLeasedKeys}.
 * DIVERGES: etcd 3.7 leaves the lease out of a keys-only range. This is as in 3.6, which Vitess's locks rely on.
 */
export function wireKv(store: Store, request: RangeRequest, hit: RangeHit, hasLeases: boolean): Uint8Array {
  if (request.keysOnly && request.sortTarget !== SortTarget.VALUE && isCurrent(store, hit.main, hit.storedBytes))
    return hit.encodeKeyOnly(hasLeases ? store.leases.leaseOf(hit.key) : 0n);
  const stored = hit.stored ?? store.storedAt(store.backend, hit.main, hit.sub);
  return request.keysOnly ? withoutValue(stored) : stored;
}

/**
 * Whether the lessor knows the lease of this revision of a key. For an older one, and for a put of the open
 * transaction, only the stored bytes do. `storedBytes`: as `KeyEntry.storedBytesOf`.
 */
export function isCurrent(store: Store, main: number, storedBytes: number): boolean {
  return storedBytes >= 0 && main <= store.revision;
}

/** Whether a keys-only range has keys with a lease now. Most have none, and are spared a lookup for each key. */
export function listsLeasedKeys(store: Store, { keysOnly, key, rangeEnd }: RangeRequest): boolean {
  return keysOnly && store.leases.hasKeysIn(latin1(key), latin1(rangeEnd.length === 0 ? keyAfter(key) : rangeEnd));
}

/** Stored bytes without their value; the lease stays. */
export function withoutValue(stored: Uint8Array): Uint8Array {
  const kv = new KeyValueReader();
  kv.parse(stored);
  const { createRevision, modRevision, version } = kv;
  return encodeKeyValue(undefined, kv.keyBytes, createRevision, modRevision, version, EMPTY_BYTES, kv.lease);
}

/** Bytes of what follows the KeyValues of a RangeResponse. */
export function rangeTailSize(more: boolean, count: number): number {
  return (more ? 2 : 0) + (count === 0 ? 0 : 1 + sizeOfInt64(count));
}

/** Writes that so that it ends before `at`; returns where it starts. */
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

/** Bytes of a RangeResponse behind its header. */
function rangeBodySize(result: RangeResult): number {
  if (result.encoded !== undefined) return result.encoded.length;
  let size = rangeTailSize(result.more, result.count);
  const { kvs } = result;
  for (let i = 0; i < kvs.length; i++) size += 1 + sizeOfDelimited(kvs[i]!.length);
  return size;
}

/**
 * Writes a RangeResponse without its header, and without what is `encoded` already, so that it ends before `at`;
 * returns where it starts.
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

/** From here on a response is worth memory that is used again. */
const LENT_BYTES_MIN = 32 * 1024;

/** Has memory for a response that is used again once that was sent: a call. */
export interface Lender {
  lend(bytes: number): Uint8Array;
}

/** For a response of so many bytes; contents undefined. */
export function responseMemory(bytes: number, header: ResponseHeaderEncoder, lender: Lender | undefined): Uint8Array {
  return bytes >= LENT_BYTES_MIN && lender !== undefined ? lender.lend(bytes) : header.allocate(bytes);
}

/** A whole RangeResponse, copied: it outlives the turn. A long one is written into memory of the `lender`. */
export function encodeRangeResponse(result: RangeResult, header: ResponseHeaderEncoder, lender?: Lender): Uint8Array {
  const size = header.size(result.revision) + rangeBodySize(result);
  const bytes = responseMemory(size, header, lender);
  header.put(bytes, putRangeBody(result, bytes, size), result.revision);
  return bytes;
}

/** Bytes of a RangeResponse inside of a transaction. */
export function rangeOpSize(result: RangeResult): number {
  return revisionHeaderSize(result.revision) + rangeBodySize(result);
}

export function putRangeOp(result: RangeResult, into: Uint8Array, at: number): number {
  return putRevisionHeader(into, putRangeBody(result, into, at), result.revision);
}

/**
 * The first key of a range in the request's order, found without holding the others. Locks and elections ask for it in
 * one turn, and their name may be the prefix of all keys (ADR 0063).
 */
class FirstHit implements HitSink {
  /** Keys of the range, those included that the request filters out. */
  found: number = 0;
  /** None or one. */
  readonly hits: RangeHit[] = [];
  /** Another key has passed the filters too. */
  more: boolean = false;
  readonly #request: RangeRequest;
  readonly #compare: (a: RangeHit, b: RangeHit) => number;

  /** Not for an order by value. */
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
