/**
 * Changes a stored Kubernetes object. In protobuf only the changed fields are encoded again, so that fields unknown to
 * our decoder stay. An encrypted value stays encrypted, and a compressed one is stored uncompressed.
 */
import { isDeepStrictEqual } from "node:util";
import { EMPTY_BYTES, utf8, utf8Text } from "../../../base/bytes.ts";
import { inflateBounded } from "../../../base/io/node/inflate.ts";
import { isFrame, unframe } from "../../../base/kubernetes-frame.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { Reader } from "../../../base/proto/reader.ts";
import {
  putBytes,
  putInt64,
  putUint32,
  sizeOfDelimited,
  sizeOfInt64,
  sizeOfUint32,
} from "../../../base/proto/writer.ts";
import { stringifyBigJson } from "../../../base/text/big-json.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import type { StoredValue } from "../../kubernetes/keyring.ts";
import { isProtobufObject } from "../../kubernetes/protobuf-object.ts";
import { type Field, fieldsOf, messageOfKind } from "../../kubernetes/schema.ts";
import { plainBytes, rewritten } from "../../kubernetes/stored-value.ts";

/**
 * Returns the changed object, or the same one. It may remove any field or list element, append to a list, set strings,
 * numbers, booleans and times, and put a field of the donor into the same place.
 */
export type Edit = (object: Document, donor: Document) => Document;

interface Change extends Readonly<Record<"before" | "after", Document | undefined>> {
  /** The donor's message at this place. Its fields are copied as bytes. */
  readonly donor?: { readonly bytes: Uint8Array; readonly document: Document | undefined } | undefined;
}

interface Unpacked {
  readonly bytes: Uint8Array;
  readonly object: Document | undefined;
  /** The message type, if the envelope holds protobuf. */
  readonly type: string | undefined;
  /** Undefined for JSON and CBOR. */
  readonly envelope: Uint8Array | undefined;
}

const MAGIC_BYTES = 4;
/** The field numbers of the protobuf envelope. */
const [BODY, CONTENT_TYPE] = [2, 4];
/** Controllers compare these embedded documents byte by byte. */
const OPAQUE_TYPES: readonly string[] = ["runtime.RawExtension", "meta.v1.FieldsV1"];
const TIME_TYPES: readonly string[] = ["meta.v1.Time", "meta.v1.MicroTime"];

/**
 * Returns the value to store. It is the given one if the edit changes nothing, or if the object cannot be read. The
 * donor is another version of the object.
 */
export function editedValue(stored: StoredValue, edit: Edit, donor?: StoredValue): Uint8Array {
  return rewritten(stored, (plain) => editedPlain(plain, edit, donor && plainBytes(donor))) ?? stored.value;
}

/** Returns the UID of an object, followed by those of its owners. It decodes no other field of a protobuf value. */
export function uidsOf(stored: StoredValue): string[] {
  const plain = plainBytes(stored);
  if (isProtobufObject(plain)) {
    try {
      const metadata = fieldOf(fieldOf(plain.subarray(MAGIC_BYTES), BODY), 1);
      return [fieldOf(metadata, 5), ...split(metadata, 13).contents.map((each) => fieldOf(each, 4))].map(utf8Text);
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
    }
  }
  const metadata = valueAt(decodeValue(plain).object, "metadata");
  // Copies, because a part of a string keeps the whole decoded text in memory.
  return structuredClone([metadata, ...listAt(metadata, "ownerReferences")].map((each) => textAt(each, "uid")));
}

function unpacked(plain: Uint8Array): Unpacked {
  const contents = isFrame(plain) ? unframe(plain, inflateBounded) : undefined;
  const bytes = contents?.ok ? contents.bytes : plain;
  const { format, object } = decodeValue(bytes);
  if (format !== "protobuf") return { bytes, object, type: undefined, envelope: undefined };
  const envelope = bytes.subarray(MAGIC_BYTES);
  const contentType = utf8Text(fieldOf(envelope, CONTENT_TYPE));
  const kind = { apiVersion: textAt(object, "apiVersion"), kind: textAt(object, "kind") };
  const type = contentType === "" || contentType.includes("protobuf") ? messageOfKind(kind) : undefined;
  return { bytes, object, type, envelope };
}

function editedPlain(plain: Uint8Array, edit: Edit, donorPlain: Uint8Array | undefined): Uint8Array | undefined {
  const { bytes, object: before, type, envelope } = unpacked(plain);
  const other = donorPlain && unpacked(donorPlain);
  const after = before && edit(before, other?.object ?? null);
  if (after === undefined || isDeepStrictEqual(after, before)) return undefined;
  // An API server reads JSON whatever it stores.
  if (type === undefined || (other !== undefined && other.type !== type)) return utf8(stringifyBigJson(after));
  const donor = other && { bytes: fieldOf(other.envelope!, BODY), document: other.object };
  const body = patched(type, fieldOf(envelope!, BODY), { before, after, donor });
  return Buffer.concat([bytes.subarray(0, MAGIC_BYTES), replaced(envelope!, BODY, () => [body])]);
}

function patched(type: string, message: Uint8Array, change: Change): Uint8Array {
  if (OPAQUE_TYPES.includes(type) || isDeepStrictEqual(change.before, change.after)) return message;
  if (TIME_TYPES.includes(type)) {
    const timeMs = Date.parse(change.after as string);
    return Buffer.concat([numberField(1, Math.floor(timeMs / 1000)), numberField(2, (timeMs % 1000) * 1e6)]);
  }
  let result = message;
  for (const [number, field] of fieldsOf(type)) {
    const part = (whole: Document | undefined): Document | undefined =>
      field.name === "" || field.isWrapped ? whole : valueAt(whole, field.name);
    const [before, after, document] = [change.before, change.after, change.donor?.document].map(part);
    if (before === after) continue;
    const donated = change.donor && split(change.donor.bytes, number).contents;
    if (after === undefined) result = replaced(result, number, () => []);
    else if (typeof after === "boolean" || typeof after === "number") {
      const { lower, higher } = split(result, number);
      result = Buffer.concat([...lower, numberField(number, Number(after)), ...higher]);
    } else if (after === document) result = replaced(result, number, () => donated!);
    else {
      const donor = donated && { bytes: Buffer.concat(donated), document };
      result = replaced(result, number, (old) => encoded(field, old, { before, after, donor }));
    }
  }
  return result;
}

/** Returns the new contents of a field's occurrences. */
function encoded({ type, shape, isMessage }: Field, old: Uint8Array[], change: Change): Uint8Array[] {
  const one = (bytes: Uint8Array, each: Change): Uint8Array => {
    if (each.before === each.after) return bytes;
    if (isMessage) return patched(type, bytes, each);
    return type === "bytes" ? Uint8Array.fromBase64(each.after as string) : utf8(each.after as string);
  };
  if (shape === "single") return [one(Buffer.concat(old), change)];
  if (shape === "map") {
    const entries = new Map(old.map((entry) => [utf8Text(fieldOf(entry, 1)), entry]));
    return Object.entries(change.after!).map(([name, after]) =>
      replaced(entries.get(name) ?? replaced(EMPTY_BYTES, 1, () => [utf8(name)]), 2, (value) => [
        one(Buffer.concat(value), { before: valueAt(change.before, name), after }),
      ]),
    );
  }
  const [before, after] = [listAt(change.before), listAt(change.after)];
  if (!isMessage) return after.map((each) => utf8(each as string));
  if (after.length < before.length) return old.filter((_, i) => after.includes(before[i]!));
  return after.map((each, i) => one(old[i] ?? EMPTY_BYTES, { before: before[i], after: each }));
}

function fieldOf(message: Uint8Array, number: number): Uint8Array {
  return split(message, number).contents.at(-1) ?? EMPTY_BYTES;
}

interface Split {
  /** The contents of the length-delimited fields of one number. */
  readonly contents: Uint8Array[];
  /** The bytes of the fields with lower and with higher numbers. */
  readonly lower: Uint8Array[];
  readonly higher: Uint8Array[];
}

function split(message: Uint8Array, number: number): Split {
  const reader = new Reader(message, 0, message.length);
  const result: Split = { contents: [], lower: [], higher: [] };
  while (reader.at < reader.end) {
    const start = reader.at;
    const tag = reader.tag();
    if (tag === tagOf(number)) result.contents.push(reader.bytesView());
    else {
      reader.skip(tag);
      if (tag >>> 3 !== number)
        result[tag >>> 3 < number ? "lower" : "higher"].push(message.subarray(start, reader.at));
    }
  }
  return result;
}

function replaced(message: Uint8Array, number: number, replace: (old: Uint8Array[]) => Uint8Array[]): Uint8Array {
  const { contents, lower, higher } = split(message, number);
  const fields = replace(contents).map((each) => {
    const field = Buffer.alloc(sizeOfUint32(tagOf(number)) + sizeOfDelimited(each.length));
    putUint32(field, putBytes(field, field.length, each), tagOf(number));
    return field;
  });
  return Buffer.concat([...lower, ...fields, ...higher]);
}

function numberField(number: number, value: number): Uint8Array {
  const field = Buffer.alloc(sizeOfUint32(number << 3) + sizeOfInt64(value));
  putUint32(field, putInt64(field, field.length, value), number << 3);
  return field;
}

function tagOf(number: number): number {
  return (number << 3) | 2;
}
