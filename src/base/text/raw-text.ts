/**
 * Bytes as text without loss, as by Python's error handler "surrogateescape": what is not UTF-8 travels through
 * strings as lone surrogates, U+DC80..U+DCFF for the bytes 0x80..0xff, which no UTF-8 gives. Command lines, keys that
 * are printed and what a user types may hold such bytes.
 */
import { concatBytes, utf8, utf8Text, utf8TextStrict } from "../bytes.ts";

/** By code points: the second half of a surrogate pair may lie in this range too. */
const RAW = /[\udc80-\udcff]/u;

/** True when the text has bytes that are not UTF-8. */
export function hasRawBytes(text: string): boolean {
  return RAW.test(text);
}

/** Text of UTF-8 bytes, others as surrogates. */
export function rawText(bytes: Uint8Array): string {
  const whole = utf8TextStrict(bytes);
  if (whole !== undefined) return whole;
  let out = "";
  for (let at = 0; at < bytes.length; ) {
    const size = sizeOfCharacter(bytes, at);
    out += size === 0 ? String.fromCharCode(0xdc00 + bytes[at]!) : utf8Text(bytes.subarray(at, at + size));
    at += Math.max(size, 1);
  }
  return out;
}

/** Bytes of the UTF-8 character at `at`; 0 where there is none. */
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
