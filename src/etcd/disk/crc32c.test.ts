import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32c } from "./crc32c.ts";

/** The definition of CRC32C, one bit at a time. It shares no code with either implementation. */
function bitwise(bytes: Uint8Array, seed = 0): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

test("crc32c() matches the definition for short and long inputs, with and without a seed", () => {
  assert.equal(bitwise(new TextEncoder().encode("123456789")), 0xe3069283);
  const bytes = Uint8Array.from({ length: 5000 }, (_, i) => (i * i * 31 + 7) & 0xff);
  for (let n = 0; n < 5000; n += 37) {
    const part = bytes.subarray(n % 11, n);
    const seed = Math.imul(n, 0x9e3779b1) >>> 0;
    assert.equal(crc32c(part, seed), bitwise(part, seed), `length ${part.length}`);
    assert.equal(crc32c(part), bitwise(part), `length ${part.length}`);
  }
});
