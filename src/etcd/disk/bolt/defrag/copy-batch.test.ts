import assert from "node:assert/strict";
import test from "node:test";
import { latin1, utf8 } from "../../../../base/bytes.ts";
import { itemsOf } from "../../../../base/collections/sequence.ts";
import { wordsOf } from "../format/layout.ts";
import { NodePage } from "../format/node-page.ts";
import { bytesOfKey, bytesOfValue, type TreeOps } from "../tree/tree-ops.ts";
import { CopyBatch } from "./copy-batch.ts";

type Entry = readonly [key: string, value: string];

/** Builds a leaf whose data is stored in reverse order, with gaps. */
function leafOf(entries: readonly Entry[]): NodePage {
  const bytes = new Uint8Array(8192);
  const leaf = new NodePage(2, bytes, wordsOf(bytes), 4096, 4096);
  let at = bytes.length;
  for (const [key, value] of entries) {
    at -= key.length + value.length + 3;
    bytes.set(utf8(key + value), at);
    const element = leaf.element(leaf.count++);
    leaf.words.set([0, at - 4 * element, key.length, value.length], element);
  }
  return leaf;
}

function entriesOf({ keys, values }: TreeOps): Entry[] {
  return itemsOf(keys).map((key, i) => [latin1(bytesOfKey(key)), latin1(bytesOfValue(values.at(i)!)!)]);
}

const ENTRIES = Array.from({ length: 60 }, (_, i): Entry => [`key${100 + i}`, String(i).repeat(i)]);

test("CopyBatch entries stay valid after their leaves are overwritten and the batch grows, for any leaf layout", () => {
  const batch = new CopyBatch();
  for (let i = 0; i < ENTRIES.length; i += 3) {
    const leaf = leafOf([["a", "before"], ...ENTRIES.slice(i, i + 3), ["z", "behind"]]);
    batch.add(leaf, 1, 4);
    leaf.bytes.fill(0);
  }
  assert.deepEqual([batch.count, batch.bytes], [ENTRIES.length, ENTRIES.flat().join("").length]);
  assert.deepEqual(entriesOf(batch.take()), ENTRIES);
  assert.deepEqual([batch.bytes, entriesOf(batch.take())], [0, []]);
});

test("a shorter batch reuses the previous batch's objects, but has none of its entries", () => {
  const batch = new CopyBatch();
  batch.add(leafOf(ENTRIES.slice(0, 10)), 0, 10);
  const first = batch.take().keys.at(0);
  batch.add(leafOf(ENTRIES.slice(10, 12)), 0, 2);
  const next = batch.take();
  assert.equal(next.keys.at(0), first);
  assert.deepEqual(entriesOf(next), ENTRIES.slice(10, 12));
});
