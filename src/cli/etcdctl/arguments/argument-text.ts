/**
 * Splits and unquotes arguments, including those in the input lines of `txn` and interactive `watch`. Handles Go's
 * escape sequences. Bytes that are not UTF-8 are represented in strings as raw-text.ts describes.
 * Source of behaviour: etcdctl/ctlv3/command/util.go (Argify).
 */
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";

/** A quoted word, a plain word, or a quote that is never closed. */
const WORDS = /"(?:[^"\\]|\\[^\n])*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*|['"]/g;

export const QUOTING_HINT: string =
  'a quoted word ends on its line, before a space. Inside double quotes, write \\" for a quote, \\\\ for a backslash ' +
  "and \\n for a line break.";

/**
 * Splits a line into words and removes their quotes. Returns undefined if a quoted word has an invalid escape, is not
 * closed, or is not followed by a space.
 * DIVERGES: etcdctl drops an unclosed quote, and starts a new word after a closing one, so `del "a"b` deletes the range
 * from `a` to `b` (ADR 0071).
 */
export function splitArguments(line: string): string[] | undefined {
  const words: string[] = [];
  for (const { 0: word, index } of line.matchAll(WORDS)) {
    if (!/^['"]/.test(word)) {
      words.push(word);
      continue;
    }
    if (word.length === 1 || /[^\t\n\f\r ]/.test(line.charAt(index + word.length))) return undefined;
    const text = word.startsWith("'") ? word.slice(1, -1) : unquote(word);
    if (text === undefined) return undefined;
    words.push(text);
  }
  return words;
}

const SIMPLE: Readonly<Record<string, string>> = {
  a: "\u0007",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
};

/** Returns the value of a double-quoted or backquoted Go string literal, or undefined if the literal is invalid. */
export function unquote(literal: string): string | undefined {
  if (literal.startsWith("`")) return literal.slice(1, -1);
  let out = "";
  let rest = literal.slice(1, -1);
  while (rest !== "") {
    if (rest[0] !== "\\") {
      const plain = /^[^\\]+/.exec(rest)![0];
      out += plain;
      rest = rest.slice(plain.length);
      continue;
    }
    const simple = SIMPLE[rest[1] ?? ""];
    if (simple !== undefined) {
      out += simple;
      rest = rest.slice(2);
      continue;
    }
    const match = /^\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))/.exec(rest);
    if (match === null) return undefined;
    const byte = match[1] !== undefined ? parseInt(match[1], 16) : match[2] !== undefined ? parseInt(match[2], 8) : -1;
    if (byte > 255) return undefined;
    const point = parseInt(match[3] ?? match[4] ?? "0", 16);
    if (point > 0x10ffff || (point >= 0xd800 && point < 0xe000)) return undefined;
    out +=
      byte < 0
        ? String.fromCodePoint(point)
        : byte < 0x80
          ? String.fromCharCode(byte)
          : String.fromCharCode(0xdc00 + byte);
    rest = rest.slice(match[0].length);
  }
  return out;
}

/** Normalizes an argument: escaped bytes that together form valid UTF-8 become ordinary characters. */
export function argumentText(text: string): string {
  return rawText(rawBytes(text));
}
