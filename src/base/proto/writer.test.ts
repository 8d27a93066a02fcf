/** Tests varint sizes and encodings at every boundary between two lengths. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sizeOfVarintField, writeVarintField } from "./field.ts";
import { LeaseGrantRequest } from "./generated/rpc.ts";
import { putInt64, putUint32, sizeOfInt64, sizeOfUint32 } from "./writer.ts";

test("a varint takes one byte per seven bits, rounded up", () => {
  for (let bits = 0; bits < 53; bits++) {
    for (const value of [2 ** bits - 1, 2 ** bits]) {
      const expected = Math.max(1, Math.ceil(value.toString(2).length / 7));
      assert.equal(sizeOfInt64(value), expected, `${value}`);
      const into = new Uint8Array(10);
      assert.equal(putInt64(into, 10, value), 10 - expected, `${value}`);
      if (value >= 2 ** 32) continue;
      assert.equal(sizeOfUint32(value), expected, `${value}`);
      assert.equal(putUint32(into, 10, value), 10 - expected, `${value}`);
    }
  }
  assert.equal(sizeOfInt64(-1), 10);
});

test("the maximum int64 round-trips through a message without wrapping to the minimum", () => {
  const greatest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
  const received = LeaseGrantRequest.decode(Uint8Array.from([8, ...greatest]));
  assert.deepEqual([...LeaseGrantRequest.encode(received)], [8, ...greatest]);
  const field = new Uint8Array(sizeOfVarintField(1, received.ttl));
  assert.equal(writeVarintField(1, received.ttl, field, 0), 10);
  assert.deepEqual([...field], [8, ...greatest]);
});
