/**
 * Changes a UID inside a stored object without encoding the object again, so that fields unknown to our decoder stay.
 * Real UIDs all have one length, so the length prefixes of protobuf and CBOR remain right.
 */
import { isDeepStrictEqual } from "node:util";
import { isFrame, unframe } from "../../codec/kubernetes-frame.ts";
import { inflateBounded } from "../../io/node/inflate.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Document, without } from "../../kubernetes/document.ts";

export interface UidChange {
  /** The field names down to the UID. A list on the way stands for all its elements. */
  readonly path: readonly string[];
  readonly from: string;
  readonly to: string;
}

/**
 * Returns the changed value, uncompressed, or undefined if that cannot be done. The same text in other fields, such as
 * a Secret's data, stays.
 */
export function replaceUid(value: Uint8Array, { path, from, to }: UidChange): Uint8Array | undefined {
  const bytes = Buffer.from(uncompressed(value));
  const { object } = decodeValue(bytes);
  if (object === undefined || from === "") return undefined;
  const rest = without(object, path);
  for (let at = bytes.indexOf(from); at >= 0; at = bytes.indexOf(from, at + 1)) {
    const changed = Buffer.concat([
      bytes.subarray(0, at),
      Buffer.from(to),
      bytes.subarray(at + Buffer.byteLength(from)),
    ]);
    const result: Document | undefined = decodeValue(changed).object;
    if (result !== undefined && !isDeepStrictEqual(result, object) && isDeepStrictEqual(without(result, path), rest))
      return changed;
  }
  return undefined;
}

export function uncompressed(value: Uint8Array): Uint8Array {
  const contents = isFrame(value) ? unframe(value, inflateBounded) : undefined;
  return contents?.ok ? contents.bytes : value;
}
