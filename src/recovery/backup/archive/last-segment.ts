/**
 * Finds the last segment (object with Raft entries) in a folder of a backup archive. Stores list only in ascending
 * order, so a large folder is searched with growing strides instead of being listed in full.
 */
import type { ObjectStore } from "../store/object-store.ts";
import { type Position, parseSegmentKey, type SegmentName, segmentKey, segmentPrefix } from "./object-names.ts";

/** The number of keys in one page of an S3 listing. */
const PAGE_KEYS = 1000;
const STRIDE_GROWTH = 16;
const FIRST_STRIDE: Position = { index: 1, timeMs: 86_400_000 };
/** An upper bound on the index and the time in any segment name. */
const LIMIT: Position = { index: Number.MAX_SAFE_INTEGER, timeMs: 1e13 };

export interface SegmentRange {
  readonly history: string;
  readonly folder: string;
  readonly after?: string | undefined;
}

export async function lastSegment(store: ObjectStore, range: SegmentRange): Promise<SegmentName | undefined> {
  const { history } = range;
  let { last, isEnd } = await page(store, range, PAGE_KEYS);
  if (last === undefined || isEnd) return last;
  for (const axis of ["index", "timeMs"] as const) {
    for (let stride = FIRST_STRIDE[axis], limit = LIMIT[axis]; last[axis] + 1 < limit; stride *= STRIDE_GROWTH) {
      const value: number = last[axis] + Math.min(stride, Math.floor((limit - last[axis]) / 2));
      const after: string = segmentPrefix(history, { index: last.index, timeMs: 0, [axis]: value });
      const found = await page(store, { ...range, after }, PAGE_KEYS);
      if (found.last === undefined) limit = value;
      else if (found.isEnd) return found.last;
      else last = found.last;
    }
  }
  return (await page(store, { ...range, after: segmentKey(history, last) }, Number.POSITIVE_INFINITY)).last ?? last;
}

async function page(
  store: ObjectStore,
  { history, folder, after }: SegmentRange,
  keysMax: number,
): Promise<{ last: SegmentName | undefined; isEnd: boolean }> {
  let last: SegmentName | undefined;
  let keys = 0;
  for await (const { key } of store.list(folder, after)) {
    last = parseSegmentKey(history, key) ?? last;
    if (++keys >= keysMax && last !== undefined) return { last, isEnd: false };
  }
  return { last, isEnd: true };
}
