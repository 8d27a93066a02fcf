/** Formats numbers and bytes in hexadecimal, as Go prints them. */

const DIGITS = "0123456789abcdef";

/** Formats a lease ID like Go's `%016x`. */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

/** Formats every byte as a hex escape, such as `\x61\x62`. */
export function hexEscapes(bytes: Uint8Array): string {
  const out = Buffer.alloc(4 * bytes.length, "\\x00");
  for (let i = 0; i < bytes.length; i++) {
    out[4 * i + 2] = DIGITS.charCodeAt(bytes[i]! >> 4);
    out[4 * i + 3] = DIGITS.charCodeAt(bytes[i]! & 15);
  }
  return out.toString("latin1");
}
