/**
 * Summarizes a request for logging, as one line in protobuf's text format. Values are replaced by their sizes, and
 * passwords and tokens are omitted (etcd api/etcdserverpb/raft_internal_stringer.go).
 *
 *   header:<ID:3632562852862290438 > put:<key:"foo" value_size:3 >
 */
import { unreachable } from "../../../base/assert.ts";
import { concatBytes, latin1, totalLength } from "../../../base/bytes.ts";
import { truncateForLog, withUserForLog } from "../../../base/io/logger.ts";
import { fieldEnd, sizeOfBytesField, writeBytesFieldHeader } from "../../../base/proto/field.ts";
import { InternalRaftRequest } from "../../../base/proto/generated/raft-internal.ts";
import type { FieldInfo, MessageCodec } from "../../../base/proto/message-codec.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { Reader } from "../../../base/proto/reader.ts";

/** Fields that are never printed. */
const SECRET: ReadonlySet<string> = new Set(["password", "hashedPassword", "simple_token", "token", "hashed_password"]);
/** The requests whose `name` or `user` is a user name. */
const ABOUT_USER = /^(auth_user_|authenticate$)/;

/**
 * The maximum length of a summary.
 * DIVERGES: etcd logs whole requests. A request with 60,000 operations makes a line of megabytes, which blocks every
 * member for a fifth of a second.
 */
const CHARACTERS_MAX = 64 * 1024;
/**
 * The maximum number of fields to decode. That is enough to fill a summary, unless the fields are unknown or
 * duplicates.
 */
const FIELDS_MAX = 16 * 1024;

/** Returns the summary of any message. A truncated summary ends with three dots. */
export function requestSummary<M extends object>(codec: MessageCodec<M>, message: M): string {
  const text = fieldsText(codec as unknown as MessageCodec<object>, message, CHARACTERS_MAX);
  return truncateForLog(text, CHARACTERS_MAX);
}

/**
 * Summarizes an encoded message that is given in parts, decoding only as much as a summary can show. Throws ProtoError.
 */
export function encodedSummary<M extends object>(codec: MessageCodec<M>, ...parts: Uint8Array[]): string {
  const firsts = parts.map((part) => firstFields(codec.fields, part, FIELDS_MAX));
  const summary = requestSummary(codec, codec.decode(concatBytes(parts.map((part, at) => firsts[at] ?? part))));
  return summary.length <= CHARACTERS_MAX && firsts.some((first) => first !== undefined) ? `${summary}...` : summary;
}

/**
 * Summarizes a log entry's payload. Never throws: a request that was applied successfully may still exceed the nesting
 * limit once it is wrapped in InternalRaftRequest.
 */
export function raftRequestSummary(payload: Uint8Array): string {
  try {
    // The header, which names the user, is encoded after the request. Pass it separately so that it survives
    // truncation.
    const headerStart = fieldEnd(payload, 0, payload.length);
    return encodedSummary(InternalRaftRequest, payload.subarray(0, headerStart), payload.subarray(headerStart));
  } catch (error) {
    if (error instanceof ProtoError) return `size:${payload.length} (${error.message})`;
    throw error;
  }
}

/** Formats the fields of a message, and stops once the text is longer than the given number of characters. */
function fieldsText(codec: MessageCodec<object>, message: object, charactersLeft: number): string {
  let out = "";
  for (const field of codec.fields) {
    const value = (message as Record<string, unknown>)[field.property];
    if (value === undefined || SECRET.has(field.name) || (field.oneof === undefined && isZero(value))) continue;
    for (const element of field.repeated ? (value as readonly unknown[]) : [value]) {
      out += fieldText(field, element, charactersLeft - out.length);
      if (out.length > charactersLeft) return out;
    }
  }
  return out;
}

function isZero(value: unknown): boolean {
  return value instanceof Uint8Array ? value.length === 0 : !value;
}

function fieldText(field: FieldInfo, value: unknown, charactersLeft: number): string {
  switch (field.kind) {
    case "message": {
      const message = ABOUT_USER.test(field.name) ? withUserForLog(value as object) : (value as object);
      return `${field.name}:<${fieldsText(field.message!(), message, charactersLeft)}> `;
    }
    case "bytes":
      if (field.name === "value") return `value_size:${(value as Uint8Array).length} `;
      return `${field.name}:"${bytesText((value as Uint8Array).subarray(0, charactersLeft))}" `;
    case "string":
      return `${field.name}:${JSON.stringify((value as string).slice(0, charactersLeft))} `;
    case "enum":
      return `${field.name}:${field.enum!.nameByValue.get(value as number) ?? String(value)} `;
    case "bool":
    case "int32":
    case "uint32":
    case "int64":
    case "uint64":
      return `${field.name}:${String(value)} `;
    default:
      return unreachable(field.kind);
  }
}

/** Escapes bytes as protobuf's text format does: printable ASCII stays, and other bytes are written in octal. */
function bytesText(bytes: Uint8Array): string {
  const out = new Uint8Array(4 * bytes.length);
  let at = 0;
  for (const byte of bytes) {
    if (byte >= 0x20 && byte < 0x7f) {
      if (byte === 0x22 || byte === 0x5c) out[at++] = 0x5c;
      out[at++] = byte;
    } else {
      out[at++] = 0x5c;
      out[at++] = 0x30 + (byte >> 6);
      out[at++] = 0x30 + ((byte >> 3) & 7);
      out[at++] = 0x30 + (byte & 7);
    }
  }
  return latin1(out.subarray(0, at));
}

const DELIMITED = 2;

/**
 * Truncates an encoded message to its first `fieldsMax` fields, counted at every depth, so that it is still a valid
 * message. Returns undefined if the message has no more fields than that. Throws ProtoError.
 *
 * A request of 1.5 MB can hold 750,000 fields. Decoding them all would take tenths of a second on every member, for
 * each log line.
 */
function firstFields(fields: readonly FieldInfo[], message: Uint8Array, fieldsMax: number): Uint8Array | undefined {
  const reader = new Reader(message, 0, message.length);
  let fieldsLeft = fieldsMax;
  const cut = (known: readonly FieldInfo[]): Uint8Array[] | undefined => {
    const start = reader.at;
    while (reader.at < reader.end) {
      const fieldStart = reader.at;
      if (fieldsLeft-- === 0) return [message.subarray(start, fieldStart)];
      const tag = reader.tag();
      const inner = known.find(({ number }) => tag === number * 8 + DELIMITED)?.message;
      if (inner === undefined) {
        reader.skip(tag);
        continue;
      }
      const outer = reader.enter();
      const chunks = cut(inner().fields);
      if (chunks !== undefined)
        return [message.subarray(start, fieldStart), fieldHeader(tag >>> 3, totalLength(chunks)), ...chunks];
      reader.leave(outer);
    }
    return undefined;
  };
  const chunks = cut(fields);
  return chunks && concatBytes(chunks);
}

function fieldHeader(fieldNumber: number, length: number): Uint8Array {
  const header = new Uint8Array(sizeOfBytesField(fieldNumber, length) - length);
  writeBytesFieldHeader(fieldNumber, length, header, 0);
  return header;
}
