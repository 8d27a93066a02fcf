import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, latin1Bytes, prefixRangeEnd, sharedPrefixLength, utf8, utf8Text, utf8TextStrict } from "./bytes.ts";

test("latin1() returns one character per byte at any length, and respects a view's offset", () => {
  const all = Uint8Array.from({ length: 6000 }, (_, i) => i * 7);
  for (const length of [0, 1, 7, 8, 9, 64, 65, 256, 4096, 4097, 6000]) {
    for (const bytes of [all.subarray(0, length), all.slice(0, length), all.subarray(all.length - length)]) {
      const text = latin1(bytes);
      assert.equal(text.length, length);
      assert.ok(
        bytes.every((byte, i) => text.charCodeAt(i) === byte),
        `length ${length}`,
      );
      assert.deepEqual(latin1Bytes(text), new Uint8Array(bytes));
    }
  }
});

test("UTF-8 decoding keeps a byte order mark, so a name with one is a different name", () => {
  const marked = "\ufeffroot";
  assert.equal(utf8Text(utf8(marked)), marked);
  assert.equal(utf8TextStrict(utf8(marked)), marked);
});

test("prefixRangeEnd() returns the first key after the prefix, and no bound for a prefix of only 0xff", () => {
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(1, 2)), Uint8Array.of(1, 3));
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(1, 255)), Uint8Array.of(2));
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(255, 255)), Uint8Array.of(0));
});

test("sharedPrefixLength() stops at the first difference or at the end of the shorter array", () => {
  const bytes = new Uint8Array(4000);
  for (let at = 0; at <= bytes.length; at++) {
    for (const other of [bytes.slice().fill(1, at, at + 1), bytes.subarray(0, at)])
      assert.deepEqual([sharedPrefixLength(bytes, other), sharedPrefixLength(other, bytes)], [at, at]);
  }
});
