/** Reads a call's revision and result from the first bytes of its response, which can be hundreds of megabytes long. */
import { idHex } from "../../../base/bytes.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { Reader } from "../../../base/proto/reader.ts";
import type { CallDetails } from "./finished-call.ts";

/** Enough bytes for the largest response header and the numeric field after it. */
export const RESPONSE_HEAD_BYTES = 64;

const HEADER_TAG = 0x0a;
const REVISION_TAG = 0x18;
/**
 * The tag of field 2 as a varint. Depending on the method, that field is `succeeded`, `deleted` or the lease's `ID`.
 */
const RESULT_TAG = 0x10;

export interface ResponseHead {
  readonly revision: number;
  readonly details: CallDetails | undefined;
}

/** Returns undefined if the bytes do not start with a complete response header. */
export function readResponseHead(methodName: string, bytes: Uint8Array): ResponseHead | undefined {
  if (bytes[0] !== HEADER_TAG) return undefined;
  const reader = new Reader(bytes, 1, bytes.length);
  try {
    const revision = readRevision(reader);
    const result = reader.at < reader.end && reader.tag() === RESULT_TAG ? reader.int64Big() : 0n;
    return { revision, details: resultDetails(methodName, result) };
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

function readRevision(reader: Reader): number {
  let revision = 0;
  const outer = reader.enter();
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === REVISION_TAG) revision = reader.int64();
    else reader.skip(tag);
  }
  reader.leave(outer);
  return revision;
}

function resultDetails(methodName: string, result: bigint): CallDetails | undefined {
  if (methodName === "Txn") return { succeeded: result !== 0n };
  if (methodName === "DeleteRange") return { deleted: Number(result) };
  return methodName === "LeaseGrant" ? { ID: idHex(result) } : undefined;
}
