/** Request bodies for the gateway: a message's JSON in many valid spellings, and in some invalid ones. */
import type { JsonValue } from "../../../src/base/proto/message-codec.ts";
import type { Prng } from "../../support/prng.ts";

const camelCase = (name: string): string => name.replace(/_([a-z])/g, (_, c: string) => c.toUpperCase());

/** Rewrites a few places of the JSON in an equivalent form. */
function rewritten(random: Prng, value: JsonValue): string {
  if (Array.isArray(value)) return `[${value.map((element) => rewritten(random, element)).join(",")}]`;
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).map(([name, content]) => {
      const written = random.chance(0.1) ? camelCase(name) : name;
      return `${JSON.stringify(written)}${random.chance(0.1) ? " : " : ":"}${rewritten(random, content)}`;
    });
    if (random.chance(0.05)) fields.unshift('"unknown_field":{"a":[1,null,{"b":"\\u00e4"}]}');
    return `{${fields.join(random.chance(0.1) ? ", " : ",")}}`;
  }
  // A 64-bit integer may be a JSON string or a JSON number.
  if (typeof value === "string" && /^-?\d+$/.test(value) && random.chance(0.5))
    return random.chance(0.8)
      ? value
      : random.pick([`${value}.0`, `${value}e0`, `"${value}.0"`, `" ${value}"`, `0${value}`]);
  if (typeof value === "string" && random.chance(0.1)) return JSON.stringify(value.replaceAll("=", ""));
  return JSON.stringify(value);
}

const WRONG = [
  "null",
  "1",
  "1.5",
  "-1",
  '"x"',
  '"1"',
  "true",
  "[]",
  "{}",
  "[1]",
  '"!"',
  '"YQ"',
  '"YQ=="',
  '"____"',
  "1e3",
  "1e400",
  '"NaN"',
  '""',
];

/** Replaces one value somewhere by another kind of value. */
function spoiled(random: Prng, json: string): string {
  const values = [...json.matchAll(/:\s*("(?:[^"\\]|\\.)*"|[-\d.e]+|true|false)/g)];
  if (values.length === 0 || random.chance(0.15)) {
    const at = random.integer(json.length + 1);
    return (
      json.slice(0, at) +
      random.pick(["", ",", "}", '"', "x", "\\", "\n", "[", "0"]) +
      json.slice(at + random.integer(2))
    );
  }
  const found = random.pick(values);
  const start = found.index + found[0].length - found[1]!.length;
  return json.slice(0, start) + random.pick(WRONG) + json.slice(start + found[1]!.length);
}

export function jsonBody(random: Prng, message: JsonValue): string {
  const json = rewritten(random, message);
  return random.chance(0.3) ? spoiled(random, json) : json;
}
