/** Numbers and bytes in hexadecimal, as Go prints them. */

const DIGITS = "0123456789abcdef";

/** %016x of a lease. */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

/** `\x61\x62` of bytes. */
export function hexEscapes(bytes: Uint8Array): string {
  const out = Buffer.alloc(4 * bytes.length, "\\x00");
  for (let i = 0; i < bytes.length; i++) {
    out[4 * i + 2] = DIGITS.charCodeAt(bytes[i]! >> 4);
    out[4 * i + 3] = DIGITS.charCodeAt(bytes[i]! & 15);
  }
  return out.toString("latin1");
}
