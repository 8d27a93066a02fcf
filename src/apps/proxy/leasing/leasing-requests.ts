/**
 * Builds the key ranges and transaction comparisons of the leasing protocol (see leasing-kv.ts). In that protocol, a
 * proxy owns a key, and serves it from memory, while it holds the "leasing key" `<prefix><key>`.
 */
import { END_OF_KEYS, endOfRange, latin1, prefixRangeEnd } from "../../../base/bytes.ts";
import { Compare, CompareResult, CompareTarget, type RequestOp } from "../../../base/proto/generated/rpc.ts";
import type { KeyNamespace } from "../kv/key-namespace.ts";

/** The keys that a write touches, and the corresponding range of leasing keys. */
export interface KeyRange {
  /** The first key, as a latin1 string. */
  readonly start: string;
  /** The exclusive end, as a latin1 string. Unused for a single key. */
  readonly end: string;
  /** The request's range end, which is empty for a single key. */
  readonly rangeEnd: Uint8Array;
  readonly leasing: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
}

/** Returns the range of a put or delete. `leasing` is the prefix of the leasing keys. */
export function rangeOf({ requestPut, requestDeleteRange }: RequestOp, leasing: KeyNamespace): KeyRange {
  const key = requestPut?.key ?? requestDeleteRange!.key;
  const rangeEnd = requestDeleteRange?.rangeEnd ?? new Uint8Array(0);
  const [start, end] = [latin1(key), endOfRange(rangeEnd)];
  const { bytes: prefix } = leasing;
  const leasingEnd = prefixRangeEnd(prefix);
  // DIVERGES: a delete whose range overlaps the leasing prefix also removes leasing keys. So it counts as a write to
  // all keys, and every owner must give its keys up first. etcd's proxies keep serving stale values for a while.
  if (end !== undefined && latin1(prefix) < end && start < endOfRange(leasingEnd)!)
    return { start: "", end: END_OF_KEYS, rangeEnd, leasing: { key: prefix, rangeEnd: leasingEnd } };
  return {
    start,
    end: end ?? start,
    rangeEnd,
    leasing: { key: leasing.key(key), rangeEnd: leasing.end(rangeEnd) },
  };
}

/** A comparison that holds if the key was created at this revision. Revision 0 means that the key does not exist. */
export function createdAt(key: Uint8Array, revision: number): Compare {
  return Compare.create({
    key,
    target: CompareTarget.CREATE,
    result: CompareResult.EQUAL,
    createRevision: revision,
  });
}

/** A comparison that holds if every key in the range was created before the revision, or if the range is empty. */
export function createdBefore(
  range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
  revision: number,
): Compare {
  return Compare.create({
    ...range,
    target: CompareTarget.CREATE,
    result: CompareResult.LESS,
    createRevision: revision,
  });
}

/** A comparison that holds if the key is not attached to a lease. */
export function noLease(key: Uint8Array): Compare {
  return Compare.create({ key, target: CompareTarget.LEASE, result: CompareResult.EQUAL, lease: 0n });
}
