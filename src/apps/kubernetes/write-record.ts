/**
 * Reads what an object's metadata records about its writers. A list of changes needs this of every version, so the
 * rest of a protobuf object is skipped, and not decoded.
 */
import { latin1Between, utf8Text } from "../../base/bytes.ts";
import { inflateBounded } from "../../base/io/node/inflate.ts";
import { isFrame, unframe } from "../../base/kubernetes-frame.ts";
import { ProtoError } from "../../base/proto/proto-error.ts";
import { Reader } from "../../base/proto/reader.ts";
import { decodeValue, hasKubernetesHeader, isKubernetesObject } from "./decode.ts";
import { listAt, textAt, valueAt } from "./document.ts";
import type { StoredValue } from "./keyring.ts";
import { isProtobufObject } from "./protobuf-object.ts";
import { plainBytes } from "./stored-value.ts";

/** One entry of `metadata.managedFields`. */
export interface ManagedFields {
  readonly manager: string;
  /** With the manager, this identifies the entry: its operation, API version and subresource. */
  readonly use: string;
  /** When the manager last set a field, in whole seconds of the API server's clock. Scaling records no time. */
  readonly timeMs: number | undefined;
  /** The length of the set of fields as JSON. */
  readonly fieldsLength: number;
}

export interface WriteRecord {
  readonly managed: readonly ManagedFields[];
  readonly isTerminating: boolean;
}

const MAGIC_BYTES = 4;
const TIME_MS_MAX = 253_402_300_799_000;
const bytesTag = (field: number): number => (field << 3) | 2;

/** Returns `unreadable` for an encrypted or damaged object, and undefined for a value that is no Kubernetes object. */
export function writeRecordOf(stored: StoredValue): WriteRecord | "unreadable" | undefined {
  const plain = plainBytes(stored);
  const unframed = isFrame(plain) ? unframe(plain, inflateBounded) : undefined;
  const bytes = unframed?.ok ? unframed.bytes : plain;
  if (isProtobufObject(bytes)) return protobufRecord(bytes);
  const { object } = decodeValue(bytes);
  if (!isKubernetesObject(object)) return hasKubernetesHeader(plain) ? "unreadable" : undefined;
  const managed = listAt(object, "metadata", "managedFields").map((entry) => ({
    manager: textAt(entry, "manager"),
    use: ["operation", "apiVersion", "subresource"].map((name) => textAt(entry, name)).join(" "),
    timeMs: validTime(Date.parse(textAt(entry, "time"))),
    fieldsLength: JSON.stringify(valueAt(entry, "fieldsV1") ?? null, (_, value) =>
      typeof value === "bigint" ? 0 : value,
    ).length,
  }));
  return { managed, isTerminating: textAt(object, "metadata", "deletionTimestamp") !== "" };
}

/** The numbers are those of runtime.Unknown, of any stored kind, and of ObjectMeta. */
function protobufRecord(bytes: Uint8Array): WriteRecord | "unreadable" {
  try {
    const reader = new Reader(bytes, MAGIC_BYTES, bytes.length);
    if (!enter(reader, 2) || !enter(reader, 1)) return "unreadable";
    const managed: ManagedFields[] = [];
    let isTerminating = false;
    while (reader.at < reader.end) {
      const tag = reader.tag();
      isTerminating ||= tag === bytesTag(9);
      if (tag === bytesTag(17)) managed.push(managedFields(nested(reader)));
      else reader.skip(tag);
    }
    return { managed, isTerminating };
  } catch (error) {
    if (error instanceof ProtoError) return "unreadable";
    throw error;
  }
}

function managedFields(reader: Reader): ManagedFields {
  const entry = { manager: "", use: "", timeMs: undefined as number | undefined, fieldsLength: 0 };
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === bytesTag(1)) entry.manager = utf8Text(reader.bytesView());
    else if (tag === bytesTag(2) || tag === bytesTag(3) || tag === bytesTag(8)) {
      const { at, end } = nested(reader);
      entry.use += `${latin1Between(reader.bytes, at, end)} `;
    } else if (tag === bytesTag(4)) {
      const time = nested(reader);
      if (time.at < time.end && time.tag() === 8) entry.timeMs = validTime(time.int64() * 1000);
    } else if (tag === bytesTag(7)) {
      const { at, end } = nested(reader);
      entry.fieldsLength = end - at;
    } else reader.skip(tag);
  }
  return entry;
}

function validTime(timeMs: number): number | undefined {
  return timeMs > 0 && timeMs <= TIME_MS_MAX ? timeMs : undefined;
}

/** Returns a reader of the field whose tag has just been read, and moves past that field. */
function nested(reader: Reader): Reader {
  const length = reader.uint64();
  if (length > reader.end - reader.at) throw new ProtoError("a field is longer than its message");
  reader.at += length;
  return new Reader(reader.bytes, reader.at - length, reader.at);
}

/** Narrows the reader to a field. Returns false if the message lacks it. */
function enter(reader: Reader, field: number): boolean {
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === bytesTag(field)) {
      ({ at: reader.at, end: reader.end } = nested(reader));
      return true;
    }
    reader.skip(tag);
  }
  return false;
}
