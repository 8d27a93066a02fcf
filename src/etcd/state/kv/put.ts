/** Execution of a put (etcd server/etcdserver/txn/put.go). */
import { EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { PutRequest } from "../../../base/proto/generated/rpc.ts";
import { putBytes, sizeOfDelimited } from "../../../base/proto/writer.ts";
import { KeyValueReader } from "../mvcc/key-value.ts";
import type { StagedWrite } from "../mvcc/staged-write.ts";
import type { Store } from "../mvcc/store.ts";
import { Applied } from "./applied.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import { putRevisionHeader, type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";
import type { ResponseBudget } from "./response-limit.ts";

/**
 * Puts one key in a transaction of its own. `header` is undefined if no caller on this member is waiting, and then no
 * response is built. Throws LeaseNotFound, or KeyNotFound if ignore_value or ignore_lease refers to a missing key.
 * Nothing is written in those cases.
 */
export function applyPut(store: Store, request: PutRequest, header: ResponseHeaderEncoder | undefined): Applied {
  checkLease(store, request);
  const key = latin1(request.key);
  const needsPrevious = request.prevKv || request.ignoreValue || request.ignoreLease;
  const previous = needsPrevious ? store.get(key, store.revision) : undefined;
  if (previous === undefined && (request.ignoreValue || request.ignoreLease)) throw etcdError("KeyNotFound");
  store.beginWrite();
  writePut(store, key, request, previous);
  const events = store.endWrite();
  const { revision } = store;
  if (header === undefined) return new Applied(undefined, events, revision);
  const shown = request.prevKv ? previous : undefined;
  if (shown === undefined) return new Applied(header.response(revision), events, revision);
  const size = header.size(revision) + 1 + sizeOfDelimited(shown.length);
  const response = header.allocate(size);
  header.put(response, putPrevious(response, size, shown), revision);
  return new Applied(response, events, revision);
}

/** Throws LeaseNotFound when the request names a lease that does not exist. */
function checkLease(store: Store, request: PutRequest): void {
  if (request.lease !== 0n && !store.leases.has(request.lease)) throw etcdError("LeaseNotFound");
}

/** Checks a transaction's put against the state before the transaction. Throws LeaseNotFound or KeyNotFound. */
export function checkPutOp(store: Store, request: PutRequest): void {
  checkLease(store, request);
  if (!request.ignoreValue && !request.ignoreLease) return;
  store.counts.ranges++;
  if (store.index.get(latin1(request.key))?.isLive !== true) throw etcdError("KeyNotFound");
}

/** The result of a put within a transaction. */
export class PutOpResult {
  readonly revision: number;
  /** The previous KeyValue, as a view of stored bytes. */
  readonly prevKv: Uint8Array | undefined;
  /** The prev_kv field already encoded, which a transaction that spans several turns provides instead of `prevKv`. */
  readonly encoded: EncodedChunks | undefined;

  constructor(revision: number, prevKv: Uint8Array | undefined, encoded?: EncodedChunks) {
    this.revision = revision;
    this.prevKv = prevKv;
    this.encoded = encoded;
  }
}

/** Executes a put within an open transaction. The request must have passed `checkPutOp`. */
export function executePutOp(store: Store | StagedWrite, request: PutRequest): PutOpResult {
  const key = latin1(request.key);
  const needsPrevious = request.prevKv || request.ignoreValue || request.ignoreLease;
  const previous = needsPrevious ? store.get(key, store.readRevision) : undefined;
  writePut(store, key, request, previous);
  return new PutOpResult(store.readRevision, request.prevKv ? previous : undefined);
}

/**
 * Like {@link executePutOp}, but the result stays valid after this turn. `responseBudget` is undefined if no caller is
 * waiting for the response.
 */
export function stagePutOp(
  write: StagedWrite,
  request: PutRequest,
  responseBudget: ResponseBudget | undefined,
): PutOpResult {
  const { revision, prevKv } = executePutOp(write, request);
  if (prevKv === undefined || responseBudget === undefined) return new PutOpResult(revision, undefined);
  const size = 1 + sizeOfDelimited(prevKv.length);
  const encoded = new EncodedChunks();
  if (responseBudget.take(size)) {
    const field = new Uint8Array(size);
    putPrevious(field, size, prevKv);
    encoded.add(field);
  } else encoded.skip(size);
  return new PutOpResult(revision, undefined, encoded);
}

function writePut(
  store: Store | StagedWrite,
  key: string,
  request: PutRequest,
  previous: Uint8Array | undefined,
): void {
  let { value, lease } = request;
  if (request.prevKv || request.ignoreValue || request.ignoreLease) store.counts.ranges++;
  if (request.ignoreValue || request.ignoreLease) {
    const kv = new KeyValueReader();
    // `previous` is missing only if an earlier unbounded deletion in the same transaction removed the key, which
    // validation allows. The value and lease are then empty.
    // DIVERGES: etcd 3.7.1 panics here, on every member (ADR 0011).
    kv.parse(previous ?? EMPTY_BYTES);
    if (request.ignoreValue) ({ value } = kv);
    // A corrupt database may have lost the lease but kept its key.
    // DIVERGES: etcd 3.7.1 panics in that case, and again at every start.
    if (request.ignoreLease) lease = store.leases.has(kv.lease) ? kv.lease : 0n;
  }
  store.put(key, request.key, value, lease);
}

export function putOpSize(result: PutOpResult): number {
  const { revision, prevKv, encoded } = result;
  const prevBytes = prevKv === undefined ? 0 : 1 + sizeOfDelimited(prevKv.length);
  return revisionHeaderSize(revision) + (encoded?.length ?? prevBytes);
}

/** Writes the PutResponse of a transaction's operation, except the bytes in `result.encoded`. */
export function putPutOp(result: PutOpResult, into: Uint8Array, at: number): number {
  const { prevKv } = result;
  return putRevisionHeader(into, prevKv === undefined ? at : putPrevious(into, at, prevKv), result.revision);
}

function putPrevious(into: Uint8Array, at: number, previous: Uint8Array): number {
  at = putBytes(into, at, previous);
  into[--at] = 0x12;
  return at;
}
