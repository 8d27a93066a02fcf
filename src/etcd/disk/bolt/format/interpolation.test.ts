import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../../test/support/fast-check.ts";
import { compareBytes } from "../../../../base/bytes.ts";
import { putUint64 } from "../../../../base/uint64.ts";
import { lastAtOrBelow, positionInChild } from "./interpolation.ts";
import { ELEMENT_BYTES, PAGE_HEADER_BYTES } from "./layout.ts";
import { NodePage } from "./node-page.ts";

class CountingPage extends NodePage {
  comparisons = 0;

  override compareKey(index: number, key: Uint8Array): number {
    this.comparisons++;
    return super.compareKey(index, key);
  }
}

/** Builds a branch page with these separator keys. */
function pageOf(keys: readonly Uint8Array[]): CountingPage {
  const words = new Uint32Array(2048);
  const page = new CountingPage(2, new Uint8Array(words.buffer), words, 0, words.byteLength);
  page.count = keys.length;
  page.isLeaf = false;
  let at = PAGE_HEADER_BYTES + keys.length * ELEMENT_BYTES;
  for (const [i, key] of keys.entries()) {
    words.set([at - 4 * page.element(i), key.length], page.element(i));
    page.bytes.set(key, at);
    at += key.length;
  }
  return page;
}

function numbered(number: number): Uint8Array {
  const key = new Uint8Array(17);
  putUint64(key, 0, number);
  return key;
}

const anyKey = fc.uint8Array({ minLength: 1, maxLength: 7, max: 3 });
const anyKeys = fc
  .uniqueArray(anyKey, { maxLength: 128, size: "max", selector: String })
  .map((keys) => keys.sort(compareBytes));

test("lastAtOrBelow() matches a linear search from any start position, in at most twice the steps of a binary search", async () => {
  await fc.assert(
    fc.property(anyKeys, anyKey, fc.integer({ min: 0, max: 100 }), (keys, key, percent) => {
      const page = pageOf(keys);
      const expected = keys.findLastIndex((each) => compareBytes(each, key) <= 0);
      assert.equal(lastAtOrBelow(page, key, percent / 100), expected);
      assert.ok(page.comparisons <= 2 * Math.ceil(Math.log2(keys.length + 1)), `${page.comparisons} comparisons`);
    }),
    { numRuns: 2000 },
  );
});

test("positionInChild() is between 0 and 1 for any key", async () => {
  await fc.assert(
    fc.property(anyKeys, anyKey, (keys, key) => {
      const page = pageOf(keys);
      for (let i = 0; i < keys.length; i++) {
        const share = positionInChild(page, i, key);
        assert.ok(share >= 0 && share <= 1, `${share}`);
      }
    }),
  );
});

test("each of evenly spaced revisions is found in two comparisons, even across a byte carry", () => {
  for (const first of [1000, 2 ** 16 - 50, 2 ** 24 - 50]) {
    const keys = Array.from({ length: 100 }, (_, i) => numbered(first + 7 * i));
    const parent = pageOf([numbered(first), numbered(first + 700)]);
    for (const [i, key] of keys.entries()) {
      const page = pageOf(keys);
      assert.equal(lastAtOrBelow(page, key, positionInChild(parent, 0, key)), i);
      assert.ok(page.comparisons <= 2, `${page.comparisons} comparisons`);
    }
  }
});
