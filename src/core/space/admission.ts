/**
 * The one decision that a write passes before it is proposed: may this caller grow these keys? It covers gRPC, the
 * gateway, locks and elections. Applying never asks it, so members with different views or settings cannot diverge.
 */
import { latin1 } from "../../base/bytes.ts";
import { ETCD_ERRORS, EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import type { Inflate } from "../../codec/kubernetes-frame.ts";
import { PutRequest, RequestOp, TxnRequest } from "../../proto/generated/rpc.ts";
import { KEY_VALUE_OVERHEAD_BYTES, txnCostBytes } from "../apply/quota-cost.ts";
import { RequestField } from "../apply/raft-request.ts";
import type { Store } from "../mvcc/store.ts";
import { keyUpdate } from "./key-update.ts";
import type { PrefixQuota } from "./prefix-quota.ts";
import type { QuotaGuard } from "./quota-guard.ts";

/** The shortest put within an encoded transaction. */
const PUT_BYTES_MIN = 7;

export interface AdmissionParts {
  readonly store: Store;
  readonly guard: QuotaGuard | undefined;
  readonly prefixQuotas: readonly PrefixQuota[];
  /** If false, writes beyond a prefix quota are only counted. */
  readonly enforcesPrefixQuotas: boolean;
  readonly inflate: Inflate;
}

export interface Write {
  readonly field: RequestField;
  readonly request: Uint8Array;
  /** Whether the caller may make the request. Others learn no sizes, and use up no allowance. */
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

  /** False for nearly all writes: they are far from every limit, and need no {@link refusal}. Allocates nothing. */
  concerns(field: RequestField, requestBytes: number): boolean {
    if (field !== RequestField.Put && field !== RequestField.Txn) return false;
    const { guard, prefixQuotas } = this;
    const putsMax = field === RequestField.Put ? 1 : requestBytes / PUT_BYTES_MIN;
    const costBytesMax = requestBytes + putsMax * KEY_VALUE_OVERHEAD_BYTES;
    if (guard?.exceedsQuota(costBytesMax) === true) return true;
    for (let i = 0; i < prefixQuotas.length; i++)
      if (prefixQuotas[i]!.liveBytes + costBytesMax > prefixQuotas[i]!.limitBytes) return true;
    return false;
  }

  /** Undefined if the write is admitted. The request is a well-formed put or transaction. */
  refusal({ field, request, isPermitted }: Write, nowMs: number): EtcdError | undefined {
    const { store, guard, prefixQuotas, enforcesPrefixQuotas } = this.#parts;
    const txn = field === RequestField.Put ? txnOf(PutRequest.decode(request)) : TxnRequest.decode(request);
    const costBytes = txnCostBytes(txn);
    if (costBytes === 0) return undefined;
    const puts = [txn.success, txn.failure].map(putsOf);
    // The API server sends one put at a time. Inflating many would let a small request hold the event loop.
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

  /** Whether {@link refusal} will refuse a write that exceeds even the reserve, which then must not raise the alarm. */
  willRefuse(txn: TxnRequest, nowMs: number): boolean {
    const { guard } = this;
    if (guard === undefined) return false;
    const costBytes = txnCostBytes(txn);
    guard.prepare(costBytes, nowMs);
    return putsOf([...txn.success, ...txn.failure]).some(({ key }) => guard.refuses(latin1(key), costBytes));
  }
}

/** The transaction that does just this put. */
export function txnOf(requestPut: PutRequest): TxnRequest {
  return TxnRequest.create({ success: [RequestOp.create({ requestPut })] });
}

/** Both branches of a nested transaction count. */
function putsOf(ops: readonly RequestOp[]): PutRequest[] {
  return ops.flatMap(({ requestPut, requestTxn }) => {
    if (requestTxn !== undefined) return putsOf([...requestTxn.success, ...requestTxn.failure]);
    return requestPut === undefined ? [] : [requestPut];
  });
}
