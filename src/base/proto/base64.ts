/**
 * Base64 (RFC 4648) as Go's protobuf JSON uses it. Encoding uses the standard alphabet with padding; decoding also
 * accepts the URL-safe alphabet.
 */
import { base64Slice, lenientBase64Bytes } from "../platform.ts";

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const DECODE: Int8Array = new Int8Array(128).fill(-1);
for (let i = 0; i < 64; i++) DECODE[ALPHABET.charCodeAt(i)] = i;
const URL_62 = 45; // The character "-".
const URL_63 = 95; // The character "_".
const PAD = 61; // The character "=".
const NATIVE_LENGTH_MIN = 256;

export function base64(bytes: Uint8Array): string {
  return base64Slice.call(bytes, 0, bytes.length);
}

/**
 * Decodes base64, or returns undefined if the text is invalid. The URL-safe alphabet is used if the text contains "-"
 * or "_". Padding is required if the text's length is a multiple of four, and forbidden otherwise. Line breaks are
 * ignored.
 */
export function base64Bytes(text: string): Uint8Array | undefined {
  // Fast path for long input: decode leniently, and accept the result if it encodes back to the same text. Two native
  // passes are faster than one in JavaScript.
  const bytes = text.length < NATIVE_LENGTH_MIN ? undefined : lenientBase64Bytes(text);
  return bytes !== undefined && base64(bytes) === text ? bytes : checkedBytes(text);
}

function checkedBytes(text: string): Uint8Array | undefined {
  const url = text.includes("-") || text.includes("_");
  const padded = text.length % 4 === 0;
  const out = new Uint8Array(Math.floor((text.length * 3) / 4));
  let o = 0;
  let bits = 0;
  let held = 0;
  let i = 0;
  for (; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit === 10 || unit === 13) continue;
    if (unit === PAD) break;
    let value = unit < 128 ? DECODE[unit]! : -1;
    if (url) value = unit === URL_62 ? 62 : unit === URL_63 ? 63 : value >= 62 ? -1 : value;
    if (value < 0) return undefined;
    held = (held << 6) | value;
    bits += 6;
    if (bits === 24) {
      out[o++] = held >>> 16;
      out[o++] = (held >>> 8) & 255;
      out[o++] = held & 255;
      bits = 0;
      held = 0;
    }
  }
  let pads = 0;
  for (; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit === PAD) pads++;
    else if (unit !== 10 && unit !== 13) return undefined;
  }
  if (bits === 6) return undefined;
  const padsWanted = bits === 12 ? 2 : bits === 18 ? 1 : 0;
  if (pads !== (padded ? padsWanted : 0)) return undefined;
  if (bits === 12) out[o++] = held >>> 4;
  else if (bits === 18) {
    out[o++] = held >>> 10;
    out[o++] = (held >>> 2) & 255;
  }
  return out.subarray(0, o);
}
