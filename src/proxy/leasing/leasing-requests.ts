/** The comparisons of the leasing protocol. */
import { Compare, CompareResult, CompareTarget } from "../../proto/generated/rpc.ts";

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
