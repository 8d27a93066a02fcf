/**
 * The results of a transaction, and their encoding. An operation's header has only a revision, and a nested
 * transaction's header is empty.
 *
 *   TxnResponse := header | 10 01 (succeeded) | (1a length ResponseOp)*        ResponseOp := tag length response
 */

import { putUint32, sizeOfDelimited } from "../../../base/proto/writer.ts";
import { DeleteRangeResult, deleteRangeOpSize, putDeleteRangeOp } from "./delete-range.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import type { HeaderField } from "./large-response.ts";
import { PutOpResult, putOpSize, putPutOp } from "./put.ts";
import { putRangeOp, RangeResult, rangeOpSize } from "./range.ts";
import { putRevisionHeader, type ResponseHeaderEncoder, revisionHeaderSize } from "./response-header.ts";
import type { UnreadList } from "./unread-list.ts";

/** The result of one operation. Undefined for an operation that is empty or was skipped. */
export type OpResult = RangeResult | PutOpResult | DeleteRangeResult | TxnResult | undefined;

export class TxnResult {
  readonly succeeded: boolean;
  readonly ops: readonly OpResult[];
  /** Total encoded size of the operations' responses. */
  readonly opsSize: number;
  /** Whether any result, at any depth, was already encoded during execution (its `encoded` field is set). */
  readonly hasEncoded: boolean;

  constructor(succeeded: boolean, ops: readonly OpResult[]) {
    this.succeeded = succeeded;
    this.ops = ops;
    let size = 0;
    for (const op of ops) size += 1 + sizeOfDelimited(responseOpSize(op));
    this.opsSize = size;
    this.hasEncoded = ops.some(hasEncoded);
  }

  /** The size of the response without its header. */
  get bodySize(): number {
    return (this.succeeded ? 2 : 0) + this.opsSize;
  }
}

function hasEncoded(op: OpResult): boolean {
  return op instanceof TxnResult ? op.hasEncoded : op?.encoded !== undefined;
}

/** The range results, at any depth, whose values are read only when they are sent (`unread-list.ts`). */
export function unreadListsOf(op: OpResult): UnreadList[] {
  return op instanceof TxnResult ? op.ops.flatMap(unreadListsOf) : (op?.encoded?.unreadLists ?? []);
}

/** The encoded size of a ResponseOp. */
function responseOpSize(op: OpResult): number {
  return op === undefined ? 0 : 1 + sizeOfDelimited(responseSize(op));
}

function responseSize(op: NonNullable<OpResult>): number {
  if (op instanceof RangeResult) return rangeOpSize(op);
  if (op instanceof PutOpResult) return putOpSize(op);
  if (op instanceof DeleteRangeResult) return deleteRangeOpSize(op);
  return revisionHeaderSize(0) + op.bodySize;
}

/**
 * Writes an operation's field so that it ends at offset `at`, and returns its start offset. The field's last
 * `trailingBytes` bytes are counted in its length but not written: they are an already encoded result, or a nested
 * transaction's operations.
 */
function putOpField(op: OpResult, into: Uint8Array, at: number, trailingBytes: number): number {
  const end = at + trailingBytes;
  if (op !== undefined) {
    let tag: number;
    if (op instanceof RangeResult) {
      tag = 0x0a;
      at = putRangeOp(op, into, at);
    } else if (op instanceof PutOpResult) {
      tag = 0x12;
      at = putPutOp(op, into, at);
    } else if (op instanceof DeleteRangeResult) {
      tag = 0x1a;
      at = putDeleteRangeOp(op, into, at);
    } else {
      tag = 0x22;
      at = putRevisionHeader(into, trailingBytes === 0 ? putTxnBody(op, into, at) : putSucceeded(op, into, at), 0);
    }
    at = putUint32(into, at, end - at);
    into[--at] = tag;
  }
  at = putUint32(into, at, end - at);
  into[--at] = 0x1a;
  return at;
}

function putTxnBody(result: TxnResult, into: Uint8Array, at: number): number {
  const { ops } = result;
  for (let i = ops.length - 1; i >= 0; i--) at = putOpField(ops[i], into, at, 0);
  return putSucceeded(result, into, at);
}

function putSucceeded({ succeeded }: TxnResult, into: Uint8Array, at: number): number {
  if (succeeded) {
    into[--at] = 1;
    into[--at] = 0x10;
  }
  return at;
}

/** Encodes the response into one buffer. `result.hasEncoded` must be false. */
export function encodeTxnResponse(result: TxnResult, header: ResponseHeaderEncoder, revision: number): Uint8Array {
  const size = header.size(revision) + result.bodySize;
  const response = header.allocate(size);
  header.put(response, putTxnBody(result, response, size), revision);
  return response;
}

/**
 * Like {@link encodeTxnResponse}, but returns chunks, so that already encoded results are not copied.
 * `refuseWriteResponse` must have accepted the response's size.
 */
export function txnResponseChunks(result: TxnResult, header: HeaderField, revision: number): EncodedChunks {
  const head = new Uint8Array(header.size(revision) + result.bodySize - result.opsSize);
  header.put(head, putSucceeded(result, head, head.length), revision);
  const response = new EncodedChunks();
  response.add(head);
  addOps(result, response);
  return response;
}

function addOps({ ops }: TxnResult, response: EncodedChunks): void {
  for (const op of ops) {
    const encoded = op instanceof TxnResult ? undefined : op?.encoded;
    const trailingBytes = op instanceof TxnResult ? op.opsSize : (encoded?.length ?? 0);
    const front = new Uint8Array(1 + sizeOfDelimited(responseOpSize(op)) - trailingBytes);
    putOpField(op, front, front.length, trailingBytes);
    response.add(front);
    if (op instanceof TxnResult) addOps(op, response);
    else if (encoded !== undefined) response.addAll(encoded);
  }
}
