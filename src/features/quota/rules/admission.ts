/**
 * Admission control: checks a write before it is proposed, against the prefix quotas (`prefix-quota.ts`) and the quota
 * guard. Once the database is at its quota, the guard rejects writes to the key prefixes that filled it, and lets
 * others use a "reserve" of extra space (`quota-guard.ts`). It covers gRPC, the gateway, locks and elections. The apply
 * path never calls it, so members with different views or settings cannot diverge.
 */

import { latin1 } from "../../../base/bytes.ts";
import { ETCD_ERRORS, EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import type { Inflate } from "../../../base/kubernetes-frame.ts";
import { PutRequest, type RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { KEY_VALUE_OVERHEAD_BYTES, txnCostBytes, txnOf } from "../../../etcd/state/apply/quota-cost.ts";
import { RequestField } from "../../../etcd/state/apply/raft-request.ts";
import type { Store } from "../../../etcd/state/mvcc/store.ts";
import { keyUpdate } from "./key-update.ts";
import type { PrefixQuota } from "./prefix-quota.ts";
import type { QuotaGuard } from "./quota-guard.ts";

/** The size of the shortest put within an encoded transaction. */
const PUT_BYTES_MIN = 7;

export interface AdmissionParts {
  readonly store: Store;
  readonly guard: QuotaGuard | undefined;
  readonly prefixQuotas: readonly PrefixQuota[];
  /** If false, writes that exceed a prefix quota are counted but not rejected. */
  readonly enforcesPrefixQuotas: boolean;
  readonly inflate: Inflate;
}

export interface Write {
  readonly field: RequestField;
  readonly request: Uint8Array;
  /**
   * Whether auth permits the caller to make the request. An unauthorized caller must not learn sizes from the error, or
   * use up the writes that the guard still allows for deleting Kubernetes objects ({@link CleanupAllowance}).
   */
  isPermitted(txn: TxnRequest): boolean;
}

export class Admission {
  readonly guard: QuotaGuard | undefined;
  readonly prefixQuotas: readonly PrefixQuota[];
  readonly #parts: AdmissionParts;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.guard = parts.guard;
    this.prefixQuotas = parts.prefixQuotas;
  }

  /**
   * A fast check whether a write could reach a limit. Returns false for nearly all writes, which can then skip
   * {@link refusal}. Does not allocate.
   */
  mayReachLimit(field: RequestField, requestBytes: number): boolean {
    if (field !== RequestField.Put && field !== RequestField.Txn) return false;
    const { guard, prefixQuotas } = this;
    const putsMax = field === RequestField.Put ? 1 : requestBytes / PUT_BYTES_MIN;
    const costBytesMax = requestBytes + putsMax * KEY_VALUE_OVERHEAD_BYTES;
    if (guard?.exceedsQuota(costBytesMax) === true) return true;
    for (let i = 0; i < prefixQuotas.length; i++)
      if (prefixQuotas[i]!.liveBytes + costBytesMax > prefixQuotas[i]!.limitBytes) return true;
    return false;
  }

  /**
   * Returns the error with which to reject a write, or undefined to admit it. The request must be a well-formed put or
   * transaction.
   */
  refusal({ field, request, isPermitted }: Write, nowMs: number): EtcdError | undefined {
    const { store, guard, prefixQuotas, enforcesPrefixQuotas } = this.#parts;
    const txn = field === RequestField.Put ? txnOf(PutRequest.decode(request)) : TxnRequest.decode(request);
    const costBytes = txnCostBytes(txn);
    if (costBytes === 0) return undefined;
    const puts = [txn.success, txn.failure].map(putsOf);
    // Decompress the value only for a single put, which is what kube-apiserver sends. Decompressing many would let a
    // small request block the event loop.
    const inflate = puts.flat().length === 1 ? this.#parts.inflate : undefined;
    const branches = puts.map((branch) => branch.map((put) => keyUpdate(store, put, inflate)));
    const updates = branches.flat();
    guard?.prepare(costBytes, nowMs);
    const exceeded = prefixQuotas.filter((quota) => branches.some((branch) => quota.isExceededBy(branch)));
    const isGuarded = guard !== undefined && updates.some(({ key }) => guard.refuses(key, costBytes));
    if (exceeded.length === 0 && !isGuarded) return undefined;
    const isLimited = enforcesPrefixQuotas && exceeded.length > 0;
    if (!isPermitted(txn)) return isGuarded || isLimited ? etcdError("NoSpace") : undefined;
    for (const quota of exceeded) quota.exceededWrites++;
    const reason = isLimited ? exceeded[0]!.describe() : guard?.refusal(updates, costBytes);
    const { code, message } = ETCD_ERRORS.NoSpace;
    return reason === undefined ? undefined : new EtcdError("NoSpace", code, `${message}: ${reason}`);
  }

  /**
   * Whether {@link refusal} will reject this write. Called for a write that exceeds even the reserve above the quota:
   * if it is rejected here, it must not raise the NOSPACE alarm.
   */
  willRefuse(txn: TxnRequest, nowMs: number): boolean {
    const { guard } = this;
    if (guard === undefined) return false;
    const costBytes = txnCostBytes(txn);
    guard.prepare(costBytes, nowMs);
    return putsOf([...txn.success, ...txn.failure]).some(({ key }) => guard.refuses(latin1(key), costBytes));
  }
}

/** Collects the puts in `ops`, including those in both branches of nested transactions. */
function putsOf(ops: readonly RequestOp[]): PutRequest[] {
  return ops.flatMap(({ requestPut, requestTxn }) => {
    if (requestTxn !== undefined) return putsOf([...requestTxn.success, ...requestTxn.failure]);
    return requestPut === undefined ? [] : [requestPut];
  });
}
