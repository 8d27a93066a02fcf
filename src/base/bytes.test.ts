import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, latin1Bytes, prefixRangeEnd, sharedPrefixLength, utf8, utf8Text, utf8TextStrict } from "./bytes.ts";

test("a byte string has one character per byte, whatever the length, and is read from a view's place", () => {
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

test("text keeps its byte order mark: a name with one is another name", () => {
  const marked = "\ufeffroot";
  assert.equal(utf8Text(utf8(marked)), marked);
  assert.equal(utf8TextStrict(utf8(marked)), marked);
});

test("the end of a prefix is the next key that does not begin with it; of 0xff alone there is none", () => {
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(1, 2)), Uint8Array.of(1, 3));
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(1, 255)), Uint8Array.of(2));
  assert.deepEqual(prefixRangeEnd(Uint8Array.of(255, 255)), Uint8Array.of(0));
});

test("a shared prefix ends at the first difference or with the shorter one, wherever that is", () => {
  const bytes = new Uint8Array(4000);
  for (let at = 0; at <= bytes.length; at++) {
    for (const other of [bytes.slice().fill(1, at, at + 1), bytes.subarray(0, at)])
      assert.deepEqual([sharedPrefixLength(bytes, other), sharedPrefixLength(other, bytes)], [at, at]);
  }
});
