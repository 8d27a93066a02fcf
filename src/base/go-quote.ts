/** Text in double quotes as Go's strconv.Quote writes it: etcd's messages show values so (`%q`). */
import { utf8, utf8Text } from "./bytes.ts";
import { rawText, sizeOfCharacter } from "./raw-text.ts";

const NAMED: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  '"': '\\"',
  "\\": "\\\\",
};

/** Quotes the text; control characters and what has no glyph become escapes. */
export function goQuote(text: string): string {
  // A name of a megabyte put together character by character takes a tenth of a second.
  if (/^[ !#-[\]-~]*$/.test(text)) return `"${text}"`;
  let out = '"';
  for (const character of text) out += escaped(character);
  return `${out}"`;
}

function escaped(character: string): string {
  const point = character.codePointAt(0)!;
  const named = NAMED[character];
  if (named !== undefined) return named;
  if (point < 0x20 || point === 0x7f) return `\\x${hex(point, 2)}`;
  // A byte that was not UTF-8, as raw-text.ts has it.
  if (point >= 0xdc80 && point <= 0xdcff) return `\\x${hex(point - 0xdc00, 2)}`;
  if (point < 0x7f || /[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(character)) return character;
  return point < 0x10000 ? `\\u${hex(point, 4)}` : `\\U${hex(point, 8)}`;
}

/** %q of one character. */
export function goQuoteRune(character: string): string {
  return character === "'" ? "'\\''" : character === '"' ? `'"'` : `'${goQuote(character).slice(1, -1)}'`;
}

/** %q of bytes, those that are not UTF-8 as \xNN. */
export function goQuoteBytes(bytes: Uint8Array): string {
  // No escape is longer than four times its bytes. Whole values are printed so: no string is made for each byte.
  const out = new Uint8Array(4 * bytes.length);
  let end = 0;
  for (let at = 0; at < bytes.length; ) {
    const byte = bytes[at]!;
    const size = sizeOfCharacter(bytes, at);
    const form = size > 1 ? utf8(escaped(utf8Text(bytes.subarray(at, at + size)))) : formOfByte(byte);
    for (let i = 0; i < form.length; i++) out[end++] = form[i]!;
    at += Math.max(size, 1);
  }
  return `"${utf8Text(out.subarray(0, end))}"`;
}

/** Filled as the bytes are met. */
const BYTE_FORMS: (Uint8Array | undefined)[] = Array.from({ length: 256 });

/** Of a byte that is a character, or part of none. */
function formOfByte(byte: number): Uint8Array {
  BYTE_FORMS[byte] ??= utf8(escaped(rawText(Uint8Array.of(byte))));
  return BYTE_FORMS[byte];
}

function hex(point: number, digits: number): string {
  return point.toString(16).padStart(digits, "0");
}
