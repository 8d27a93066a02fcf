import assert from "node:assert/strict";
import { test } from "node:test";
import { Interned } from "../../base/collections/interned.ts";
import { HpackDecoder } from "./format/hpack-decoder.ts";
import { HeadCache, type KeptHead } from "./head-cache.ts";

type Head = { readonly fields: readonly string[] };

test("headCache: connections share recurring headers if the block, the table generation and the fields are equal", () => {
  const shared = new Interned<KeptHead<Head>>();
  const block = Uint8Array.of(0x83, 0xbe);
  // The meaning of the same bytes depends on the connection's dynamic table.
  const [one, equal, otherList, otherTable] = (
    [
      [1, "a"],
      [1, "a"],
      [1, "b"],
      [2, "a"],
    ] as const
  ).map(([generation, token]) => {
    const cache = new HeadCache<Head>(shared, (fields) => ({ fields }));
    cache.keep(generation, block, ["token", token]);
    assert.equal(cache.find(3 - generation, block, 0, 2), undefined);
    const found = cache.find(generation, Uint8Array.of(0, 0x83, 0xbe), 1, 3);
    assert.deepEqual(found?.fields, ["token", token]);
    return found;
  });
  assert.equal(equal, one);
  assert.notEqual(otherList, one);
  assert.notEqual(otherTable, one);
});

test("headCache: headers seen only once are not shared, because those with a timeout may all differ", () => {
  const shared = new Interned<KeptHead<Head>>();
  const cache = new HeadCache<Head>(shared, (fields) => ({ fields }));
  shared.get = () => assert.fail("a head was shared");
  const limit = ["grpc-timeout", "4999871u"];
  assert.deepEqual(cache.keep(1, Uint8Array.of(0xbe), limit).fields, limit);
});

test("headCache: a list that is too long to be shared is kept by its connection", () => {
  const cache = new HeadCache<Head>(new Interned(), (fields) => ({ fields }));
  const block = Uint8Array.of(0xbe);
  const head = cache.keep(1, block, ["long", "x".repeat(4000)]);
  assert.equal(cache.find(1, block, 0, 1), head);
});

test("headCache: a block does not match a longer block with the same prefix, whose auth token it would get", () => {
  const cache = new HeadCache<Head>(new Interned(), (fields) => ({ fields }));
  const block = Uint8Array.of(0x83, 0xbe);
  cache.keep(1, block, [":method", "POST", "token", "a"]);
  assert.equal(cache.find(1, block, 0, 1), undefined);
});

test("headCache: only a few short blocks are kept", () => {
  const cache = new HeadCache<Head>(new Interned(), (fields) => ({ fields }));
  const blocks = [...Array.from({ length: 100 }, (_, i) => Uint8Array.of(i)), new Uint8Array(513)];
  for (const block of blocks) cache.keep(1, block, []);
  assert.deepEqual(
    blocks.filter((block) => cache.find(1, block, 0, block.length) !== undefined),
    blocks.slice(92, 100),
  );
});

test("headCache: a new block in a reused read buffer is not mistaken for the earlier block", () => {
  const cache = new HeadCache<Head>(new Interned(), (fields) => ({ fields }));
  const decoder = new HpackDecoder(4096);
  const memory = new Uint8Array(1);
  const read = (byte: number): unknown => cache.read(decoder, memory.fill(byte), 0, 1, 1000);
  assert.deepEqual([read(0x82), read(0x83)], [{ fields: [":method", "GET"] }, { fields: [":method", "POST"] }]);
});
