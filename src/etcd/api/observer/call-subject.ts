/**
 * Extracts the keys and names that a request refers to. Only listed fields are extracted, so secrets are left out by
 * default.
 */
import { EMPTY_BYTES, idHex, latin1 } from "../../../base/bytes.ts";
import { truncateForLog } from "../../../base/io/logger.ts";
import type { ResignRequest } from "../../../base/proto/generated/election.ts";
import type { LockRequest } from "../../../base/proto/generated/lock.ts";
import type {
  AuthRoleGrantPermissionRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { isTxnReadonly } from "../../state/kv/txn.ts";
import { hasTooManyOps } from "../../state/kv/txn-size.ts";
import type { CallDetails, CallKind, KeyAccess } from "./finished-call.ts";

export interface CallSubject {
  readonly kind: CallKind;
  readonly keys: readonly KeyAccess[];
  readonly details?: CallDetails | undefined;
  /** The keys in each branch of a transaction. For a transaction, `keys` holds the compared keys. */
  readonly branches?: { readonly success: readonly KeyAccess[]; readonly failure: readonly KeyAccess[] };
}

interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}

const WRITES = /^(Put|DeleteRange|Txn|LeaseGrant|LeaseRevoke|Lock|Unlock|Campaign|Proclaim|Resign)$/;
const READS = /^(Range|RangeStream|Watch|Lease(KeepAlive|TimeToLive|Leases)|Leader|Observe|MemberList|(Auth)?Status)$/;
const DETAILS = /^(ID|TTL|name|user|role|peerURLs|isLearner|revision|action|memberID|alarm|targetID|version)$/;
const PERMISSION_NAMES = ["READ", "WRITE", "READWRITE"];

export function kindOf({ name }: MethodInfo): CallKind {
  if (WRITES.test(name)) return "write";
  return READS.test(name) ? "read" : "admin";
}

export function keyAccess(op: KeyAccess["op"], { key, rangeEnd = EMPTY_BYTES }: KeyRange): KeyAccess {
  return { op, key: latin1(key), rangeEnd: rangeEnd.length === 0 ? "" : latin1(rangeEnd) };
}

/**
 * Returns undefined for a request that the handler will reject as malformed or too large. The result holds no view of
 * `message`.
 */
export function subjectOf(method: MethodInfo, message: Uint8Array, txnOpsMax: number): CallSubject | undefined {
  if (method.name === "Txn" && hasTooManyOps(message, txnOpsMax)) return undefined;
  try {
    return decodedSubject(method, method.request.decode(message));
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

function decodedSubject(method: MethodInfo, request: object): CallSubject {
  switch (method.name) {
    case "Put": {
      const put = request as PutRequest;
      const details = put.lease === 0n ? undefined : { lease: idHex(put.lease) };
      return { kind: "write", keys: [keyAccess("put", put)], details };
    }
    case "DeleteRange":
    case "Unlock":
      return { kind: "write", keys: [keyAccess("delete", request as KeyRange)] };
    case "Range":
    case "RangeStream":
      return { kind: "read", keys: [keyAccess("get", request as KeyRange)] };
    case "Txn": {
      const txn = request as TxnRequest;
      const branches = { success: txn.success.flatMap(operationKeys), failure: txn.failure.flatMap(operationKeys) };
      return { kind: isTxnReadonly(txn) ? "read" : "write", keys: comparedKeys(txn), branches };
    }
    case "Lock":
    case "Campaign":
      return { kind: "write", keys: [waiterKeys("put", request as LockRequest)] };
    case "Leader":
    case "Observe":
      return { kind: "read", keys: [waiterKeys("get", request as LockRequest)] };
    case "Proclaim":
    case "Resign": {
      const { leader } = request as ResignRequest;
      return { kind: "write", keys: leader ? [keyAccess(method.name === "Resign" ? "delete" : "put", leader)] : [] };
    }
    default:
      return namedSubject(method, request);
  }
}

function namedSubject(method: MethodInfo, request: object): CallSubject {
  const details: Record<string, string | number | boolean> = {};
  for (const field of method.request.fields.filter(({ name }) => DETAILS.test(name))) {
    const value = Reflect.get(request, field.property) as string | string[] | number | bigint | boolean;
    if (typeof value === "bigint") details[field.name] = idHex(value);
    else if (typeof value === "number") details[field.name] = field.enum?.nameByValue.get(value) ?? value;
    else details[field.name] = typeof value === "boolean" ? value : truncateForLog(String(value));
  }
  const { perm } = request as Partial<AuthRoleGrantPermissionRequest>;
  if (perm !== undefined) details.permission = PERMISSION_NAMES[perm.permType] ?? perm.permType;
  const range = method.name === "RoleRevokePermission" ? (request as KeyRange) : perm;
  return {
    kind: details.action === "GET" ? "read" : kindOf(method),
    keys: range === undefined ? [] : [keyAccess("permission", range)],
    details: Object.keys(details).length === 0 ? undefined : details,
  };
}

/** Locks and elections keep one key for each waiter under `name/`. */
function waiterKeys(op: KeyAccess["op"], { name }: LockRequest): KeyAccess {
  return { op, key: `${latin1(name)}/`, rangeEnd: `${latin1(name)}0` };
}

function comparedKeys({ compare }: TxnRequest): KeyAccess[] {
  return compare.map((comparison) => keyAccess("compare", comparison));
}

function operationKeys({ requestPut, requestDeleteRange, requestRange, requestTxn }: RequestOp): KeyAccess[] {
  if (requestPut !== undefined) return [keyAccess("put", requestPut)];
  if (requestDeleteRange !== undefined) return [keyAccess("delete", requestDeleteRange)];
  if (requestRange !== undefined) return [keyAccess("get", requestRange)];
  if (requestTxn === undefined) return [];
  return [...requestTxn.success, ...requestTxn.failure].flatMap(operationKeys).concat(comparedKeys(requestTxn));
}
