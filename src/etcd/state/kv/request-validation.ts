/**
 * Validates a request before it is proposed or served (etcd server/etcdserver/api/v3rpc/key.go), and throws the same
 * errors as etcd. Checks that need the store are made when the request is executed.
 */
import { type EtcdErrorName, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { Reader } from "../../../base/proto/reader.ts";
import { hasDuplicateKey } from "./duplicate-keys.ts";
import { hasRevisionFilters, isDefaultOrdering } from "./range-order.ts";

const SORT_ORDER_MAX = 2;
const SORT_TARGET_MAX = 4;

export function checkRangeRequest(request: RangeRequest): void {
  if (request.key.length === 0) throw etcdError("EmptyKey");
  if (request.sortOrder < 0 || request.sortOrder > SORT_ORDER_MAX) throw etcdError("InvalidSortOption");
  if (request.sortTarget < 0 || request.sortTarget > SORT_TARGET_MAX) throw etcdError("InvalidSortOption");
}

export function checkRangeStreamRequest(request: RangeRequest): void {
  checkRangeRequest(request);
  if (!isDefaultOrdering(request)) {
    throw textError(GrpcCode.Unimplemented, "RangeStream does not support custom sort orders");
  }
  if (hasRevisionFilters(request)) {
    throw textError(GrpcCode.Unimplemented, "RangeStream does not support revision filters");
  }
}

/** The rules for a put. They take scalars, so that an encoded request is checked without being decoded. */
function putFault(
  keyBytes: number,
  valueBytes: number,
  hasLease: boolean,
  ignoreValue: boolean,
  ignoreLease: boolean,
): EtcdErrorName | undefined {
  if (keyBytes === 0) return "EmptyKey";
  if (ignoreValue && valueBytes !== 0) return "ValueProvided";
  return ignoreLease && hasLease ? "LeaseProvided" : undefined;
}

export function checkPutRequest({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  const fault = putFault(key.length, value.length, lease !== 0n, ignoreValue, ignoreLease);
  if (fault !== undefined) throw etcdError(fault);
}

/**
 * Like {@link checkPutRequest}, for an encoded request that is proposed without being decoded. Returns the name of the
 * error, or undefined for a valid request. Throws ProtoError on malformed bytes.
 */
export function putRequestFault(bytes: Uint8Array, start: number, end: number): EtcdErrorName | undefined {
  const reader = new Reader(bytes, start, end);
  let keyBytes = 0;
  let valueBytes = 0;
  let hasLease = false;
  let ignoreValue = false;
  let ignoreLease = false;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    switch (tag) {
      case 0x0a:
        keyBytes = reader.length();
        reader.at += keyBytes;
        break;
      case 0x12:
        valueBytes = reader.length();
        reader.at += valueBytes;
        break;
      case 0x18:
        hasLease = reader.int64() !== 0;
        break;
      case 0x28:
        ignoreValue = reader.bool();
        break;
      case 0x30:
        ignoreLease = reader.bool();
        break;
      default:
        reader.skip(tag);
    }
  }
  return putFault(keyBytes, valueBytes, hasLease, ignoreValue, ignoreLease);
}

export function checkDeleteRangeRequest(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw etcdError("EmptyKey");
}

/**
 * `txnOpsMax` is etcd's max-txn-ops (128 by default). A nested transaction may use only what its ancestors leave of
 * that limit.
 */
export function checkTxnRequest(request: TxnRequest, txnOpsMax: number): void {
  checkTxnOps(request, txnOpsMax);
  if (hasDuplicateKey(request.success) || hasDuplicateKey(request.failure)) throw etcdError("DuplicateKey");
}

function checkTxnOps(request: TxnRequest, txnOpsMax: number): void {
  const ops = Math.max(request.compare.length, request.success.length, request.failure.length);
  if (ops > txnOpsMax) throw etcdError("TooManyOps");
  for (const compare of request.compare) if (compare.key.length === 0) throw etcdError("EmptyKey");
  for (const op of request.success) checkRequestOp(op, txnOpsMax - ops);
  for (const op of request.failure) checkRequestOp(op, txnOpsMax - ops);
}

function checkRequestOp(op: RequestOp, txnOpsMax: number): void {
  if (op.requestRange !== undefined) checkRangeRequest(op.requestRange);
  else if (op.requestPut !== undefined) checkPutRequest(op.requestPut);
  else if (op.requestDeleteRange !== undefined) checkDeleteRangeRequest(op.requestDeleteRange);
  else if (op.requestTxn !== undefined) checkTxnOps(op.requestTxn, txnOpsMax);
  else throw etcdError("KeyNotFound");
}
