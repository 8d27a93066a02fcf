/** Keys and values as users see them: bytes, with the text made when asked for. */
import { utf8, utf8Text } from "../../base/bytes.ts";
import type { KeyValue as WireKeyValue } from "../../proto/generated/kv.ts";
import type { ResponseHeader } from "../../proto/generated/rpc.ts";

/** Text is sent as UTF-8. */
export type Bytes = string | Uint8Array;

/** Throws TypeError for anything else, which comes here as `any`: what was parsed, or read from a configuration. */
export function toBytes(data: Bytes): Uint8Array {
  if (typeof data === "string") return utf8(data);
  if (!ArrayBuffer.isView(data)) throw new TypeError(`neither text nor bytes: ${typeof data}`);
  // Of a Float32Array one byte of each number would be sent.
  if (data.BYTES_PER_ELEMENT !== 1) throw new TypeError(`neither text nor bytes: ${data.constructor.name}`);
  return data;
}

/** As {@link toBytes}, for what is used after the call has returned: the caller may fill its buffer anew. */
export function keptBytes(data: Bytes): Uint8Array {
  return typeof data === "string" ? utf8(data) : new Uint8Array(toBytes(data));
}

/** As {@link keptBytes}, but text, which cannot change, stays text. */
export function kept(data: Bytes): Bytes {
  return typeof data === "string" ? data : keptBytes(data);
}

/** A key with its value at some revision. */
export class KeyValue {
  readonly keyBytes: Uint8Array;
  readonly valueBytes: Uint8Array;
  /** Revision at which the key came into being. */
  readonly createRevision: number;
  /** Revision of its last change. */
  readonly modRevision: number;
  /** Changes since it came into being, 1 for the first; 0 in a deletion. */
  readonly version: number;
  /** The lease it is attached to, 0n for none. */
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

  /** The value parsed as JSON. Throws SyntaxError when it is not. */
  json<T = unknown>(): T {
    return JSON.parse(this.value) as T;
  }

  /** For `JSON.stringify()`: key and value as text, and the lease in decimal digits, since JSON has no bigint. */
  toJSON(): Pick<KeyValue, "key" | "value" | "createRevision" | "modRevision" | "version"> & { lease: string } {
    const { key, value, createRevision, modRevision, version, lease } = this;
    return { key, value, createRevision, modRevision, version, lease: String(lease) };
  }

  static {
    // For `console.log()`, which shows no getters. Not a method: declarations cannot name a symbol from the registry.
    Object.defineProperty(KeyValue.prototype, Symbol.for("nodejs.util.inspect.custom"), {
      value(this: KeyValue, _depth: number, options: object, inspect: (value: object, options: object) => string) {
        return `KeyValue ${inspect({ ...this.toJSON(), lease: this.lease }, options)}`;
      },
    });
  }
}

/** What every answer carries of the cluster. */
export interface Header {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Revision of the store when the request was answered. */
  readonly revision: number;
  readonly raftTerm: number;
}

export const NO_HEADER: Header = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export function headerOf(response: { readonly header: ResponseHeader | undefined }): Header {
  return response.header ?? NO_HEADER;
}
