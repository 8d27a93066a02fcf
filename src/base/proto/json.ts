/**
 * Writes protobuf's JSON mapping from the generated field tables, in the dialect of etcd's gateway (grpc-gateway JSONPb
 * with UseProtoNames and DiscardUnknown): proto field names, unpopulated fields omitted, 64-bit integers as strings,
 * bytes as base64, and enums by name. json-reader.ts is the parser.
 */
import { unreachable } from "../assert.ts";
import { base64 } from "./base64.ts";
import type { FieldInfo, JsonObject } from "./message-codec.ts";
import { exactInt64 } from "./writer.ts";

type Properties = Record<string, unknown>;

/**
 * Returns a message as JSON without white space. It avoids `JSON.stringify`, whose scan of base64 strings for
 * characters to escape took almost half the time of a large range request.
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

/** Returns the elements of a repeated field as comma-separated JSON, without the brackets. */
export function elementsJsonText(field: FieldInfo, message: object): string {
  let text = "";
  for (const element of (message as Properties)[field.property] as readonly unknown[])
    text += (text === "" ? "" : ",") + valueJsonText(field, element);
  return text;
}

/** Like {@link messageJsonText}, but returns a parsed JSON object. */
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
