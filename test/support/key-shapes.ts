/**
 * Keys that exercise the prefixes, heads and size limits of `KeyBlock`. Each function maps a number to a latin1 key.
 */
const EDGE_BYTES = "\0\x01\x7f\x80\xff";

export const KEY_SHAPES: Readonly<Record<string, (i: number) => string>> = {
  ascending: (i) => `/queue/${String(i).padStart(6, "0")}`,
  descending: (i) => `/stack/${999_999 - i}`,
  grouped: (i) => `/registry/${["pods", "events"][i % 2]}/namespace-${i % 7}/web-${(i * 7919) % 10_007}`,
  // Includes the empty key, and keys that differ only in trailing zeros.
  binary: (i) => Array.from(i.toString(5).slice(1), (digit) => EDGE_BYTES[Number(digit)]).join(""),
  nested: (i) => "a".repeat(300 - (i % 300)) + (i < 300 ? "" : i),
  long: (i) => (i % 97 === 0 ? `${"1".repeat(70_000)}${i}` : String(i).padEnd(i % 13 === 0 ? 3000 : 0, "x")),
};
