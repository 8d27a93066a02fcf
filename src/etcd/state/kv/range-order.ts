/**
 * The filters and sort order of a range (etcd server/etcdserver/txn/range.go). Only sorting by value needs more than
 * the index.
 */
import { compareBytes } from "../../../base/bytes.ts";
import { type RangeRequest, SortOrder, SortTarget } from "../../../base/proto/generated/rpc.ts";
import type { RangeHit } from "./range-hits.ts";

/** Whether the request uses the default order, ascending by key, which is the order of the index. */
export function isDefaultOrdering(request: RangeRequest): boolean {
  return (
    request.sortOrder === SortOrder.NONE ||
    (request.sortTarget === SortTarget.KEY && request.sortOrder === SortOrder.ASCEND)
  );
}

export function hasRevisionFilters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  );
}

/**
 * Whether all keys of the range must be fetched before the limit is applied. A `sort_target` without a sort order does
 * not require that, although it sorts ascending.
 */
export function needsWholeRange(request: RangeRequest): boolean {
  return !isDefaultOrdering(request) || hasRevisionFilters(request);
}

export function passesFilters(request: RangeRequest, modRevision: number, createRevision: number): boolean {
  if (request.maxModRevision !== 0 && modRevision > request.maxModRevision) return false;
  if (request.minModRevision !== 0 && modRevision < request.minModRevision) return false;
  if (request.maxCreateRevision !== 0 && createRevision > request.maxCreateRevision) return false;
  return request.minCreateRevision === 0 || createRevision >= request.minCreateRevision;
}

/** True if the results must be sorted: by a target other than the key, or in descending order. */
export function isSorted(request: RangeRequest): boolean {
  return request.sortTarget !== SortTarget.KEY || request.sortOrder === SortOrder.DESCEND;
}

/** Returns -1 for a descending order, and 1 otherwise. */
export function signOf(request: RangeRequest): 1 | -1 {
  return request.sortOrder === SortOrder.DESCEND ? -1 : 1;
}

/**
 * Returns a comparator for the request's sort order. Ties stay in key order. To sort by value, the values must already
 * be loaded.
 */
export function comparisonOf(request: RangeRequest): (a: RangeHit, b: RangeHit) => number {
  const ascending = ascendingBy(request.sortTarget);
  return request.sortOrder === SortOrder.DESCEND ? (a, b) => ascending(b, a) : ascending;
}

function ascendingBy(target: SortTarget): (a: RangeHit, b: RangeHit) => number {
  switch (target) {
    case SortTarget.VERSION:
      return (a, b) => a.version - b.version;
    case SortTarget.CREATE:
      return (a, b) => a.created - b.created;
    case SortTarget.MOD:
      return (a, b) => a.main - b.main;
    case SortTarget.VALUE:
      return (a, b) => compareBytes(a.value, b.value);
    default:
      return (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);
  }
}
