/** Recognizes the format of a stored value and decodes it. */
import { utf8TextStrict } from "../../base/bytes.ts";
import { inflateBounded } from "../../base/io/node/inflate.ts";
import { isFrame, unframe } from "../../base/kubernetes-frame.ts";
import { ProtoError } from "../../base/proto/proto-error.ts";
import { isJsonObject } from "../../base/text/big-json.ts";
import { Budget, DECODE_LIMITS, DecodeError, type Document, requireWithinLimits, textAt, valueAt } from "./document.ts";
import { type Encryption, encryptionOf } from "./encryption.ts";
import { decodeJsonOrCbor, isCbor } from "./json-cbor.ts";
import { isProtobufObject, ProtobufDecoder } from "./protobuf-object.ts";

export { type Encryption, encryptionOf };

/**
 * A decoded value, discriminated by `format`. `notes` report unknown fields, or explain why the value was not decoded.
 */
export type DecodedValue = {
  readonly notes: readonly string[];
  /** True if the API server stored the value compressed. The other fields then describe the decompressed contents. */
  readonly isCompressed?: true;
  /** Set if `etcdctl` or the console decrypted the value. {@link decodeValue} itself does not decrypt. */
  readonly decryptedWith?: Encryption;
} & (
  | { readonly format: "protobuf" | "json" | "cbor"; readonly object: Document }
  | ({ readonly format: "encrypted"; readonly object?: undefined } & Encryption)
  | { readonly format: "text"; readonly object?: undefined; readonly text: string }
  | { readonly format: "binary"; readonly object?: undefined; readonly hex: string }
);

/** Information for {@link decodeValue} that is not part of the stored value. */
export interface DecodeOptions {
  /**
   * The key's modification revision. It becomes the object's `metadata.resourceVersion`, which Kubernetes does not
   * store.
   */
  readonly modRevision?: number | undefined;
}

const OVERSIZED_SHOWN_BYTES = 256;

/**
 * Decodes any value, decompressing it if necessary. Never throws: a value that is damaged or exceeds
 * {@link DECODE_LIMITS} is returned as text or hex with a note.
 *
 * ```ts
 * const { object } = decodeValue(kv.valueBytes, { modRevision: kv.modRevision });
 * ```
 */
export function decodeValue(bytes: Uint8Array, options: DecodeOptions = {}): DecodedValue {
  const encryption = encryptionOf(bytes);
  if (encryption !== undefined) return { format: "encrypted", ...encryption, notes: [] };
  if (!isFrame(bytes) || bytes.length > DECODE_LIMITS.bytes) return decodeUnframed(bytes, options);
  const contents = unframe(bytes, inflateBounded);
  if (!contents.ok) return textOrHex(bytes, [`not decoded: ${contents.reason}`]);
  return { ...decodeUnframed(contents.bytes, options), isCompressed: true };
}

function decodeUnframed(bytes: Uint8Array, options: DecodeOptions): DecodedValue {
  if (bytes.length > DECODE_LIMITS.bytes) {
    const note = `not decoded: ${bytes.length} bytes exceed the limit of ${DECODE_LIMITS.bytes}; only the start is shown`;
    return textOrHex(bytes.subarray(0, OVERSIZED_SHOWN_BYTES), [note]);
  }
  try {
    const decoded = decodeFormat(bytes);
    if (decoded.object === undefined) return decoded;
    requireWithinLimits(decoded.object);
    if (options.modRevision === undefined) return decoded;
    return { ...decoded, object: withResourceVersion(decoded.object, options.modRevision) };
  } catch (error) {
    if (error instanceof ProtoError) return textOrHex(bytes, [`not decoded: invalid protobuf: ${error.message}`]);
    if (error instanceof DecodeError) return textOrHex(bytes, [`not decoded: ${error.message}`]);
    throw error;
  }
}

/**
 * True if the value starts with a header that only the Kubernetes API server writes. The rest may still be unreadable.
 */
export function hasKubernetesHeader(bytes: Uint8Array): boolean {
  return isFrame(bytes) || isProtobufObject(bytes) || encryptionOf(bytes) !== undefined;
}

/**
 * Returns why the API server could not decompress this value. Undefined if it could, or if the value is not compressed.
 */
export function frameDamage(bytes: Uint8Array): string | undefined {
  const contents = isFrame(bytes) ? unframe(bytes, inflateBounded) : undefined;
  return contents?.ok === false ? contents.reason : undefined;
}

/**
 * Returns why a value that may be a Kubernetes object cannot be inspected. The text completes the sentence "the value
 * is ...". Undefined for a readable object, and for plain text or other documents, which are clearly not Kubernetes
 * objects.
 */
export function unreadableReason({ format, object, notes }: DecodedValue): string | undefined {
  if (format === "encrypted") return "encrypted";
  if (format === "protobuf") return isKubernetesObject(object) ? undefined : "of an unknown kind";
  if (object !== undefined) return undefined;
  if (notes.length > 0) return `unreadable (${notes[0]!.replace("not decoded: ", "")})`;
  return format === "binary" ? "in an unknown format" : undefined;
}

/** Whether a document has an API version, a kind and metadata. */
export function isKubernetesObject(object: Document | undefined): boolean {
  return (
    textAt(object, "apiVersion") !== "" && textAt(object, "kind") !== "" && isJsonObject(valueAt(object, "metadata"))
  );
}

function decodeFormat(bytes: Uint8Array): DecodedValue {
  if (isProtobufObject(bytes)) {
    const decoder = new ProtobufDecoder();
    const object = decoder.object(bytes);
    return { format: "protobuf", object, notes: [...decoder.notes] };
  }
  const format = isCbor(bytes) ? "cbor" : bytes[0] === "{".charCodeAt(0) ? "json" : undefined;
  return format === undefined
    ? textOrHex(bytes, [])
    : { format, object: decodeJsonOrCbor(bytes, new Budget()), notes: [] };
}

export function textOrHex(bytes: Uint8Array, notes: readonly string[]): DecodedValue {
  const text = bytes.includes(0) ? undefined : utf8TextStrict(bytes);
  if (text !== undefined) return { format: "text", text, notes };
  return { format: "binary", hex: Buffer.from(bytes).toString("hex"), notes };
}

function withResourceVersion(object: Document, modRevision: number): Document {
  if (!isKubernetesObject(object)) return object;
  const fields = object as Record<string, Record<string, Document>>;
  return { ...fields, metadata: { ...fields["metadata"], resourceVersion: String(modRevision) } };
}
