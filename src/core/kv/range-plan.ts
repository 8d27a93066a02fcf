/**
 * Ranges of any size without holding the event loop: small ones are executed at once, large ones become a
 * {@link LargeRange} that the server drives in slices over a pinned reader.
 *
 *     const plan = planRange(store, request);
 *     if (plan.large === undefined) return call.reply(encodeRangeResponse(plan.result, header));
 *     const { large } = plan;
 *     const reader = await backend.pin();
 *     while (!large.prepare(reader)) await yieldTurn();
 *     call.beginMessage(large.messageBytes(header));
 *     for (let piece; (piece = large.nextPiece(reader, header)) !== undefined; ) { call.continueMessage(piece); await
 *     drained(); }
 *     large.close(); reader.release();                                                  // in every case
 */
import { latin1 } from "../../base/bytes.ts";
import { type RangeRequest, SortTarget } from "../../proto/generated/rpc.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { LargeRange } from "./large-range.ts";
import {
  answeredHits,
  executeRange,
  fetchLimit,
  finishRange,
  isCurrent,
  RangeResult,
  type RangeSlice,
} from "./range.ts";
import { type RangeHit, RangeHits } from "./range-hits.ts";

/** What a small range may cost: about 2 ms at 1 us a key, and as much to pass over others or count them. */
export const SMALL: RangeSlice = { keys: 2000, bytes: 1024 * 1024, entries: 5000 };

export interface RangePlan {
  /** The result of a small range. */
  readonly result: RangeResult | undefined;
  /** The plan of a large one; exactly one of the two is set. */
  readonly large: LargeRange | undefined;
}

/**
 * Plans a checked request outside of any write transaction. `slice` takes the place of what small ranges, and the
 * slices of large ones, are allowed. Throws FutureRev or Compacted.
 */
export function planRange(store: Store, request: RangeRequest, slice?: RangeSlice): RangePlan {
  if (request.rangeEnd.length === 0) return small(executeRange(store, request));
  store.counts.ranges++;
  const atRevision = store.resolveRevision(request.revision);
  const { revision } = store;
  const { keys, bytes, entries } = slice ?? SMALL;
  const key = latin1(request.key);
  const end = latin1(request.rangeEnd);
  if (request.countOnly) {
    const cursor = new CountCursor(key, end, atRevision);
    if (store.index.countSome(cursor, entries)) {
      return small(new RangeResult(revision, cursor.count, false, []));
    }
    return large(store, request, atRevision, slice);
  }
  const limit = fetchLimit(request);
  const found = new RangeHits();
  const hitsMax = limit === 0 ? keys : Math.min(limit, keys);
  const rest = store.index.collect(key, end, atRevision, hitsMax, found, entries);
  if (rest !== undefined && (limit === 0 || found.hits.length !== limit))
    return large(store, request, atRevision, slice);
  const isByValue = request.sortTarget === SortTarget.VALUE;
  const answered = isByValue ? undefined : answeredHits(store, request, found.hits);
  const isFromIndex = request.keysOnly && !isByValue;
  if (!isSmall(store, answered?.hits ?? found.hits, bytes, isFromIndex))
    return large(store, request, atRevision, slice);
  let count = found.hits.length;
  if (rest !== undefined) {
    const cursor = new CountCursor(rest, end, atRevision);
    if (!store.index.countSome(cursor, entries)) return large(store, request, atRevision, slice);
    count += cursor.count;
  }
  return small(finishRange(store, request, revision, count, answered ?? answeredHits(store, request, found.hits)));
}

function small(result: RangeResult): RangePlan {
  return { result, large: undefined };
}

function large(store: Store, request: RangeRequest, atRevision: number, slice?: RangeSlice): RangePlan {
  return { result: undefined, large: new LargeRange(store, request, atRevision, slice) };
}

/**
 * Whether the values of the hits are few bytes, and quick to read. The index knows the sizes of newest versions only.
 * All are read here, to notice a slow disk: a few hundred keys in as many uncached pages took a second, and the other
 * members elected a new leader.
 */
function isSmall(store: Store, hits: readonly RangeHit[], bytesMax: number, isFromIndex: boolean): boolean {
  const { backend } = store;
  const beganMs = backend.waitedMs;
  let bytes = 0;
  for (const hit of hits) bytes += isFromIndex ? hit.keyLength : Math.max(0, hit.storedBytes);
  for (const hit of hits) {
    if (isFromIndex && isCurrent(store, hit.main, hit.storedBytes)) continue;
    if (bytes > bytesMax || backend.waitedMs - beganMs > WAIT_MS_MAX) return false;
    hit.stored = store.storedAt(backend, hit.main, hit.sub);
    if (!isFromIndex && hit.storedBytes < 0) bytes += hit.stored.length;
  }
  return bytes <= bytesMax;
}
