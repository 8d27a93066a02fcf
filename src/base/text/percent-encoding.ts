/**
 * Percent-encoding (`%NN`) for paths and gRPC status messages. An untrusted client can send a megabyte of escapes, so
 * the loops work on byte arrays and create no string per escape.
 */
import { latin1, latin1Bytes, utf8, utf8Text } from "../bytes.ts";
import { hexValue } from "./hex-value.ts";

const PERCENT = 0x25;
const HEX_DIGITS = "0123456789ABCDEF";

/**
 * Returns a function that percent-encodes a text's UTF-8 bytes, except for the ASCII characters that `plain` matches.
 */
export function percentEncoder(plain: RegExp): (text: string) => string {
  let isPlain: readonly boolean[] | undefined;
  return (text) => {
    isPlain ??= Array.from({ length: 256 }, (_, byte) => byte < 128 && plain.test(String.fromCharCode(byte)));
    const bytes = utf8(text);
    const out = new Uint8Array(3 * bytes.length);
    let end = 0;
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at]!;
      if (isPlain[byte]) out[end++] = byte;
      else {
        out[end++] = PERCENT;
        out[end++] = HEX_DIGITS.charCodeAt(byte >>> 4);
        out[end++] = HEX_DIGITS.charCodeAt(byte & 15);
      }
    }
    return latin1(out.subarray(0, end));
  };
}

/** Decodes a percent-encoded header value (one character per byte) to text. Malformed escapes are left unchanged. */
export function percentDecoded(value: string): string {
  const bytes = latin1Bytes(value);
  let end = 0;
  for (let at = 0; at < bytes.length; at++) {
    const isEscape = bytes[at] === PERCENT && at + 2 < bytes.length;
    const byte = isEscape ? (hexValue(bytes[at + 1]!) << 4) | hexValue(bytes[at + 2]!) : -1;
    bytes[end++] = byte < 0 ? bytes[at]! : byte;
    if (byte >= 0) at += 2;
  }
  return utf8Text(bytes.subarray(0, end));
}
