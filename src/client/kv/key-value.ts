/** Keys and values as the client returns them: bytes, decoded to text on demand. */
import { utf8, utf8Text } from "../../base/bytes.ts";
import type { KeyValue as WireKeyValue } from "../../base/proto/generated/kv.ts";
import type { ResponseHeader } from "../../base/proto/generated/rpc.ts";

/** A key or value. Strings are sent as UTF-8. */
export type Bytes = string | Uint8Array;

/**
 * Converts a string or byte array to bytes. Throws TypeError for other values, which can arrive as `any` from parsed
 * JSON or a configuration.
 */
export function toBytes(data: Bytes): Uint8Array {
  if (typeof data === "string") return utf8(data);
  if (!ArrayBuffer.isView(data)) throw new TypeError(`neither text nor bytes: ${typeof data}`);
  // Reject wider typed arrays. Only one byte of each element of a Float32Array would be sent.
  if (data.BYTES_PER_ELEMENT !== 1) throw new TypeError(`neither text nor bytes: ${data.constructor.name}`);
  return data;
}

/**
 * Like {@link toBytes}, but copies. Use it for data that is needed after the call returns, when the caller may reuse
 * its buffer.
 */
export function copiedBytes(data: Bytes): Uint8Array {
  return typeof data === "string" ? utf8(data) : new Uint8Array(toBytes(data));
}

/** Like {@link copiedBytes}, but returns a string unchanged, since strings are immutable. */
export function copied(data: Bytes): Bytes {
  return typeof data === "string" ? data : copiedBytes(data);
}

/** A key with its value at some revision. */
export class KeyValue {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  /** The revision at which the key was created. */
  readonly createRevision: number;
  /** The revision of the key's last change. */
  readonly modRevision: number;
  /** The number of writes since the key was created, starting at 1. It is 0 in a delete event. */
  readonly version: number;
  /** The ID of the key's lease, or 0n if it has none. */
  readonly lease: bigint;

  /** @internal */
  constructor(keyBytes: Uint8Array, kv: WireKeyValue) {
    this.keyBytes = keyBytes;
    this.valueBytes = kv.value;
    this.createRevision = kv.createRevision;
    this.modRevision = kv.modRevision;
    this.version = kv.version;
    this.lease = kv.lease;
  }

  /** The key as text. */
  get key(): string {
    return utf8Text(this.keyBytes);
  }

  /** The value as text. */
  get value(): string {
    return utf8Text(this.valueBytes);
  }

  /** Parses the value as JSON. Throws SyntaxError if the value is not valid JSON. */
  json<T = unknown>(): T {
    return JSON.parse(this.value) as T;
  }

  /** For `JSON.stringify()`: key and value as text, and the lease in decimal digits, since JSON has no bigint. */
  toJSON(): Pick<KeyValue, "key" | "value" | "createRevision" | "modRevision" | "version"> & { lease: string } {
    const { key, value, createRevision, modRevision, version, lease } = this;
    return { key, value, createRevision, modRevision, version, lease: String(lease) };
  }

  static {
    // Custom output for `console.log()`, which does not show getters. It is not a method because declaration files
    // cannot name a `Symbol.for()` symbol.
    Object.defineProperty(KeyValue.prototype, Symbol.for("nodejs.util.inspect.custom"), {
      value(this: KeyValue, _depth: number, options: object, inspect: (value: object, options: object) => string) {
        return `KeyValue ${inspect({ ...this.toJSON(), lease: this.lease }, options)}`;
      },
    });
  }
}

/** The header of every response. */
export interface Header {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The store's revision when the request was served. */
  readonly revision: number;
  readonly raftTerm: number;
}

export const NO_HEADER: Header = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export function headerOf(response: { readonly header: ResponseHeader | undefined }): Header {
  return response.header ?? NO_HEADER;
}
