/**
 * Changes a stored Kubernetes object. In protobuf only the changed fields are encoded again, so that fields unknown to
 * our decoder stay. An encrypted value stays encrypted, and a compressed one is stored uncompressed.
 */
import { isDeepStrictEqual } from "node:util";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { inflateBounded } from "../../../base/io/node/inflate.ts";
import { isFrame, unframe } from "../../../base/kubernetes-frame.ts";
import { Reader } from "../../../base/proto/reader.ts";
import { putBytes, putUint32, sizeOfDelimited, sizeOfUint32 } from "../../../base/proto/writer.ts";
import { stringifyBigJson } from "../../../base/text/big-json.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import type { StoredValue } from "../../kubernetes/keyring.ts";
import { type Field, fieldsOf, messageOfKind } from "../../kubernetes/schema.ts";
import { rewritten } from "../../kubernetes/stored-value.ts";

/**
 * Returns the changed object, or the same one. It may remove any field or list element, append to a list, and set
 * strings and booleans.
 */
export type Edit = (object: Document) => Document;

type Change = Readonly<Record<"before" | "after", Document | undefined>>;

const MAGIC_BYTES = 4;
/** The field numbers of the protobuf envelope. */
const [BODY, CONTENT_TYPE] = [2, 4];
/** Controllers compare these embedded documents byte by byte. */
const OPAQUE_TYPES: readonly string[] = ["runtime.RawExtension", "meta.v1.FieldsV1"];

/** Returns the value to store. It is the given one if the edit changes nothing, or if the object cannot be read. */
export function editedValue(stored: StoredValue, edit: Edit): Uint8Array {
  return rewritten(stored, (plain) => editedPlain(plain, edit)) ?? stored.value;
}

function editedPlain(plain: Uint8Array, edit: Edit): Uint8Array | undefined {
  const contents = isFrame(plain) ? unframe(plain, inflateBounded) : undefined;
  const bytes = contents?.ok ? contents.bytes : plain;
  const { format, object: before } = decodeValue(bytes);
  const after = before && edit(before);
  if (after === undefined || isDeepStrictEqual(after, before)) return undefined;
  // An API server that stores CBOR reads JSON too.
  if (format !== "protobuf") return utf8(stringifyBigJson(after));
  const envelope = bytes.subarray(MAGIC_BYTES);
  const contentType = utf8Text(split(envelope, CONTENT_TYPE).contents.at(-1) ?? new Uint8Array());
  const type = messageOfKind({ apiVersion: textAt(before, "apiVersion"), kind: textAt(before, "kind") })!;
  const isProtobuf = contentType === "" || contentType.includes("protobuf");
  const body = (old: Uint8Array): Uint8Array =>
    isProtobuf ? patched(type, old, { before, after }) : utf8(stringifyBigJson(after));
  return Buffer.concat([bytes.subarray(0, MAGIC_BYTES), replaced(envelope, BODY, (old) => [body(old.at(-1)!)])]);
}

function patched(type: string, message: Uint8Array, change: Change): Uint8Array {
  if (OPAQUE_TYPES.includes(type) || isDeepStrictEqual(change.before, change.after)) return message;
  let result = message;
  for (const [number, field] of fieldsOf(type)) {
    const part = (whole: Document | undefined): Document | undefined =>
      field.name === "" || field.isWrapped ? whole : valueAt(whole, field.name);
    const [before, after] = [part(change.before), part(change.after)];
    if (before === after) continue;
    const isFlag = typeof after === "boolean";
    result = replaced(result, number, (old) =>
      after === undefined || isFlag ? [] : encoded(field, old, { before, after }),
    );
    if (isFlag) result = Buffer.concat([result, flagField(number, after)]);
  }
  return result;
}

/** Returns the new contents of a field's occurrences. */
function encoded({ type, shape, isMessage }: Field, old: Uint8Array[], change: Change): Uint8Array[] {
  const one = (bytes: Uint8Array, { before, after }: Change): Uint8Array => {
    if (before === after) return bytes;
    return isMessage ? patched(type, bytes, { before, after }) : utf8(after as string);
  };
  if (shape === "single") return [one(Buffer.concat(old), change)];
  if (shape === "map") {
    return old.flatMap((entry) => {
      const name = utf8Text(Buffer.concat(split(entry, 1).contents));
      const [before, after] = [valueAt(change.before, name), valueAt(change.after, name)];
      return after === undefined ? [] : replaced(entry, 2, (value) => [one(Buffer.concat(value), { before, after })]);
    });
  }
  const [before, after] = [listAt(change.before), listAt(change.after)];
  if (!isMessage) return after.map((each) => utf8(each as string));
  if (after.length < before.length) return old.filter((_, i) => after.includes(before[i]!));
  return after.map((each, i) => one(old[i] ?? new Uint8Array(), { before: before[i], after: each }));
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

function flagField(number: number, value: boolean): Uint8Array {
  const field = Buffer.alloc(sizeOfUint32(number << 3) + 1, Number(value));
  putUint32(field, field.length - 1, number << 3);
  return field;
}

function tagOf(number: number): number {
  return (number << 3) | 2;
}
