/**
 * Plans a range, that is, decides how to execute it without blocking the event loop. A small range is executed
 * immediately. A large one becomes a {@link LargeRange}, which the server runs in slices on a pinned reader.
 *
 *     const plan = planRange(store, request);
 *     if (plan.large === undefined) return call.reply(encodeRangeResponse(plan.result, header));
 *     const { large } = plan;
 *     const reader = await backend.pin();
 *     while (!large.prepare(reader)) await yieldTurn();
 *     call.beginMessage(large.messageBytes(header));
 *     for (let chunk; (chunk = large.nextChunk(reader, header)) !== undefined; ) {
 *       call.continueMessage(chunk);
 *       await drained();
 *     }
 *     large.close(); reader.release();    // also after an error
 */
import { latin1 } from "../../../base/bytes.ts";
import { type RangeRequest, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import { CountCursor } from "../mvcc/ordered-keys.ts";
import type { Store } from "../mvcc/store.ts";
import { LargeRange } from "./large-range.ts";
import { executeRange, fetchLimit, finishRange, isCurrent, RangeResult, type RangeSlice, selectHits } from "./range.ts";
import { type RangeHit, RangeHits } from "./range-hits.ts";

/** The limits of a small range: about 2 ms at 1 us per key, and as long again to skip or count other index entries. */
export const SMALL: RangeSlice = { keys: 2000, bytes: 1024 * 1024, entries: 5000 };

export interface RangePlan {
  /** The result of a small range. */
  readonly result: RangeResult | undefined;
  /** The large range that the caller must run. Exactly one of `result` and `large` is set. */
  readonly large: LargeRange | undefined;
}

/**
 * Plans a validated request, outside any write transaction. `slice` overrides the limits both for a small range and for
 * each slice of a large one. Throws FutureRev or Compacted.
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
  const selected = isByValue ? undefined : selectHits(store, request, found.hits);
  const isFromIndex = request.keysOnly && !isByValue;
  if (!isSmall(store, selected?.hits ?? found.hits, bytes, isFromIndex))
    return large(store, request, atRevision, slice);
  let count = found.hits.length;
  if (rest !== undefined) {
    const cursor = new CountCursor(rest, end, atRevision);
    if (!store.index.countSome(cursor, entries)) return large(store, request, atRevision, slice);
    count += cursor.count;
  }
  return small(finishRange(store, request, revision, count, selected ?? selectHits(store, request, found.hits)));
}

function small(result: RangeResult): RangePlan {
  return { result, large: undefined };
}

function large(store: Store, request: RangeRequest, atRevision: number, slice?: RangeSlice): RangePlan {
  return { result: undefined, large: new LargeRange(store, request, atRevision, slice) };
}

/**
 * Whether the values of the keys found are small in total and fast to read. The index knows only the sizes of newest
 * versions. The values are read here in order to detect a slow disk: a few hundred keys on as many uncached pages once
 * blocked the event loop for a second, and the other members elected a new leader.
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
