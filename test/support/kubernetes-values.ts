/** Values as the API server stores them, for tests that run without one. */
import { deflateRawSync } from "node:zlib";
import { crc32c } from "../../src/base/crc32c.ts";

type FieldValue = number | bigint | string | Uint8Array;

function varint(value: number | bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, BigInt(value));
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Uint8Array.of(...bytes, Number(rest));
}

/** A protobuf message from its fields by number. A list repeats the field. */
export function message(fields: Readonly<Record<number, FieldValue | FieldValue[]>>): Buffer {
  const field = (number: number, value: FieldValue): Uint8Array[] =>
    typeof value === "number" || typeof value === "bigint"
      ? [varint(number * 8), varint(value)]
      : [varint(number * 8 + 2), varint(Buffer.byteLength(value)), Buffer.from(value)];
  return Buffer.concat(
    Object.entries(fields).flatMap(([number, values]) =>
      [values].flat().flatMap((each) => field(Number(number), each)),
    ),
  );
}

export function protobufValue(type: { readonly apiVersion: string; readonly kind: string }, body: Uint8Array): Buffer {
  return Buffer.concat([
    Buffer.from("k8s\0"),
    message({ 1: message({ 1: type.apiVersion, 2: type.kind }), 2: body, 3: "", 4: "" }),
  ]);
}

/** A compression frame with a correct checksum around any body. */
export function frame(algorithm: number, ...body: Uint8Array[]): Buffer {
  const bytes = Buffer.concat([Buffer.from("\0k8s"), Uint8Array.of(algorithm, 0, 0, 0, 0), ...body]);
  bytes.writeUInt32LE(crc32c(bytes.subarray(9), crc32c(bytes.subarray(0, 5))), 5);
  return bytes;
}

/** As with `--storage-compression-config`. */
export function compressed(value: string | Uint8Array, declaredLength: number = Buffer.byteLength(value)): Buffer {
  return frame(1, varint(declaredLength), deflateRawSync(value));
}

/** As with `--storage-media-type=application/json`. The UID is `KIND/NAME` unless the metadata has one. */
export function jsonValue(kindAndName: string, metadata: object = {}, rest: object = {}): string {
  const [kind, name] = kindAndName.split("/");
  return JSON.stringify({ apiVersion: "v1", kind, metadata: { name, uid: kindAndName, ...metadata }, ...rest });
}

export function ownedBy(kindAndName: string): { ownerReferences: object[] } {
  const [kind, name] = kindAndName.split("/");
  return { ownerReferences: [{ kind, name, uid: kindAndName, controller: true }] };
}

export const TERMINATING: object = { deletionTimestamp: "2026-01-01T00:00:00Z" };

/** An entry of `managedFields` in protobuf, which is field 17 of the metadata. */
export function managedBy(manager: string, timeMs: number, fields: string = "{}"): Buffer {
  const time = message({ 1: Math.floor(timeMs / 1000), 2: 0 });
  return message({ 1: manager, 2: "Update", 3: "v1", 4: time, 6: "FieldsV1", 7: message({ 1: fields }), 8: "" });
}
