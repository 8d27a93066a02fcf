import assert from "node:assert/strict";
import { test } from "node:test";
import { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { RangeResponse } from "../../../base/proto/generated/rpc.ts";
import { ChunkBytes } from "./chunk-bytes.ts";

test("ChunkBytes encodes a KeyValue whose tag, length or body crosses a block boundary, and reuses its blocks", () => {
  let blocks = 0;
  const memory = new SpareMemory((length) => {
    blocks++;
    return new Uint8Array(length);
  });
  const chunk = new ChunkBytes(memory);
  for (let first = 65_515; first < 65_540; first++) {
    const kvs = [first, 150_000, 1].map((bytes) =>
      KeyValue.create({ value: Uint8Array.from({ length: bytes }, (_, i) => i % 251) }),
    );
    for (const kv of kvs) chunk.add(KeyValue.encode(kv));
    assert.equal(chunk.count, 3);
    const into = new Uint8Array(chunk.bytes + 2);
    assert.equal(chunk.moveTo(into, into.length - 1), 1);
    assert.deepEqual(into, Uint8Array.from([0, ...RangeResponse.encode({ kvs }), 0]));
  }
  assert.equal(blocks, 4);
});
