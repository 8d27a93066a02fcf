/**
 * What a key-value or lease request as a whole needs, over the checks of single ranges (`access-checks.ts`):
 *
 *   range                        read on the range
 *   put                          write on the key; with prev_kv read too; with a lease write on every key of that lease
 *   delete range                 write on the range; with prev_kv read too
 *   txn                          all of it, for compares (read) and for both branches, nested ones included
 *   lease revoke, keep-alive     write on every key of the lease
 *   time-to-live with keys       read on every key of the lease
 *   lease list                   read on every key of every lease
 *
 * Each returns the name of the refusal, undefined when allowed or when authentication is off.
 * Source of behaviour: etcd server/etcdserver/apply/auth.go, etcdserver/v3_server.go (checkLeaseRenew,
 * checkLeaseLeases, ...).
 */
import { EMPTY_BYTES, latin1Bytes } from "../../base/bytes.ts";
import type { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import type { LeaseKeys } from "../lease/lease-keys.ts";
import type { AccessChecks, Refusal } from "./access-checks.ts";
import type { AuthInfo } from "./auth-info.ts";

/** The keys attached to a lease; undefined when it has none. */
export type AttachedKeys = (lease: bigint) => LeaseKeys | undefined;

export function refuseRange(
  access: AccessChecks,
  who: AuthInfo,
  request: Pick<RangeRequest, "key" | "rangeEnd">,
): Refusal {
  return access.refuseRange(who, request.key, request.rangeEnd);
}

export function refusePut(
  access: AccessChecks,
  who: AuthInfo,
  attachedKeys: AttachedKeys,
  request: Pick<PutRequest, "key" | "lease" | "prevKv">,
): Refusal {
  if (!access.enabled) return undefined;
  const { key, lease, prevKv } = request;
  let refusal = access.refusePut(who, key);
  // Whoever cannot write all keys of a lease cannot revoke it either, and must not hang more keys on it.
  if (refusal === undefined && lease !== 0n) refusal = refuseLeaseWrite(access, who, attachedKeys, lease);
  if (refusal === undefined && prevKv) refusal = access.refuseRange(who, key, EMPTY_BYTES);
  return refusal;
}

export function refuseDeleteRange(
  access: AccessChecks,
  who: AuthInfo,
  request: Pick<DeleteRangeRequest, "key" | "rangeEnd" | "prevKv">,
): Refusal {
  const { key, rangeEnd, prevKv } = request;
  return access.refuseDeleteRange(who, key, rangeEnd) ?? (prevKv ? access.refuseRange(who, key, rangeEnd) : undefined);
}

export function refuseTxn(access: AccessChecks, who: AuthInfo, attachedKeys: AttachedKeys, txn: TxnRequest): Refusal {
  if (!access.enabled) return undefined;
  for (const compare of txn.compare) {
    const refusal = access.refuseRange(who, compare.key, compare.rangeEnd);
    if (refusal !== undefined) return refusal;
  }
  const keysOnce = onceEach(attachedKeys);
  for (const op of txn.success) {
    const refusal = refuseOp(access, who, keysOnce, op);
    if (refusal !== undefined) return refusal;
  }
  for (const op of txn.failure) {
    const refusal = refuseOp(access, who, keysOnce, op);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/**
 * Gives the keys of each lease only the first time: if they may not be written, the check ends there. With 100,000
 * keys, 128 puts took all members 1.3 s.
 */
function onceEach(attachedKeys: AttachedKeys): AttachedKeys {
  const seen = new Set<bigint>();
  return (lease) => {
    if (seen.has(lease)) return undefined;
    seen.add(lease);
    return attachedKeys(lease);
  };
}

function refuseOp(access: AccessChecks, who: AuthInfo, attachedKeys: AttachedKeys, op: RequestOp): Refusal {
  if (op.requestRange !== undefined) return refuseRange(access, who, op.requestRange);
  if (op.requestPut !== undefined) return refusePut(access, who, attachedKeys, op.requestPut);
  if (op.requestDeleteRange !== undefined) return refuseDeleteRange(access, who, op.requestDeleteRange);
  if (op.requestTxn !== undefined) return refuseTxn(access, who, attachedKeys, op.requestTxn);
  return undefined;
}

/**
 * Lease revoke, and attaching a key to a lease. A lease that is not there needs no rights: the request fails on its
 * own.
 */
export function refuseLeaseWrite(
  access: AccessChecks,
  who: AuthInfo,
  attachedKeys: AttachedKeys,
  lease: bigint,
): Refusal {
  if (access.refuseAdmin(who) === undefined) return undefined;
  const keys = attachedKeys(lease);
  if (keys === undefined) return undefined;
  let allowed = 0;
  for (const key of keys.toCheck(who, access.revision)) {
    const refusal = access.refusePut(who, latin1Bytes(key));
    if (refusal !== undefined) {
      // A refusal at the first key is cheap, and may be anybody's: strangers leave nothing in the lease.
      if (allowed > 0) keys.markRefused(who, access.revision, key);
      return refusal;
    }
    allowed++;
  }
  keys.markWritable(who, access.revision);
  return undefined;
}

/** Keep-alive: as {@link refuseLeaseWrite}, for named callers only. */
export function refuseLeaseRenew(
  access: AccessChecks,
  who: AuthInfo | undefined,
  attachedKeys: AttachedKeys,
  lease: bigint,
): Refusal {
  if (!access.enabled) return undefined;
  return who === undefined ? "UserEmpty" : refuseLeaseWrite(access, who, attachedKeys, lease);
}

/**
 * Time-to-live with keys, and listing: read on the keys of all these leases. In slices: 100,000 keys take tens of
 * milliseconds. The caller makes sure that users and roles have not changed in the end.
 */
export function* refuseLeaseRead(
  access: AccessChecks,
  who: AuthInfo | undefined,
  attachedKeys: (lease: bigint) => Iterable<string> | undefined,
  leases: Iterable<bigint>,
  keysPerSlice: number,
): Generator<void, Refusal, void> {
  if (!access.enabled) return undefined;
  if (who === undefined) return "UserEmpty";
  if (access.refuseAdmin(who) === undefined) return undefined;
  let seen = 0;
  for (const lease of leases) {
    for (const key of attachedKeys(lease) ?? []) {
      const refusal = access.refuseRange(who, latin1Bytes(key), EMPTY_BYTES);
      if (refusal !== undefined) return refusal;
      if (++seen % keysPerSlice === 0) yield;
    }
  }
  return undefined;
}
