import assert from "node:assert/strict";
import test from "node:test";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { RangeRequest, SortOrder, SortTarget } from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import { FoundRevision } from "../mvcc/key-entry.ts";
import { KeyIndex } from "../mvcc/key-index.ts";
import { Store } from "../mvcc/store.ts";
import { selectHits } from "./range.ts";
import { RangeHit } from "./range-hits.ts";
import { planRange } from "./range-plan.ts";

const byCreation = { limit: 1, sortTarget: SortTarget.CREATE };

test("the first and last key in a sort order are found without sorting, and ties go to the first key", () => {
  let looks = 0;
  const line = Array.from({ length: 1000 }, (_, i) => {
    const [index, key] = [new KeyIndex(), String(i).padStart(3, "0")];
    index.create(key, new FoundRevision(), 0);
    const hit = new RangeHit(index.get(key)!, new FoundRevision());
    const get = (): number => {
      looks++;
      // Each number occurs twice, in scrambled order.
      return (i * 7) % 500;
    };
    return Object.defineProperty(hit, "created", { get });
  });
  const end = (sortOrder: SortOrder): string => {
    const { hits, more } = selectHits({} as Store, RangeRequest.create({ ...byCreation, sortOrder }), line);
    assert.equal(more, true);
    return hits.map(({ key }) => key).join();
  };
  assert.deepEqual([end(SortOrder.ASCEND), end(SortOrder.DESCEND)], ["000", "357"]);
  assert.ok(looks < 4000, `${looks} looks`);
});

test("a range reads only the values that it returns", () => {
  let reads = 0;
  class CountedBackend extends MemoryBackend {
    override get(...args: Parameters<MemoryBackend["get"]>): Uint8Array | undefined {
      reads++;
      return super.get(...args);
    }
  }
  const store = new Store({ backend: new CountedBackend(), leases: new MapLeases(), crc32c });
  for (let round = 0; round < 2; round++) {
    store.beginWrite();
    for (let i = 100; i < 1100; i++) store.put(`k${i}`, utf8(`k${i}`), new Uint8Array(2000), 0n);
    store.endWrite();
  }
  /** Runs a range, and returns its keys and the number of backend reads. */
  const runRange = (request: Init<RangeRequest>): [string, number] => {
    reads = 0;
    const all = { key: utf8("k"), rangeEnd: utf8("l") };
    const { result } = planRange(store, RangeRequest.create({ ...all, ...request }));
    assert.ok(result !== undefined, "a small answer");
    assert.equal(result.count, 1000);
    return [result.kvs.map((kv) => latin1(KeyValue.decode(kv).key)).join(), reads];
  };
  assert.deepEqual(runRange({ ...byCreation, sortOrder: SortOrder.ASCEND }), ["k100", 1]);
  assert.deepEqual(runRange({ limit: 1, sortOrder: SortOrder.DESCEND }), ["k999", 1]);
  assert.deepEqual(runRange({ limit: 2 }), ["k100,k1000", 2]);
  assert.equal(runRange({ keysOnly: true })[1], 0);
  // The lease of an overwritten version can only be read from its stored bytes.
  assert.equal(runRange({ keysOnly: true, revision: 2, limit: 10 })[1], 10);
});
