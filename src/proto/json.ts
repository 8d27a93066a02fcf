/**
 * protobuf's JSON mapping over the tables of generated code, in the dialect of etcd's gateway (grpc-gateway JSONPb with
 * UseProtoNames and DiscardUnknown): proto field names, unpopulated fields left out, 64-bit integers as text, bytes as
 * base64, enums by name. The way back is json-reader.ts.
 */
import { unreachable } from "../base/assert.ts";
import { base64 } from "./base64.ts";
import type { FieldInfo, JsonObject } from "./message-codec.ts";
import { exactInt64 } from "./writer.ts";

type Properties = Record<string, unknown>;

/**
 * The text, without white space. Not by `JSON.stringify`: its search for characters to escape in base64 took almost
 * half of a list's time.
 */
export function messageJsonText(fields: readonly FieldInfo[], message: object): string {
  let members = "";
  for (const field of fields) {
    const value = (message as Properties)[field.property];
    if (value === undefined || (field.oneof === undefined && isZero(value))) continue;
    const text = field.repeated ? `[${elementsJsonText(field, message)}]` : valueJsonText(field, value);
    members += `${members === "" ? '"' : ',"'}${field.name}":${text}`;
  }
  return `{${members}}`;
}

/** What stands between the brackets of a repeated field. */
export function elementsJsonText(field: FieldInfo, message: object): string {
  let text = "";
  for (const element of (message as Properties)[field.property] as readonly unknown[])
    text += (text === "" ? "" : ",") + valueJsonText(field, element);
  return text;
}

/** {@link messageJsonText} as an object. */
export function messageToJson(fields: readonly FieldInfo[], message: object): JsonObject {
  return JSON.parse(messageJsonText(fields, message)) as JsonObject;
}

function isZero(value: unknown): boolean {
  return value instanceof Uint8Array || Array.isArray(value) ? value.length === 0 : !value;
}

function valueJsonText(field: FieldInfo, value: unknown): string {
  switch (field.kind) {
    case "bytes":
      return `"${base64(value as Uint8Array)}"`;
    case "string":
    case "bool":
    case "int32":
    case "uint32":
      return JSON.stringify(value);
    case "int64":
    case "uint64":
      return `"${exactInt64(value as number | bigint)}"`;
    case "enum":
      return JSON.stringify(field.enum!.nameByValue.get(value as number) ?? value);
    case "message":
      return messageJsonText(field.message!().fields, value as object);
    default:
      return unreachable(field.kind);
  }
}
