/**
 * Takes the values out of a parsed document as Go's encoding/json takes them into structs: by keys whatever their case, with checks of types and ranges, and
 * with its error texts.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { nsToMs } from "../../base/go/go-duration.ts";

export type ValueKind =
  | "string"
  | "bool"
  | "int"
  | "int64"
  | "uint"
  | "uint32"
  | "uint64"
  | "duration"
  | "strings"
  | "map";

export interface Key {
  readonly kind: ValueKind;
  /** As Go names the type in errors, when it is not the kind's own. */
  readonly goType?: string;
  /** The flag that says the same; empty for a struct. */
  readonly flag: string;
}

export type DocumentValue = string | boolean | number | readonly string[];

export type Keys = Readonly<Record<string, Key>>;

const DECODING = "error unmarshaling JSON: while decoding JSON: json: ";

interface Nested extends Key {
  readonly struct: string;
  readonly keys: Keys;
}

/** A key that holds a struct of Go. */
export function nested(goType: string, struct: string, keys: Keys): Nested {
  return { kind: "map", goType, struct, keys, flag: "" };
}

/** Why a document as a whole is no struct of this type. */
export function noStructReason(root: unknown, goType: string): string {
  return `${DECODING}cannot unmarshal ${jsonKind(root)} into Go value of type ${goType}`;
}

/** Goes through a document; keeps the first refusal and goes on. */
export class DocumentDecoder {
  /** By flag. */
  readonly values: Map<string, DocumentValue>;
  /** The first refusal. */
  reason: string | undefined;

  constructor() {
    this.values = new Map();
    this.reason = undefined;
  }

  /** Keys of the outermost struct come from two embedded ones, which Go's errors name. */
  decode(root: Readonly<Record<string, unknown>>, struct: string, prefix: string, keys: Keys, jsonKeys: Keys): void {
    const all = { ...keys, ...jsonKeys };
    this.#walk(root, struct, all, (name) => (Object.hasOwn(jsonKeys, name) ? "configJSON." : prefix) + name);
  }

  #walk(map: Readonly<Record<string, unknown>>, struct: string, keys: Keys, pathOf: (name: string) => string): void {
    // The document reaches Go's decoder as JSON with sorted keys.
    for (const given of Object.keys(map).sort()) {
      const name = Object.hasOwn(keys, given) ? given : given.toLowerCase();
      const key = Object.hasOwn(keys, name) ? keys[name] : undefined;
      const value = map[given];
      if (key === undefined || value === null || value === undefined) continue;
      const path = pathOf(name);
      if (key.kind !== "map") {
        this.#assign(key, value, `${struct}.${path}`);
      } else if (isMap(value)) {
        const { struct: inside, keys: known } = key as Nested;
        this.#walk(value, inside, known, (inner) => `${path}.${inner}`);
      } else this.#refuse(value, `${struct}.${path}`, key.goType!);
    }
  }

  #assign(key: Key, given: unknown, path: string): void {
    const { kind } = key;
    // On its way through JSON 8e9 becomes 8000000000.
    const value = typeof given === "number" && Number.isInteger(given) ? BigInt(given) : given;
    switch (kind) {
      case "string":
        if (typeof value === "string") this.values.set(key.flag, value);
        else this.#refuse(value, path, key.goType ?? "string");
        return;
      case "bool":
        if (typeof value === "boolean") this.values.set(key.flag, value);
        else this.#refuse(value, path, "bool");
        return;
      case "strings":
        if (!Array.isArray(value)) this.#refuse(value, path, "[]string");
        else {
          const wrong: unknown = value.find((element) => typeof element !== "string" && element !== null);
          if (wrong !== undefined) this.#refuse(wrong, path, "string");
          else
            this.values.set(
              key.flag,
              value.map((element) => (element as string | null) ?? ""),
            );
        }
        return;
      case "duration":
        if (typeof value === "bigint" && inRange(value, "int64")) this.values.set(key.flag, nsToMs(value));
        else this.#refuse(value, path, "time.Duration", true);
        return;
      case "int":
      case "int64":
      case "uint":
      case "uint32":
      case "uint64":
        if (typeof value === "bigint" && inRange(value, kind)) this.values.set(key.flag, Number(value));
        else this.#refuse(value, path, kind, true);
        return;
      case "map":
        return;
      default:
        unreachable(kind);
    }
  }

  #refuse(value: unknown, path: string, goType: string, showNumber = false): void {
    const number = showNumber && (typeof value === "bigint" || typeof value === "number") ? ` ${String(value)}` : "";
    this.reason ??= `${DECODING}cannot unmarshal ${jsonKind(value)}${number} into Go struct field ${path} of type ${goType}`;
  }
}

function inRange(value: bigint, kind: "int" | "int64" | "uint" | "uint32" | "uint64"): boolean {
  const bits = kind === "uint32" ? 32 : 64;
  return kind.startsWith("u") ? value === BigInt.asUintN(bits, value) : value === BigInt.asIntN(bits, value);
}

export function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function jsonKind(value: unknown): string {
  if (Array.isArray(value)) return "array";
  switch (typeof value) {
    case "string":
      return "string";
    case "boolean":
      return "bool";
    case "bigint":
    case "number":
      return "number";
    default:
      assert(typeof value === "object", "YAML gives plain values");
      return "object";
  }
}
