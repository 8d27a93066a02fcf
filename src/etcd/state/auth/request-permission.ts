/**
 * The permissions that a whole key-value or lease request needs, built on the single-range checks of
 * `access-checks.ts`:
 *
 *   range                        read on the range
 *   put                          write on the key; with prev_kv read too; with a lease write on every key of that lease
 *   delete range                 write on the range; with prev_kv read too
 *   txn                          read for the compares, and the above for both branches, including nested ones
 *   lease revoke, keep-alive     write on every key of the lease
 *   time-to-live with keys       read on every key of the lease
 *   lease list                   read on every key of every lease
 *
 * Each function returns an error name, or undefined if the request is allowed or authentication is off.
 * Source of behaviour: etcd server/etcdserver/apply/auth.go, etcdserver/v3_server.go (checkLeaseRenew,
 * checkLeaseLeases, ...).
 */
import { EMPTY_BYTES, latin1Bytes } from "../../../base/bytes.ts";
import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { LeaseKeys } from "../lease/lease-keys.ts";
import type { AccessChecks, Refusal } from "./access-checks.ts";
import type { AuthInfo } from "./auth-info.ts";

/** The keys attached to a lease; undefined when it has none. */
export type AttachedKeys = (lease: bigint) => LeaseKeys | undefined;

export function refuseRange(
  access: AccessChecks,
  caller: AuthInfo,
  request: Pick<RangeRequest, "key" | "rangeEnd">,
): Refusal {
  return access.refuseRange(caller, request.key, request.rangeEnd);
}

export function refusePut(
  access: AccessChecks,
  caller: AuthInfo,
  attachedKeys: AttachedKeys,
  request: Pick<PutRequest, "key" | "lease" | "prevKv">,
): Refusal {
  if (!access.enabled) return undefined;
  const { key, lease, prevKv } = request;
  let refusal = access.refusePut(caller, key);
  // A user who cannot write all keys of a lease cannot revoke it, and so must not attach more keys to it.
  if (refusal === undefined && lease !== 0n) refusal = refuseLeaseWrite(access, caller, attachedKeys, lease);
  if (refusal === undefined && prevKv) refusal = access.refuseRange(caller, key, EMPTY_BYTES);
  return refusal;
}

export function refuseDeleteRange(
  access: AccessChecks,
  caller: AuthInfo,
  request: Pick<DeleteRangeRequest, "key" | "rangeEnd" | "prevKv">,
): Refusal {
  const { key, rangeEnd, prevKv } = request;
  return (
    access.refuseDeleteRange(caller, key, rangeEnd) ?? (prevKv ? access.refuseRange(caller, key, rangeEnd) : undefined)
  );
}

export function refuseTxn(
  access: AccessChecks,
  caller: AuthInfo,
  attachedKeys: AttachedKeys,
  txn: TxnRequest,
): Refusal {
  if (!access.enabled) return undefined;
  for (const compare of txn.compare) {
    const refusal = access.refuseRange(caller, compare.key, compare.rangeEnd);
    if (refusal !== undefined) return refusal;
  }
  const keysOnce = onceEach(attachedKeys);
  for (const op of txn.success) {
    const refusal = refuseOp(access, caller, keysOnce, op);
    if (refusal !== undefined) return refusal;
  }
  for (const op of txn.failure) {
    const refusal = refuseOp(access, caller, keysOnce, op);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/**
 * Returns each lease's keys only on the first call, so that a transaction checks each lease once. That is enough,
 * because a failure ends the check. Without this, 128 puts on a lease with 100,000 keys took every member 1.3 s.
 */
function onceEach(attachedKeys: AttachedKeys): AttachedKeys {
  const seen = new Set<bigint>();
  return (lease) => {
    if (seen.has(lease)) return undefined;
    seen.add(lease);
    return attachedKeys(lease);
  };
}

function refuseOp(access: AccessChecks, caller: AuthInfo, attachedKeys: AttachedKeys, op: RequestOp): Refusal {
  if (op.requestRange !== undefined) return refuseRange(access, caller, op.requestRange);
  if (op.requestPut !== undefined) return refusePut(access, caller, attachedKeys, op.requestPut);
  if (op.requestDeleteRange !== undefined) return refuseDeleteRange(access, caller, op.requestDeleteRange);
  if (op.requestTxn !== undefined) return refuseTxn(access, caller, attachedKeys, op.requestTxn);
  return undefined;
}

/**
 * The check for revoking a lease or attaching a key to it. A lease that does not exist needs no permission, because the
 * request fails anyway.
 */
export function refuseLeaseWrite(
  access: AccessChecks,
  caller: AuthInfo,
  attachedKeys: AttachedKeys,
  lease: bigint,
): Refusal {
  if (access.refuseAdmin(caller) === undefined) return undefined;
  const keys = attachedKeys(lease);
  if (keys === undefined) return undefined;
  let allowed = 0;
  for (const key of keys.toCheck(caller, access.revision)) {
    const refusal = access.refusePut(caller, latin1Bytes(key));
    if (refusal !== undefined) {
      // Do not cache a failure at the first key. That check is cheap to repeat, and users without access to the lease
      // must not be able to grow its cache of check results (`lease-keys.ts`).
      if (allowed > 0) keys.markRefused(caller, access.revision, key);
      return refusal;
    }
    allowed++;
  }
  keys.markWritable(caller, access.revision);
  return undefined;
}

/** The check for a keep-alive: like {@link refuseLeaseWrite}, but the caller must be authenticated. */
export function refuseLeaseRenew(
  access: AccessChecks,
  caller: AuthInfo | undefined,
  attachedKeys: AttachedKeys,
  lease: bigint,
): Refusal {
  if (!access.enabled) return undefined;
  return caller === undefined ? "UserEmpty" : refuseLeaseWrite(access, caller, attachedKeys, lease);
}

/**
 * The check for time-to-live with keys and for listing leases: read permission on all keys of the given leases. It
 * yields after every `keysPerSlice` keys, because 100,000 keys take tens of milliseconds. The caller must verify
 * afterwards that users and roles have not changed.
 */
export function* refuseLeaseRead(
  access: AccessChecks,
  caller: AuthInfo | undefined,
  attachedKeys: (lease: bigint) => Iterable<string> | undefined,
  leases: Iterable<bigint>,
  keysPerSlice: number,
): Generator<void, Refusal, void> {
  if (!access.enabled) return undefined;
  if (caller === undefined) return "UserEmpty";
  if (access.refuseAdmin(caller) === undefined) return undefined;
  let seen = 0;
  for (const lease of leases) {
    for (const key of attachedKeys(lease) ?? []) {
      const refusal = access.refuseRange(caller, latin1Bytes(key), EMPTY_BYTES);
      if (refusal !== undefined) return refusal;
      if (++seen % keysPerSlice === 0) yield;
    }
  }
  return undefined;
}
