/**
 * Converts a Kubernetes protobuf value to the JSON that Go's encoding/json produces for the same object. The numbers
 * below are protobuf field numbers.
 *
 *   value    := "k8s\0" envelope
 *   envelope := 1 type (1 apiVersion, 2 kind) | 2 object | 3 content encoding | 4 content type
 */
import { contiguous, EMPTY_BYTES, latin1, utf8Text } from "../../base/bytes.ts";
import { goDurationText } from "../../base/go/go-duration.ts";
import { base64 } from "../../base/proto/base64.ts";
import { ProtoError } from "../../base/proto/proto-error.ts";
import { Reader } from "../../base/proto/reader.ts";
import { isJsonObject } from "../../base/text/big-json.ts";
import { Budget, DecodeError, type Document, exactInteger, printableText, textAt } from "./document.ts";
import { decodeJsonOrCbor } from "./json-cbor.ts";
import { type Field, fieldsOf, messageOfKind } from "./schema.ts";

type Fields = Record<string, Document>;

const MAGIC = "k8s\0";
/** The range of valid times in Unix seconds: from Go's zero time (the start of year 1) to the end of year 9999. */
const SECONDS_ZERO = -62_135_596_800;
const SECONDS_MAX = 253_402_300_799;

export function isProtobufObject(bytes: Uint8Array): boolean {
  return latin1(bytes.subarray(0, MAGIC.length)) === MAGIC;
}

/** Decodes one Kubernetes protobuf value. The methods throw ProtoError or DecodeError. */
export class ProtobufDecoder {
  readonly notes: Set<string> = new Set();
  readonly #budget = new Budget();

  object(bytes: Uint8Array, depth: number = 0): Document {
    const envelope = wireFields(bytes.subarray(MAGIC.length), this.#budget, depth);
    const [typeBytes, body, encoding, contentType] = [1, 2, 3, 4].map((n) => take(envelope, n).map(asBytes).at(-1));
    if (typeBytes === undefined || body === undefined) throw new DecodeError("the protobuf envelope is incomplete");
    if (encoding?.length) throw new DecodeError("the protobuf envelope has an unknown content encoding");
    const type = this.#message("runtime.TypeMeta", typeBytes, depth) as Fields;
    const message =
      Object.keys(type).length === 0
        ? this.#untyped(body)
        : messageOfKind({ apiVersion: textAt(type, "apiVersion"), kind: textAt(type, "kind") });
    const isProtobuf = !contentType?.length || latin1(contentType).includes("protobuf");
    const object = isProtobuf ? this.#body(message, body, depth) : decodeJsonOrCbor(body, this.#budget);
    if (!isJsonObject(object)) throw new DecodeError("the protobuf envelope holds no object");
    return { ...type, ...object, ...(envelope.size > 0 && { "#envelope": this.#unknown(envelope, depth) }) };
  }

  /**
   * Guesses the message type when the envelope names no kind. WatchEvent is the only built-in type that is stored that
   * way, and it is recognized by its first field, a word (the event type).
   */
  #untyped(body: Uint8Array): string | undefined {
    const [first] = take(wireFields(body, this.#budget, 0), 1);
    return first instanceof Uint8Array && /^[a-z]+$/i.test(latin1(first)) ? "meta.v1.WatchEvent" : undefined;
  }

  #body(message: string | undefined, bytes: Uint8Array, depth: number): Document {
    if (message !== undefined) return this.#message(message, bytes, depth);
    this.notes.add("unknown kind: fields are shown by number");
    return numberedFields(wireFields(bytes, this.#budget, depth), this.#budget, depth);
  }

  #unknown(wire: WireFields, depth: number): Fields {
    this.notes.add("unknown fields are shown by number");
    return numberedFields(wire, this.#budget, depth);
  }

  #message(type: string, bytes: Uint8Array, depth: number): Document {
    this.#budget.spend(depth);
    const wire = wireFields(bytes, this.#budget, depth);
    const fields = fieldsOf(type);
    const object: Fields = {};
    for (const [number, field] of fields) {
      const values = take(wire, number);
      const value = this.#field(field, values, depth + 1);
      if (field.name === "") inline(object, value, number);
      else if (!isOmitted(field, value, values.length > 0)) object[field.name] = value;
    }
    dropRemovedFields(wire, fields);
    // The message has unknown fields. Keep it as an object, because a special JSON form, such as a time as a string,
    // could not hold them.
    if (wire.size > 0) return Object.assign(object, this.#unknown(wire, depth));
    if (fields.get(1)?.isWrapped) return object["items"] ?? [];
    return this.#jsonForm(type, object, bytes, depth);
  }

  /** Returns the special JSON form of the types that have a MarshalJSON method in Go. */
  #jsonForm(type: string, object: Fields, bytes: Uint8Array, depth: number): Document {
    switch (type) {
      case "meta.v1.Time":
      case "meta.v1.MicroTime":
        return bytes.length === 0 ? null : timeText(object, type === "meta.v1.MicroTime");
      case "meta.v1.Duration":
        return goDurationText(BigInt(object["duration"] as number | bigint));
      case "resource.Quantity":
        return object["string"] || "0";
      case "intstr.IntOrString":
        return object[object["type"] === 1 ? "strVal" : "intVal"]!;
      case "meta.v1.FieldsV1":
      case "runtime.RawExtension":
        return this.#embedded(asBytes(wireFields(bytes, this.#budget, depth).get(1)?.at(-1)), depth + 1);
      default:
        return object;
    }
  }

  #embedded(bytes: Uint8Array, depth: number): Document {
    if (bytes.length === 0) return null;
    return isProtobufObject(bytes) ? this.object(bytes, depth) : decodeJsonOrCbor(bytes, this.#budget);
  }

  #field(field: Field, values: readonly WireValue[], depth: number): Document {
    const { type, shape } = field;
    if (values.length === 0 && (shape !== "single" || field.isPointer || type === "bytes")) return null;
    if (shape === "map") return Object.fromEntries(values.map((entry) => this.#mapEntry(type, asBytes(entry), depth)));
    if (shape === "list") {
      const isPackable = type === "bool" || type === "int32" || type === "int64";
      return values
        .flatMap<WireValue>((each) =>
          isPackable && each instanceof Uint8Array ? packedVarints(each, this.#budget) : each,
        )
        .map((value) => this.#value(type, value, depth));
    }
    // In protobuf, repeated occurrences of a message field are merged, and the last occurrence of a scalar wins.
    return this.#value(
      type,
      field.isMessage && values.length > 1 ? contiguous(values.map(asBytes)) : values.at(-1),
      depth,
    );
  }

  #mapEntry(type: string, bytes: Uint8Array, depth: number): [string, Document] {
    const wire = wireFields(bytes, this.#budget, depth);
    const name = utf8Text(asBytes(take(wire, 1).at(-1)));
    const value = this.#value(type, take(wire, 2).at(-1), depth);
    return [name, wire.size === 0 ? value : { value, ...this.#unknown(wire, depth) }];
  }

  #value(type: string, value: WireValue | undefined, depth: number): Document {
    switch (type) {
      case "string":
        return utf8Text(asBytes(value));
      case "bytes":
        return base64(asBytes(value));
      case "bool":
        return asInteger(value) !== 0n;
      case "int32":
        return Number(BigInt.asIntN(32, asInteger(value)));
      case "int64":
        return exactInteger(asInteger(value));
      default:
        return this.#message(type, asBytes(value), depth);
    }
  }
}

/** Removes a field from `wire` and returns its values, so that only unknown fields remain at the end. */
function take(wire: WireFields, number: number): readonly WireValue[] {
  const values = wire.get(number) ?? [];
  wire.delete(number);
  return values;
}

/**
 * Drops empty fields that Kubernetes has removed. Such a field has an unused number below the message's highest, and
 * older releases wrote it even when empty. A field with a higher number is new, and is kept because its zero value may
 * be meaningful.
 */
function dropRemovedFields(unknown: WireFields, known: ReadonlyMap<number, Field>): void {
  for (const [number, values] of unknown) {
    const isEmpty = values.every((value) => (value instanceof Uint8Array ? value.length === 0 : value === 0n));
    if (isEmpty && number < Math.max(...known.keys())) unknown.delete(number);
  }
}

/**
 * Merges an inlined message into its parent. Unknown field 9 of inlined field 2 becomes `#2.9`, which cannot collide
 * with the parent's own field 9.
 */
function inline(parent: Fields, child: Document, number: number): void {
  for (const [name, value] of Object.entries((child ?? {}) as Fields))
    parent[name.replace(/^#/, `#${number}.`)] = value;
}

/**
 * True if Go's JSON encoding omits the field. `omitempty` drops zero scalars, but keeps structs and pointers to zero
 * values.
 */
function isOmitted(field: Field, value: Document, isPresent: boolean): boolean {
  if (field.omitZero && value === null) return true;
  if (!field.omitEmpty) return false;
  if (field.isPointer || field.shape !== "single") return !isPresent;
  return field.isMessage ? Array.isArray(value) && value.length === 0 : !value;
}

function timeText(time: Fields, withMicroseconds: boolean): Document {
  const seconds = Number(time["seconds"]);
  const nanos = Number(time["nanos"]);
  if (seconds === SECONDS_ZERO) return null;
  if (seconds < SECONDS_ZERO || seconds > SECONDS_MAX || nanos < 0 || nanos >= 1e9) return time;
  const fraction = withMicroseconds ? `.${String(Math.floor(nanos / 1000)).padStart(6, "0")}` : "";
  return new Date(seconds * 1000).toISOString().replace(".000", fraction);
}

function asBytes(value: WireValue = EMPTY_BYTES): Uint8Array {
  if (!(value instanceof Uint8Array)) throw new DecodeError("invalid protobuf: a number where bytes are expected");
  return value;
}

function asInteger(value: WireValue = 0n): bigint {
  if (typeof value !== "bigint") throw new DecodeError("invalid protobuf: bytes where a number is expected");
  return value;
}

/**
 * A field value: a varint, length-delimited bytes, or the hex text of a fixed-width field (which no built-in kind has).
 */
type WireValue = bigint | Uint8Array | string;
type WireFields = Map<number, WireValue[]>;

/**
 * Splits a message into its fields. The bytes in the result are views of the input. Throws ProtoError or DecodeError.
 */
function wireFields(bytes: Uint8Array, budget: Budget, depth: number): WireFields {
  const reader = new Reader(bytes, 0, bytes.length);
  const fields: WireFields = new Map();
  while (reader.at < reader.end) {
    budget.spend(depth);
    const tag = reader.tag();
    const number = tag >>> 3;
    if (number === 0) throw new ProtoError("field number 0");
    const values = fields.get(number) ?? [];
    values.push(wireValue(reader, tag));
    fields.set(number, values);
  }
  return fields;
}

function wireValue(reader: Reader, tag: number): WireValue {
  const wireType = tag & 7;
  if (wireType === 0) return reader.int64Big();
  if (wireType === 2) return reader.bytesView();
  if (wireType !== 1 && wireType !== 5) throw new ProtoError(`unsupported wire type ${wireType}`);
  const start = reader.at;
  reader.skip(tag);
  return `0x${Buffer.from(reader.bytes.subarray(start, reader.at)).reverse().toString("hex")}`;
}

/** Decodes a packed repeated field of varints. */
function packedVarints(bytes: Uint8Array, budget: Budget): bigint[] {
  const reader = new Reader(bytes, 0, bytes.length);
  const values: bigint[] = [];
  while (reader.at < reader.end) {
    budget.spend(0);
    values.push(reader.int64Big());
  }
  return values;
}

/**
 * Formats unknown fields under the names `#NUMBER`. Bytes are shown as text or as a nested message if they parse as
 * one, and otherwise as base64.
 */
function numberedFields(fields: WireFields, budget: Budget, depth: number): Record<string, Document> {
  const object: Record<string, Document> = {};
  for (const [number, values] of fields) {
    const shown = values.map((value) => guessValue(value, budget, depth + 1));
    object[`#${number}`] = shown.length === 1 ? shown[0]! : shown;
  }
  return object;
}

function guessValue(value: WireValue, budget: Budget, depth: number): Document {
  if (typeof value === "string") return value;
  if (typeof value === "bigint") return exactInteger(value);
  const text = printableText(value);
  // Text that starts with a newline may be a nested message, because the tag of field 1 is the byte 0x0A.
  if (text !== undefined && !text.startsWith("\n")) return text;
  try {
    return numberedFields(wireFields(value, budget, depth), budget, depth);
  } catch (error) {
    if (!(error instanceof ProtoError)) throw error;
    return text ?? { base64: base64(value) };
  }
}
