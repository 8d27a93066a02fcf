import assert from "node:assert/strict";
import { test } from "node:test";
import { copied } from "./received-message.ts";

test("copied() copies a view of a receive buffer, but not a long message that owns its memory", () => {
  const buffer = new Uint8Array(100).fill(1);
  const copy = copied(buffer.subarray(10, 90));
  buffer.fill(2);
  assert.deepEqual(copy, new Uint8Array(80).fill(1));
  assert.equal(copied(buffer), buffer);
});

test("a copied message retains at most 2 KiB or its own size", () => {
  for (const bytes of [40, 512, 513, 8000, 20_000]) {
    const { buffer } = copied(new Uint8Array(10 + bytes).subarray(10));
    assert.ok(buffer.byteLength <= Math.max(2048, bytes), `${bytes} bytes keep ${buffer.byteLength}`);
  }
});
