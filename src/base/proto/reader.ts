/**
 * Reads protobuf's wire format from a byte array. Source: "Encoding" (protobuf.dev). It is as strict as
 * google.golang.org/protobuf: varints have at most ten bytes, field numbers are 1..2^29-1, strings are valid UTF-8, and
 * groups are balanced.
 *
 *   message  := (tag value)*          tag := varint(field number << 3 | wire type)
 *   value    := varint                wire type 0
 *            |  8 bytes               wire type 1
 *            |  varint(n) n bytes     wire type 2
 *            |  (tag value)* end tag  wire types 3 and 4
 *            |  4 bytes               wire type 5
 *
 * Invariant: start <= at <= end <= bytes.length. `end` is the end of the innermost message, so no read goes beyond that
 * message.
 */
import { EMPTY_BYTES, utf8TextStrict } from "../bytes.ts";
import { ProtoError } from "./proto-error.ts";
import { signedWord, unsignedWord } from "./word.ts";

/** The maximum nesting depth of messages. It protects the stack from hostile input. */
export const NESTING_MAX = 1000;
/**
 * The limits on nesting depth and field numbers inside an unknown group, as in Go's protowire. Ours must match, because
 * etcd preserves unknown fields in the requests that it proposes, and every member must decode them.
 */
const GROUP_NESTING_MAX = 10_001;
const GROUP_FIELD_NUMBER_MAX = 2 ** 31 - 1;

export class Reader {
  readonly bytes: Uint8Array;
  at: number;
  end: number;
  #depth = 0;
  /** The unsigned 32-bit halves of the last varint that `#varint` read. */
  #low = 0;
  #high = 0;

  constructor(bytes: Uint8Array, start: number, end: number) {
    if (start < 0 || start > end || end > bytes.length) throw new ProtoError("message bounds lie outside of the bytes");
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Reads the next field's tag. Precondition: at < end. */
  tag(): number {
    const first = this.bytes[this.at]!;
    if (first < 128) {
      this.at++;
      return first;
    }
    this.#varint();
    if (this.#high !== 0) throw new ProtoError("field number is too large");
    return this.#low;
  }

  bool(): boolean {
    const at = this.at;
    if (at < this.end && this.bytes[at]! < 128) {
      this.at = at + 1;
      return this.bytes[at] !== 0;
    }
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  uint32(): number {
    const at = this.at;
    if (at < this.end) {
      const first = this.bytes[at]!;
      if (first < 128) {
        this.at = at + 1;
        return first;
      }
    }
    this.#varint();
    return this.#low;
  }

  /** Reads an int32 or an enum value. */
  int32(): number {
    return this.uint32() | 0;
  }

  /** Reads a uint64, rounded to the nearest double. */
  uint64(): number {
    const at = this.at;
    if (at < this.end) {
      const first = this.bytes[at]!;
      if (first < 128) {
        this.at = at + 1;
        return first;
      }
    }
    this.#varint();
    return this.#high * 4294967296 + this.#low;
  }

  /** Reads an int64, rounded to the nearest double. */
  int64(): number {
    const at = this.at;
    if (at < this.end) {
      const first = this.bytes[at]!;
      if (first < 128) {
        this.at = at + 1;
        return first;
      }
    }
    this.#varint();
    return (this.#high | 0) * 4294967296 + this.#low;
  }

  uint64Big(): bigint {
    const at = this.at;
    if (at < this.end && this.bytes[at]! < 128) {
      this.at = at + 1;
      return BigInt(this.bytes[at]!);
    }
    this.#varint();
    return unsignedWord(this.#low, this.#high);
  }

  int64Big(): bigint {
    const at = this.at;
    if (at < this.end && this.bytes[at]! < 128) {
      this.at = at + 1;
      return BigInt(this.bytes[at]!);
    }
    this.#varint();
    return signedWord(this.#low, this.#high);
  }

  /** Reads the length of a length-delimited value, and checks that the value fits in the current message. */
  length(): number {
    const length = this.uint64();
    if (length > this.end - this.at) throw new ProtoError("value is truncated");
    return length;
  }

  /** Reads a bytes field, and returns it as a view into the input. */
  bytesView(): Uint8Array {
    const length = this.length();
    if (length === 0) return EMPTY_BYTES;
    const at = this.at;
    this.at = at + length;
    return new Uint8Array(this.bytes.buffer, this.bytes.byteOffset + at, length);
  }

  text(): string {
    const length = this.length();
    if (length === 0) return "";
    const bytes = this.bytes;
    const start = this.at;
    const end = start + length;
    this.at = end;
    if (length <= 32) {
      let text = "";
      let at = start;
      while (at < end && bytes[at]! < 128) text += String.fromCharCode(bytes[at++]!);
      if (at === end) return text;
    }
    const text = utf8TextStrict(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length));
    if (text === undefined) throw new ProtoError("string field contains invalid UTF-8");
    return text;
  }

  /**
   * Enters a nested message or a packed list, and sets `end` to its end. Returns the previous `end`, to be passed to
   * {@link leave}.
   */
  enter(): number {
    const length = this.length();
    if (++this.#depth > NESTING_MAX) throw new ProtoError("message is nested too deeply");
    const outer = this.end;
    this.end = this.at + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth--;
    this.end = outer;
  }

  /** Skips the value of an unknown field. */
  skip(tag: number): void {
    if (tag >>> 3 === 0) throw new ProtoError("field number is zero");
    if ((tag & 7) === 3) this.#skipGroup(tag >>> 3);
    else this.#skipValue(tag & 7);
  }

  #skipValue(wireType: number): void {
    switch (wireType) {
      case 0:
        this.uint64();
        return;
      case 1:
        this.#advance(8);
        return;
      case 2:
        this.#advance(this.length());
        return;
      case 5:
        this.#advance(4);
        return;
      default:
        throw new ProtoError("unknown wire type or unexpected end of group");
    }
  }

  #skipGroup(outermost: number): void {
    const open = [outermost];
    while (open.length > 0) {
      if (this.at >= this.end) throw new ProtoError("group is truncated");
      const tag = this.uint64();
      const number = Math.floor(tag / 8);
      if (number === 0 || number > GROUP_FIELD_NUMBER_MAX) throw new ProtoError("field number is out of range");
      if (tag % 8 === 3) {
        if (open.push(number) > GROUP_NESTING_MAX) throw new ProtoError("group is nested too deeply");
      } else if (tag % 8 === 4) {
        if (open.pop() !== number) throw new ProtoError("end of group does not match its start");
      } else this.#skipValue(tag % 8);
    }
  }

  #advance(length: number): void {
    if (length > this.end - this.at) throw new ProtoError("value is truncated");
    this.at += length;
  }

  #varint(): void {
    const bytes = this.bytes;
    const end = this.end;
    let at = this.at;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      if (at >= end) throw new ProtoError("varint is truncated");
      const byte = bytes[at++]!;
      low |= (byte & 127) << shift;
      if (byte < 128) {
        this.#low = low;
        this.#high = 0;
        this.at = at;
        return;
      }
    }
    if (at >= end) throw new ProtoError("varint is truncated");
    const middle = bytes[at++]!;
    low |= (middle & 127) << 28;
    high = (middle & 127) >>> 4;
    if (middle >= 128) {
      for (let shift = 3; ; shift += 7) {
        if (at >= end) throw new ProtoError("varint is truncated");
        const byte = bytes[at++]!;
        // The tenth byte of a varint holds only bit 63.
        if (shift === 31 && byte > 1) throw new ProtoError("varint has more than 64 bits");
        high |= (byte & 127) << shift;
        if (byte < 128) break;
      }
    }
    this.#low = low >>> 0;
    this.#high = high >>> 0;
    this.at = at;
  }
}
