/** Quotes text as Go's strconv.Quote does. etcd's messages show values in this form (`%q`). */
import { latin1, latin1Bytes, utf8, utf8Text } from "../bytes.ts";
import { sizeOfCharacter } from "../text/raw-text.ts";

const BELL = 7;
/** The escape letters for the character codes from 7 (`\a`) to 13 (`\r`). */
const CONTROL_LETTERS = "abtnvfr";
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const LOWER_X = 0x78;
const HEX_DIGITS = "0123456789abcdef";
/** The length of the longest escape of a one-byte character, such as `\u0080`. */
const LATIN1_FORM_BYTES_MAX = 6;

/** Quotes the text, and escapes control characters and unprintable characters. */
export function goQuote(text: string): string {
  // Fast paths. Building the result character by character takes a tenth of a second for a name of one megabyte.
  if (/^[ !#-[\]-~]*$/.test(text)) return `"${text}"`;
  if (!/[\u0100-\uffff]/.test(text)) return `"${escapedLatin1(text)}"`;
  let out = '"';
  for (const character of text) out += escaped(character);
  return `${out}"`;
}

/**
 * Escapes text with one character per byte, such as a header, of which any client can send a megabyte. The escape of
 * each byte value is computed once and cached.
 */
function escapedLatin1(text: string): string {
  const forms: Uint8Array[] = [];
  const out = new Uint8Array(LATIN1_FORM_BYTES_MAX * text.length);
  let end = 0;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    const form = forms[unit] ?? latin1Bytes(escaped(text[at]!));
    forms[unit] = form;
    for (let i = 0; i < form.length; i++) out[end++] = form[i]!;
  }
  return latin1(out.subarray(0, end));
}

function escaped(character: string): string {
  const point = character.codePointAt(0)!;
  if (point === QUOTE || point === BACKSLASH) return `\\${character}`;
  if (hasLetterEscape(point)) return `\\${CONTROL_LETTERS[point - BELL]}`;
  if (point < 0x20 || point === 0x7f) return `\\x${hex(point, 2)}`;
  // A lone surrogate in this range represents a byte that was not valid UTF-8 (see raw-text.ts).
  if (point >= 0xdc80 && point <= 0xdcff) return `\\x${hex(point - 0xdc00, 2)}`;
  if (point < 0x7f || /[\p{L}\p{M}\p{N}\p{P}\p{S}]/u.test(character)) return character;
  return point < 0x10000 ? `\\u${hex(point, 4)}` : `\\U${hex(point, 8)}`;
}

/** Quotes one character as Go's `%q` quotes a rune. */
export function goQuoteRune(character: string): string {
  return character === "'" ? "'\\''" : character === '"' ? `'"'` : `'${goQuote(character).slice(1, -1)}'`;
}

/** Quotes bytes as Go's `%q` does. Bytes that are not valid UTF-8 become \xNN. */
export function goQuoteBytes(bytes: Uint8Array): string {
  // An escape is at most four times as long as its input. Whole values are quoted here, so write to a buffer instead of
  // creating a string per byte.
  const out = new Uint8Array(4 * bytes.length);
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const size = sizeOfCharacter(bytes, at);
    if (size > 1) for (const byte of utf8(escaped(utf8Text(bytes.subarray(at, at + size))))) out[end++] = byte;
    else end = writeByte(out, end, bytes[at]!);
    at += Math.max(size, 1);
  }
  return `"${utf8Text(out.subarray(0, end))}"`;
}

/** Writes the quoted form of an ASCII byte, or of a byte that is not valid UTF-8. Returns the offset after it. */
function writeByte(out: Uint8Array, start: number, byte: number): number {
  let end = start;
  const isPrintable = byte >= 0x20 && byte < 0x7f;
  if (!isPrintable || byte === QUOTE || byte === BACKSLASH) out[end++] = BACKSLASH;
  if (isPrintable) out[end++] = byte;
  else if (hasLetterEscape(byte)) out[end++] = CONTROL_LETTERS.charCodeAt(byte - BELL);
  else {
    out[end++] = LOWER_X;
    out[end++] = HEX_DIGITS.charCodeAt(byte >> 4);
    out[end++] = HEX_DIGITS.charCodeAt(byte & 15);
  }
  return end;
}

function hasLetterEscape(point: number): boolean {
  return point >= BELL && point < BELL + CONTROL_LETTERS.length;
}

function hex(point: number, digits: number): string {
  return point.toString(16).padStart(digits, "0");
}
