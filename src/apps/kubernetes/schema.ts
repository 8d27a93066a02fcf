/**
 * Reads the generated schema tables. Each message is one line of fields in the form `number:jsonName:type:rules`, and
 * is parsed on first use. An empty JSON name inlines the field. A message type without a package is in the package of
 * its parent. The rules are these letters:
 *
 *   r repeated    m map with string keys    w the message only wraps this list, and its JSON is the list
 *   p pointer     e omitempty               z omitzero
 */
import { MESSAGES, PACKAGES } from "./generated/tables.ts";

export interface Field {
  readonly name: string;
  /** The field's type: `string`, `bytes`, `bool`, `int32`, `int64`, or a message such as `core.v1.PodSpec`. */
  readonly type: string;
  readonly shape: "single" | "list" | "map";
  readonly isMessage: boolean;
  readonly isWrapped: boolean;
  readonly isPointer: boolean;
  readonly omitEmpty: boolean;
  readonly omitZero: boolean;
}

const parsed = new Map<string, ReadonlyMap<number, Field>>();

/**
 * Returns the protobuf message name of a built-in kind. Every API group also has the kinds of meta/v1, such as Status.
 */
export function messageOfKind(type: { readonly apiVersion: string; readonly kind: string }): string | undefined {
  if (!Object.hasOwn(PACKAGES, type.apiVersion)) return undefined;
  return [`${PACKAGES[type.apiVersion]}.${type.kind}`, `meta.v1.${type.kind}`].find((name) => name in MESSAGES);
}

/** Returns a message's fields from the generated tables, by field number. */
export function fieldsOf(message: string): ReadonlyMap<number, Field> {
  let fields = parsed.get(message);
  if (fields === undefined) {
    const scope = message.slice(0, message.lastIndexOf(".") + 1);
    fields = new Map((MESSAGES[message]!.match(/\S+/g) ?? []).map((text) => parseField(text, scope)));
    parsed.set(message, fields);
  }
  return fields;
}

function parseField(text: string, scope: string): [number, Field] {
  const [number, name = "", typeName = "", rules = ""] = text.split(":");
  const type = /^[A-Z]/.test(typeName) ? scope + typeName : typeName;
  return [
    Number(number),
    {
      name,
      type,
      shape: rules.includes("m") ? "map" : rules.includes("r") ? "list" : "single",
      isMessage: type.includes("."),
      isWrapped: rules.includes("w"),
      isPointer: rules.includes("p"),
      omitEmpty: rules.includes("e"),
      omitZero: rules.includes("z"),
    },
  ];
}
