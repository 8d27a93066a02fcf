/**
 * Estimates how many bytes a request adds to the database, for the quota (etcd server/storage/quota.go). The estimates
 * are the same on every member.
 */
import { type PutRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { Backend } from "../mvcc/backend.ts";

export const KEY_VALUE_OVERHEAD_BYTES = 256;
export const LEASE_COST_BYTES = 64;

export function putCostBytes(request: PutRequest): number {
  return KEY_VALUE_OVERHEAD_BYTES + request.key.length + request.value.length;
}

/** Returns the cost of the more expensive branch, or 0 if the transaction has no put. */
export function txnCostBytes(request: TxnRequest): number {
  return Math.max(opsCostBytes(request.success), opsCostBytes(request.failure));
}

function opsCostBytes(ops: readonly RequestOp[]): number {
  let bytes = 0;
  for (const op of ops) {
    if (op.requestPut !== undefined) bytes += putCostBytes(op.requestPut);
    else if (op.requestTxn !== undefined) bytes += txnCostBytes(op.requestTxn);
  }
  return bytes;
}

/** A database file of this many times the quota counts as full, however little data it holds. */
const FILE_QUOTAS_MAX = 3;

/**
 * The size that the quota limits: the pages that hold data, but at least the file size divided by
 * {@link FILE_QUOTAS_MAX}.
 * DIVERGES: etcd counts the whole file, with its free pages and those that only an open read snapshot needs (ADR 0058).
 */
export function countedBytes({ dataBytes, sizeBytes }: Pick<Backend, "dataBytes" | "sizeBytes">): number {
  return Math.max(dataBytes, Math.floor(sizeBytes / FILE_QUOTAS_MAX));
}

/**
 * The "reserve": extra space above the quota, for writes to the key prefixes that did not fill the database
 * (`quota-guard.ts`).
 */
export interface QuotaReserve {
  readonly reserveBytes: number;
  /** Whether a write that exceeds the quota fits into the reserve. */
  hasSpace(costBytes: number): boolean;
}

/** The quota on {@link countedBytes}; disabled when negative. */
export class BackendQuota {
  readonly bytesMax: number;
  readonly #reserve: QuotaReserve | undefined;

  constructor(bytesMax: number, reserve?: QuotaReserve) {
    this.bytesMax = bytesMax;
    this.#reserve = reserve;
  }

  /** The most data that is ever admitted: the quota and its reserve. */
  get ceilingBytes(): number {
    return this.bytesMax < 0 ? Number.POSITIVE_INFINITY : this.bytesMax + (this.#reserve?.reserveBytes ?? 0);
  }

  /** Whether a request of `costBytes` fits into the quota or its reserve. A request that adds nothing always fits. */
  hasSpace(sizeBytes: number, costBytes: number): boolean {
    if (costBytes === 0 || this.bytesMax < 0 || sizeBytes + costBytes < this.bytesMax) return true;
    return this.#reserve?.hasSpace(costBytes) === true;
  }
}

/** Wraps a put in a transaction with that one operation. */
export function txnOf(requestPut: PutRequest): TxnRequest {
  return TxnRequest.create({ success: [RequestOp.create({ requestPut })] });
}
