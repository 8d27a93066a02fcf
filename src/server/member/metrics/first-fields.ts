/**
 * The beginning of an encoded message, as a message: for summaries, which show little of it. 1.5 MB hold up to 750,000
 * fields, and to decode them takes some tenths of a second on every member, for each line of the log.
 */
import { concatBytes, totalLength } from "../../../base/bytes.ts";
import { sizeOfBytesField, writeBytesFieldHeader } from "../../../proto/field.ts";
import type { FieldInfo } from "../../../proto/message-codec.ts";
import { Reader } from "../../../proto/reader.ts";

const DELIMITED = 2;

/** Undefined when it has no more than `fieldsMax`, counted at every depth. Throws ProtoError. */
export function firstFields(
  fields: readonly FieldInfo[],
  message: Uint8Array,
  fieldsMax: number,
): Uint8Array | undefined {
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
      const pieces = cut(inner().fields);
      if (pieces !== undefined)
        return [message.subarray(start, fieldStart), fieldHeader(tag >>> 3, totalLength(pieces)), ...pieces];
      reader.leave(outer);
    }
    return undefined;
  };
  const pieces = cut(fields);
  return pieces && concatBytes(pieces);
}

function fieldHeader(fieldNumber: number, length: number): Uint8Array {
  const header = new Uint8Array(sizeOfBytesField(fieldNumber, length) - length);
  writeBytesFieldHeader(fieldNumber, length, header, 0);
  return header;
}
