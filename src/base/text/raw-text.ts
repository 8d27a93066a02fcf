/**
 * Lossless conversion between bytes and strings, like Python's "surrogateescape" error handler. Bytes 0x80..0xff that
 * are not valid UTF-8 become the lone surrogates U+DC80..U+DCFF, which valid UTF-8 never decodes to. Command lines,
 * printed keys and user input may contain such bytes.
 */
import { concatBytes, utf8, utf8Text, utf8TextStrict } from "../bytes.ts";

/**
 * Matches an escaped byte. The `u` flag matches by code point, because the second half of a valid surrogate pair can
 * also be in this range.
 */
const RAW = /[\udc80-\udcff]/u;

/** True if the text contains escaped bytes that were not valid UTF-8. */
export function hasRawBytes(text: string): boolean {
  return RAW.test(text);
}

/** Decodes UTF-8, and maps each invalid byte to a lone surrogate. */
export function rawText(bytes: Uint8Array): string {
  const whole = utf8TextStrict(bytes);
  if (whole !== undefined) return whole;
  let out = "";
  for (let at = 0; at < bytes.length;) {
    const size = sizeOfCharacter(bytes, at);
    out += size === 0 ? String.fromCharCode(0xdc00 + bytes[at]!) : utf8Text(bytes.subarray(at, at + size));
    at += Math.max(size, 1);
  }
  return out;
}

/** Returns the byte length of the UTF-8 character at offset `at`, or 0 if the bytes there are invalid. */
export function sizeOfCharacter(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return 1;
  const size = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || at + size > bytes.length) return 0;
  const second = bytes[at + 1]!;
  const min = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const max = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (second < min || second > max) return 0;
  for (let i = at + 2; i < at + size; i++) if ((bytes[i]! & 0xc0) !== 0x80) return 0;
  return size;
}

/** The reverse of {@link rawText}. */
export function rawBytes(text: string): Uint8Array {
  if (!RAW.test(text)) return utf8(text);
  const parts: Uint8Array[] = [];
  for (const character of text) {
    const unit = character.charCodeAt(0);
    const isRaw = character.length === 1 && unit >= 0xdc80 && unit <= 0xdcff;
    parts.push(isRaw ? Uint8Array.of(unit - 0xdc00) : utf8(character));
  }
  return concatBytes(parts);
}
