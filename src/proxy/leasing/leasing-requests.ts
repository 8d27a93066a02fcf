/** The key ranges and comparisons of the leasing protocol. */
import { END_OF_KEYS, endOfRange, latin1, prefixRangeEnd } from "../../base/bytes.ts";
import { Compare, CompareResult, CompareTarget, type RequestOp } from "../../proto/generated/rpc.ts";
import type { KeyNamespace } from "../kv/key-namespace.ts";

/** What a write touches, and the leasing keys of it. */
export interface KeyRange {
  /** As latin1. */
  readonly start: string;
  /** Without meaning for a single key. */
  readonly end: string;
  /** Empty: one key. */
  readonly rangeEnd: Uint8Array;
  readonly leasing: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array };
}

/** Of a put or a deletion. `leasing` is where the leasing keys are. */
export function rangeOf({ requestPut, requestDeleteRange }: RequestOp, leasing: KeyNamespace): KeyRange {
  const key = requestPut?.key ?? requestDeleteRange!.key;
  const rangeEnd = requestDeleteRange?.rangeEnd ?? new Uint8Array(0);
  const [start, end] = [latin1(key), endOfRange(rangeEnd)];
  const { bytes: prefix } = leasing;
  const leasingEnd = prefixRangeEnd(prefix);
  // DIVERGES: leasing keys in the range go too. Their owners are asked first, whatever keys those are of: etcd's go on
  // giving old values for a while.
  if (end !== undefined && latin1(prefix) < end && start < endOfRange(leasingEnd)!)
    return { start: "", end: END_OF_KEYS, rangeEnd, leasing: { key: prefix, rangeEnd: leasingEnd } };
  return {
    start,
    end: end ?? start,
    rangeEnd,
    leasing: { key: leasing.key(key), rangeEnd: leasing.end(rangeEnd) },
  };
}

/** 0: the key does not exist. */
export function createdAt(key: Uint8Array, revision: number): Compare {
  return Compare.create({
    key,
    target: CompareTarget.CREATE,
    result: CompareResult.EQUAL,
    createRevision: revision,
  });
}

/** Every key there was created before the revision; true where there is none. */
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

/** The key does not go with a lease. */
export function noLease(key: Uint8Array): Compare {
  return Compare.create({ key, target: CompareTarget.LEASE, result: CompareResult.EQUAL, lease: 0n });
}
