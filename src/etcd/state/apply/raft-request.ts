/**
 * Hand-written codec for the payload of a normal Raft entry (etcd raft_internal.proto, InternalRaftRequest):
 *
 *   | tag(field) len | request, canonically encoded | tag(100) len | RequestHeader{ID=1, username=2, auth_revision=3} |
 *
 * The request's bytes (`canonical-request.ts`) are embedded without being decoded. When the entry is applied, only the
 * request itself is decoded.
 */
import { EMPTY_BYTES, utf8, utf8Text } from "../../../base/bytes.ts";
import { wrapInPlace } from "../../../base/memory/headroom.ts";
import {
  fieldEnd,
  sizeOfBytesField,
  sizeOfVarintField,
  tagAt,
  varintAt,
  varintLengthAt,
  writeBytesField,
  writeBytesFieldHeader,
  writeVarintField,
} from "../../../base/proto/field.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { allocateForEntry } from "../../../base/proto/slab.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../auth/auth-info.ts";

/** Field numbers of InternalRaftRequest: which request an entry holds. */
export const RequestField = {
  Range: 3,
  Put: 4,
  DeleteRange: 5,
  Txn: 6,
  Compaction: 7,
  LeaseGrant: 8,
  LeaseRevoke: 9,
  Alarm: 10,
  LeaseCheckpoint: 11,
  AuthEnable: 1000,
  AuthDisable: 1011,
  Authenticate: 1012,
  AuthStatus: 1013,
  AuthUserAdd: 1100,
  AuthUserDelete: 1101,
  AuthUserGet: 1102,
  AuthUserChangePassword: 1103,
  AuthUserGrantRole: 1104,
  AuthUserRevokeRole: 1105,
  AuthUserList: 1106,
  AuthRoleList: 1107,
  AuthRoleAdd: 1200,
  AuthRoleDelete: 1201,
  AuthRoleGet: 1202,
  AuthRoleGrantPermission: 1203,
  AuthRoleRevokePermission: 1204,
  ClusterVersionSet: 1300,
  ClusterMemberAttrSet: 1301,
  DowngradeInfoSet: 1302,
  DowngradeVersionTest: 9900,
} as const;
export type RequestField = (typeof RequestField)[keyof typeof RequestField];

const ID_FIELD = 1;
/**
 * The field of an InternalRaftRequest that holds an etcd v2 request. If the payload is a bare v2 request, field 2 is
 * its method.
 */
export const V2_FIELD = 2;
const HEADER_FIELD = 100;

/**
 * Builds the entry payload for an encoded request. Wraps the request in place if its buffer has free space around it,
 * and copies it otherwise. `identity` is the calling user, if authentication is enabled.
 */
export function encodeRaftRequest(
  field: RequestField,
  request: Uint8Array,
  id: bigint,
  identity: AuthInfo = NO_AUTH_INFO,
): Uint8Array {
  const username = identity.username === "" ? EMPTY_BYTES : utf8(identity.username);
  let headerSize = sizeOfVarintField(1, id);
  if (username.length > 0) headerSize += sizeOfBytesField(2, username.length);
  if (identity.revision !== 0) headerSize += sizeOfVarintField(3, identity.revision);
  const fieldSize = sizeOfBytesField(field, request.length);
  const headerFieldSize = sizeOfBytesField(HEADER_FIELD, headerSize);
  // Fields are in ascending order, as Go writes them: the header follows key-value requests, and precedes auth and
  // cluster requests.
  const inPlace = field < HEADER_FIELD ? wrapInPlace(request, fieldSize - request.length, headerFieldSize) : undefined;
  const out = inPlace ?? allocateForEntry(fieldSize + headerFieldSize);
  let at = 0;
  if (inPlace !== undefined) at = writeBytesFieldHeader(field, request.length, out, at) + request.length;
  else if (field < HEADER_FIELD) at = writeBytesField(field, request, out, at);
  at = writeBytesFieldHeader(HEADER_FIELD, headerSize, out, at);
  at = writeVarintField(1, id, out, at);
  if (username.length > 0) at = writeBytesField(2, username, out, at);
  if (identity.revision !== 0) at = writeVarintField(3, identity.revision, out, at);
  if (field > HEADER_FIELD) writeBytesField(field, request, out, at);
  return out;
}

/** Parses one entry payload. The reader is reused for every entry, and allocates nothing for a plain request. */
export class RaftRequestReader {
  /** The request's field number, or 0 if the payload has no request (an entry from a newer release). */
  field = 0;
  /** True for a request to the etcd v2 store, which `v2-request.ts` translates. */
  isV2 = false;
  /** The request's bytes: payload[start, end). */
  start = 0;
  end = 0;
  /** The request ID. The upper 16 bits identify the proposing member, and the lower 48 bits are a counter. */
  idPrefix = 0;
  idSuffix = 0;
  username = "";
  authRevision = 0;

  /** Throws ProtoError for a malformed payload, which in a committed entry means corruption. */
  read(payload: Uint8Array): void {
    this.field = 0;
    this.isV2 = false;
    this.start = 0;
    this.end = 0;
    this.idPrefix = 0;
    this.idSuffix = 0;
    this.username = "";
    this.authRevision = 0;
    for (let at = 0; at < payload.length;) {
      const next = fieldEnd(payload, at, payload.length);
      const tag = tagAt(payload, at);
      const field = tag >>> 3;
      let value = at + varintLengthAt(payload, at, next);
      if ((tag & 7) === 2) value += varintLengthAt(payload, value, next);
      if (field === HEADER_FIELD) this.#readHeader(payload, value, next);
      else if (field === ID_FIELD) this.#readId(payload, value);
      else {
        if (field === V2_FIELD) this.isV2 = true;
        this.field = field;
        this.start = value;
        this.end = next;
      }
      at = next;
    }
    if (this.start > this.end) throw new ProtoError("raft request is out of bounds");
  }

  #readHeader(payload: Uint8Array, from: number, end: number): void {
    for (let at = from; at < end;) {
      const next = fieldEnd(payload, at, end);
      const tag = tagAt(payload, at);
      const value = at + varintLengthAt(payload, at, next);
      if (tag === 8) {
        // The outer ID wins when it is set (entries of releases before 3.1).
        if (this.idPrefix === 0 && this.idSuffix === 0) this.#readId(payload, value);
      } else if (tag === 18)
        this.username = utf8Text(payload.subarray(value + varintLengthAt(payload, value, next), next));
      else if (tag === 24) this.authRevision = varintAt(payload, value);
      at = next;
    }
  }

  /** Splits a 64-bit varint into 16 and 48 bits without a bigint. */
  #readId(payload: Uint8Array, at: number): void {
    let low = 0;
    let high = 0;
    // The first seven varint bytes hold bits 0..48. Bit 48 belongs to the 16-bit member prefix.
    let scale = 1;
    let i = 0;
    for (; i < 7; i++) {
      const byte = payload[at + i]!;
      low += (byte & 127) * scale;
      scale *= 128;
      if (byte < 128) break;
    }
    if (i === 7) {
      let shift = 1;
      for (; i < 10; i++) {
        const byte = payload[at + i]!;
        high |= (byte & 127) << shift;
        if (byte < 128) break;
        shift += 7;
      }
    }
    const bit48 = low >= 2 ** 48 ? 1 : 0;
    this.idSuffix = low - bit48 * 2 ** 48;
    this.idPrefix = (high | bit48) & 0xffff;
  }
}

export interface LogRequest {
  readonly field: RequestField;
  readonly bytes: Uint8Array;
}
