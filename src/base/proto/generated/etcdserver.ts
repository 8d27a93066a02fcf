// Generated from proto/etcdserver.proto by scripts/proto/generate.ts; do not edit.
import { messageToJson } from "../json.ts";
import { type FieldInfo, type Fields, type Init, type JsonObject, type MessageCodec } from "../message-codec.ts";
import { Reader } from "../reader.ts";
import { allocate } from "../slab.ts";
import { putBig, putInt64, putText, sizeOfBig, sizeOfInt64, sizeOfText } from "../writer.ts";

/** The message `etcdserverpb.Metadata`. */
export interface Metadata {
  nodeID: bigint;
  clusterID: bigint;
}

function zeroMetadata(): Metadata {
  return { nodeID: 0n, clusterID: 0n };
}

export function sizeOfMetadata(m: Metadata | Init<Metadata>): number {
  let n = 0;
  const v1 = m.nodeID;
  if (v1) n += 1 + sizeOfBig(v1);
  else n += 2;
  const v2 = m.clusterID;
  if (v2) n += 1 + sizeOfBig(v2);
  else n += 2;
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putMetadata(m: Metadata | Init<Metadata>, b: Uint8Array, at: number): number {
  const v2 = m.clusterID;
  if (v2) { at = putBig(b, at, v2); b[--at] = 16; }
  else { b[--at] = 0; b[--at] = 16; }
  const v1 = m.nodeID;
  if (v1) { at = putBig(b, at, v1); b[--at] = 8; }
  else { b[--at] = 0; b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readMetadata(r: Reader, into?: Metadata): Metadata {
  const m = into ?? zeroMetadata();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.nodeID = r.uint64Big();
        break;
      case 16:
        m.clusterID = r.uint64Big();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfMetadata: readonly FieldInfo[] = [
  { number: 1, name: "NodeID", jsonName: "NodeID", property: "nodeID", kind: "uint64", repeated: false, big: true, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "ClusterID", jsonName: "ClusterID", property: "clusterID", kind: "uint64", repeated: false, big: true, oneof: undefined, enum: undefined, message: undefined },
];

export const Metadata: MessageCodec<Metadata> = {
  typeName: "etcdserverpb.Metadata",
  fields: fieldsOfMetadata,
  create(init?: Fields<Metadata>): Metadata {
    if (init === undefined) return zeroMetadata();
    return {
      nodeID: init.nodeID ?? 0n,
      clusterID: init.clusterID ?? 0n,
    };
  },
  encode(message: Metadata | Init<Metadata>): Uint8Array {
    const size = sizeOfMetadata(message);
    const bytes = allocate(size);
    putMetadata(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfMetadata,
  write(message: Metadata | Init<Metadata>, into: Uint8Array, at: number): number {
    const end = at + sizeOfMetadata(message);
    putMetadata(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): Metadata {
    return readMetadata(new Reader(bytes, start, end));
  },
  toJson(message: Metadata): JsonObject {
    return messageToJson(fieldsOfMetadata, message);
  },
};

/** The message `etcdserverpb.V2Request`. */
export interface V2Request {
  id: bigint;
  method: string;
  path: string;
  value: string;
  dir: boolean;
  prevValue: string;
  prevIndex: number;
  recursive: boolean;
}

function zeroV2Request(): V2Request {
  return { id: 0n, method: "", path: "", value: "", dir: false, prevValue: "", prevIndex: 0, recursive: false };
}

export function sizeOfV2Request(m: V2Request | Init<V2Request>): number {
  let n = 0;
  const v1 = m.id;
  if (v1) n += 1 + sizeOfBig(v1);
  const v2 = m.method;
  if (v2) n += 1 + sizeOfText(v2);
  const v3 = m.path;
  if (v3) n += 1 + sizeOfText(v3);
  const v4 = m.value;
  if (v4) n += 1 + sizeOfText(v4);
  const v5 = m.dir;
  if (v5) n += 2;
  const v6 = m.prevValue;
  if (v6) n += 1 + sizeOfText(v6);
  const v7 = m.prevIndex;
  if (v7) n += 1 + sizeOfInt64(v7);
  const v12 = m.recursive;
  if (v12) n += 2;
  return n;
}

/** Writes the message back to front, ending before `at`. Returns its start offset. */
export function putV2Request(m: V2Request | Init<V2Request>, b: Uint8Array, at: number): number {
  const v12 = m.recursive;
  if (v12) { b[--at] = 1; b[--at] = 96; }
  const v7 = m.prevIndex;
  if (v7) { at = putInt64(b, at, v7); b[--at] = 56; }
  const v6 = m.prevValue;
  if (v6) { at = putText(b, at, v6); b[--at] = 50; }
  const v5 = m.dir;
  if (v5) { b[--at] = 1; b[--at] = 40; }
  const v4 = m.value;
  if (v4) { at = putText(b, at, v4); b[--at] = 34; }
  const v3 = m.path;
  if (v3) { at = putText(b, at, v3); b[--at] = 26; }
  const v2 = m.method;
  if (v2) { at = putText(b, at, v2); b[--at] = 18; }
  const v1 = m.id;
  if (v1) { at = putBig(b, at, v1); b[--at] = 8; }
  return at;
}

/** Decodes fields up to the end of the reader. If a message is given, the fields are merged into it. */
export function readV2Request(r: Reader, into?: V2Request): V2Request {
  const m = into ?? zeroV2Request();
  while (r.at < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.id = r.uint64Big();
        break;
      case 18:
        m.method = r.text();
        break;
      case 26:
        m.path = r.text();
        break;
      case 34:
        m.value = r.text();
        break;
      case 40:
        m.dir = r.bool();
        break;
      case 50:
        m.prevValue = r.text();
        break;
      case 56:
        m.prevIndex = r.uint64();
        break;
      case 96:
        m.recursive = r.bool();
        break;
      default:
        r.skip(tag);
    }
  }
  return m;
}

const fieldsOfV2Request: readonly FieldInfo[] = [
  { number: 1, name: "ID", jsonName: "ID", property: "id", kind: "uint64", repeated: false, big: true, oneof: undefined, enum: undefined, message: undefined },
  { number: 2, name: "method", jsonName: "method", property: "method", kind: "string", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 3, name: "path", jsonName: "path", property: "path", kind: "string", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 4, name: "value", jsonName: "value", property: "value", kind: "string", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 5, name: "dir", jsonName: "dir", property: "dir", kind: "bool", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 6, name: "prevValue", jsonName: "prevValue", property: "prevValue", kind: "string", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 7, name: "prevIndex", jsonName: "prevIndex", property: "prevIndex", kind: "uint64", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
  { number: 12, name: "recursive", jsonName: "recursive", property: "recursive", kind: "bool", repeated: false, big: false, oneof: undefined, enum: undefined, message: undefined },
];

export const V2Request: MessageCodec<V2Request> = {
  typeName: "etcdserverpb.V2Request",
  fields: fieldsOfV2Request,
  create(init?: Fields<V2Request>): V2Request {
    if (init === undefined) return zeroV2Request();
    return {
      id: init.id ?? 0n,
      method: init.method ?? "",
      path: init.path ?? "",
      value: init.value ?? "",
      dir: init.dir ?? false,
      prevValue: init.prevValue ?? "",
      prevIndex: init.prevIndex ?? 0,
      recursive: init.recursive ?? false,
    };
  },
  encode(message: V2Request | Init<V2Request>): Uint8Array {
    const size = sizeOfV2Request(message);
    const bytes = allocate(size);
    putV2Request(message, bytes, size);
    return bytes;
  },
  sizeOf: sizeOfV2Request,
  write(message: V2Request | Init<V2Request>, into: Uint8Array, at: number): number {
    const end = at + sizeOfV2Request(message);
    putV2Request(message, into, end);
    return end;
  },
  decode(bytes: Uint8Array, start: number = 0, end: number = bytes.length): V2Request {
    return readV2Request(new Reader(bytes, start, end));
  },
  toJson(message: V2Request): JsonObject {
    return messageToJson(fieldsOfV2Request, message);
  },
};

