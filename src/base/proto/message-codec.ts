/**
 * The interfaces that generated code implements: a message's codec, and reflection tables for messages, enums and
 * services.
 */

/**
 * The input of `encode`: a message in which all fields are optional, at every depth. Absent or undefined fields count
 * as zero.
 */
export type Init<M> = { readonly [K in keyof M]?: InitValue<M[K]> | undefined };
type InitValue<V> = V extends Uint8Array
  ? V
  : V extends readonly (infer E)[]
    ? readonly InitValue<E>[]
    : V extends object
      ? Init<V>
      : V;

/** The input of `create`: a message in which the top-level fields are optional. */
export type Fields<M> = { readonly [K in keyof M]?: M[K] | undefined };

export interface MessageCodec<M extends object> {
  /** The message type's full name, such as `etcdserverpb.PutRequest`. */
  readonly typeName: string;
  /** The message's fields in declaration order, which is the order in which Go prints them. */
  readonly fields: readonly FieldInfo[];
  /**
   * Creates a message with every field set, to the given value or else to its zero value. All messages of one type have
   * the same object shape.
   */
  create(init?: Fields<M>): M;
  /** Encodes a message. The caller owns the result, which may be a view into a larger buffer (slab.ts). */
  encode(message: M | Init<M>): Uint8Array;
  sizeOf(message: M | Init<M>): number;
  /** Writes the message at `at` and returns the offset after it. There must be space for {@link sizeOf} bytes. */
  write(message: M | Init<M>, into: Uint8Array, at: number): number;
  /**
   * Decodes `bytes[start, end)`. Fields of type bytes are views into the input. Unknown fields are skipped. Throws
   * ProtoError.
   */
  decode(bytes: Uint8Array, start?: number, end?: number): M;
  /**
   * Converts a message to protobuf's JSON mapping: proto field names, zero fields omitted, 64-bit integers as strings,
   * bytes as base64, and enums by name.
   */
  toJson(message: M): JsonObject;
}

export type JsonValue = string | number | boolean | null | JsonObject | readonly JsonValue[];
export interface JsonObject {
  [name: string]: JsonValue;
}

export type FieldKind = "bytes" | "string" | "bool" | "int32" | "uint32" | "int64" | "uint64" | "enum" | "message";

export interface FieldInfo {
  readonly number: number;
  /** The field's name in the proto file: `range_end`. */
  readonly name: string;
  /** The camel-case name, which JSON input may use instead: `rangeEnd`. */
  readonly jsonName: string;
  /** The property of the TypeScript message: `rangeEnd`. */
  readonly property: string;
  readonly kind: FieldKind;
  readonly repeated: boolean;
  /** For 64-bit kinds: true if the property is a bigint, false if it is a number. */
  readonly big: boolean;
  /** Name of the oneof that the field is a member of: `target_union`. */
  readonly oneof: string | undefined;
  readonly enum: EnumInfo | undefined;
  /** The codec of a message-typed field. It is a function because message types may be recursive. */
  readonly message: (() => MessageCodec<object>) | undefined;
}

export interface EnumInfo {
  readonly nameByValue: ReadonlyMap<number, string>;
  readonly valueByName: ReadonlyMap<string, number>;
}

export interface MethodInfo<I extends object = object, O extends object = object> {
  readonly name: string;
  /** The gRPC path: `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly request: MessageCodec<I>;
  readonly response: MessageCodec<O>;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
}

/** Builds an enum's lookup tables from its object of values. */
export function enumInfo(values: Readonly<Record<string, number>>): EnumInfo {
  const nameByValue = new Map<number, string>();
  const valueByName = new Map<string, number>();
  for (const [name, value] of Object.entries(values)) {
    if (!nameByValue.has(value)) nameByValue.set(value, name);
    valueByName.set(name, value);
  }
  return { nameByValue, valueByName };
}
