/**
 * Splits the body of a gRPC stream into the top-level protobuf fields of its messages. Only one field is buffered at a
 * time, so a message may exceed the available memory, such as a watch response with a million events.
 *
 *   body    := (0x00 length32 field*)*
 *   field   := tag varint | tag length bytes
 */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { varintAt, varintLengthAt } from "../../../base/proto/field.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { ENVELOPE_BYTES } from "./envelope.ts";

export interface Field {
  readonly number: number;
  /** The value, if this is a varint field. */
  readonly value: number;
  /** The contents, if this is a length-delimited field. It may be a view of a pushed chunk. */
  readonly bytes: Uint8Array;
}

/** A marker that is yielded after the last field of each message. */
export const MESSAGE_END: Field = { number: 0, value: 0, bytes: EMPTY_BYTES };

/** The maximum size of a field's tag plus the varint after it (a value or a length). */
const HEAD_BYTES_MAX = 15;
const VARINT = 0;
const DELIMITED = 2;

export class FieldStream {
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #neededBytes = 0;
  /** How many bytes of the current message are unread. Undefined between messages. */
  #messageBytesLeft: number | undefined = undefined;

  /** Yields the fields that `chunk` completes. The caller must not modify `chunk` afterwards. Throws ProtoError. */
  *push(chunk: Uint8Array): Generator<Field, void, void> {
    this.#held.push(chunk);
    this.#heldBytes += chunk.length;
    if (this.#heldBytes < this.#neededBytes) return;
    const bytes = this.#held.length === 1 ? chunk : concatBytes(this.#held);
    let at = 0;
    for (;;) {
      const left = this.#messageBytesLeft;
      if (left === 0) {
        this.#messageBytesLeft = undefined;
        yield MESSAGE_END;
        continue;
      }
      this.#neededBytes = left === undefined ? ENVELOPE_BYTES : Math.min(left, HEAD_BYTES_MAX);
      if (at + this.#neededBytes > bytes.length) break;
      if (left === undefined) {
        if (bytes[at] !== 0) throw new ProtoError("a message is compressed");
        this.#messageBytesLeft = new DataView(bytes.buffer, bytes.byteOffset).getUint32(at + 1);
        at += ENVELOPE_BYTES;
        continue;
      }
      const tagEnd = at + varintLengthAt(bytes, at, at + this.#neededBytes);
      const start = tagEnd + varintLengthAt(bytes, tagEnd, at + this.#neededBytes);
      const [tag, value] = [varintAt(bytes, at), varintAt(bytes, tagEnd)];
      if (tag < 8 || (tag % 8 !== VARINT && tag % 8 !== DELIMITED)) throw new ProtoError("unexpected wire type");
      const end = tag % 8 === VARINT ? start : start + value;
      this.#neededBytes = end - at;
      if (this.#neededBytes > left) throw new ProtoError("value is truncated");
      if (end > bytes.length) break;
      this.#messageBytesLeft = left - this.#neededBytes;
      at = end;
      yield { number: Math.floor(tag / 8), value, bytes: bytes.subarray(start, end) };
    }
    this.#held = at === bytes.length ? [] : [bytes.subarray(at)];
    this.#heldBytes = bytes.length - at;
  }
}
