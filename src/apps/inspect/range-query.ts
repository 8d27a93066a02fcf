/**
 * Evaluates a Range request, including its filters, sort order and limit, on any source. A source (source.ts) is a live
 * cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { compareBytes, EMPTY_BYTES } from "../../base/bytes.ts";
import { type RangeRequest, SortOrder, SortTarget } from "../../base/proto/generated/rpc.ts";
import { passesFilters } from "../../etcd/state/kv/range-order.ts";
import { requestSpan } from "./source/key-span.ts";
import { type ScanOptions, scan } from "./source/scan.ts";
import type { Entry, Source } from "./source/source.ts";

const COMPARATORS: Readonly<Record<SortTarget, (a: Entry, b: Entry) => number>> = {
  [SortTarget.KEY]: (a, b) => compareBytes(a.key, b.key),
  [SortTarget.VERSION]: (a, b) => a.version - b.version,
  [SortTarget.CREATE]: (a, b) => a.createRevision - b.createRevision,
  [SortTarget.MOD]: (a, b) => a.modRevision - b.modRevision,
  [SortTarget.VALUE]: (a, b) => compareBytes(a.value, b.value),
};

/** Yields the matching entries. Results in ascending key order are streamed. Any other order buffers them in memory. */
export async function* queryRange(source: Source, request: RangeRequest, options: ScanOptions): AsyncIterable<Entry> {
  const { sortTarget, sortOrder, keysOnly } = request;
  const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const sign = sortOrder === SortOrder.DESCEND ? -1 : 1;
  const isStreamed = sortTarget === SortTarget.KEY && sign > 0;
  const first = (entries: Entry[]): Entry[] =>
    entries.sort((a, b) => sign * COMPARATORS[sortTarget]!(a, b)).slice(0, limit);
  const read = { ...options, keysOnly: keysOnly && sortTarget !== SortTarget.VALUE };
  let buffered: Entry[] = [];
  let yielded = 0;
  for await (const entry of scan(source, [requestSpan(request)], read)) {
    if (!passesFilters(request, entry.modRevision, entry.createRevision)) continue;
    if (isStreamed) {
      yield entry;
      if (++yielded === limit) return;
    } else if (buffered.push(entry) > 2 * limit) buffered = first(buffered);
  }
  for (const entry of first(buffered)) yield keysOnly ? { ...entry, value: EMPTY_BYTES } : entry;
}
