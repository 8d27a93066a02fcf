/** Replaces the owner references of a stored built-in object. Fields that are unknown to our decoder stay. */
import { utf8 } from "../../base/bytes.ts";
import { isJsonObject, stringifyBigJson } from "../../base/text/big-json.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { valueAt } from "../../kubernetes/document.ts";
import { Reader } from "../../proto/reader.ts";
import { putBytes, sizeOfDelimited } from "../../proto/writer.ts";
import { uncompressed } from "./replace-uid.ts";

const MAGIC_BYTES = 4;
/** The protobuf field numbers of the envelope's object, its metadata, and its owner references. */
const OWNERS_PATH = [2, 1, 13] as const;

/**
 * Returns the value, uncompressed, with the owner references of `donor`, or with none. Undefined unless the values are
 * both protobuf or both JSON.
 */
export function withOwnersOf(value: Uint8Array, donor?: Uint8Array): Uint8Array | undefined {
  const { format, object } = decodeValue(value);
  const given = donor && decodeValue(donor);
  if (given !== undefined && given.format !== format) return undefined;
  if (format === "protobuf") {
    const bytes = uncompressed(value);
    const owners = donor === undefined ? [] : fieldsAt(uncompressed(donor).subarray(MAGIC_BYTES), OWNERS_PATH);
    return Buffer.concat([bytes.subarray(0, MAGIC_BYTES), replaced(bytes.subarray(MAGIC_BYTES), OWNERS_PATH, owners)]);
  }
  const metadata = valueAt(object, "metadata");
  if (format !== "json" || !isJsonObject(object) || !isJsonObject(metadata)) return undefined;
  const ownerReferences = valueAt(given?.object, "metadata", "ownerReferences");
  return utf8(stringifyBigJson({ ...object, metadata: { ...metadata, ownerReferences } }));
}

/** Splits a message into the contents of its length-delimited fields of one number, and the bytes of all others. */
function split(message: Uint8Array, number: number): { contents: Uint8Array[]; others: Uint8Array[] } {
  const reader = new Reader(message, 0, message.length);
  const [contents, others]: [Uint8Array[], Uint8Array[]] = [[], []];
  while (reader.at < reader.end) {
    const start = reader.at;
    const tag = reader.tag();
    if (tag === tagOf(number)) contents.push(reader.bytesView());
    else {
      reader.skip(tag);
      others.push(message.subarray(start, reader.at));
    }
  }
  return { contents, others };
}

function fieldsAt(message: Uint8Array, path: readonly number[]): Uint8Array[] {
  return path.reduce((parents, number) => parents.flatMap((each) => split(each, number).contents), [message]);
}

function replaced(message: Uint8Array, [number, ...rest]: readonly number[], fields: Uint8Array[]): Uint8Array {
  const { contents, others } = split(message, number!);
  const encoded = (rest.length === 0 ? fields : contents.map((each) => replaced(each, rest, fields))).map((each) => {
    const field = Buffer.alloc(1 + sizeOfDelimited(each.length), tagOf(number!));
    putBytes(field, field.length, each);
    return field;
  });
  return Buffer.concat([...others, ...encoded]);
}

/** It fits one byte for the numbers of OWNERS_PATH. */
function tagOf(number: number): number {
  return (number << 3) | 2;
}
