/** A deletion allocates no object per key, and the memory gauge reflects the size of the data (ADR 0063). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, utf8 } from "../../../src/base/bytes.ts";
import { crc32c } from "../../../src/base/crc32c.ts";
import { DeleteRangeRequest } from "../../../src/base/proto/generated/rpc.ts";
import { WriteBuffer } from "../../../src/etcd/disk/bolt/commit/write-buffer.ts";
import { MemoryGauge } from "../../../src/etcd/member/memory-gauge.ts";
import { LongDeleteRange } from "../../../src/etcd/state/kv/delete-range.ts";
import { Lessor } from "../../../src/etcd/state/lease/lessor.ts";
import type { SortedEntries } from "../../../src/etcd/state/mvcc/backend.ts";
import { Store } from "../../../src/etcd/state/mvcc/store.ts";
import { WatchHub } from "../../../src/etcd/state/watch/watch-hub.ts";
import { containersMissing } from "../../real/container-network.ts";
import { liveBytes } from "../../support/garbage.ts";
import { MemoryBackend } from "../../support/memory-backend.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";
import { LimitDrill, OPERATIONS } from "./limit-drill.ts";

const KEYS = 100_000;
const CONFIG = {
  memoryBytes: 2 ** 30,
  backendCacheBytes: 0,
  maxRequestBytes: 1,
  heapBytes: 2 ** 29,
  clientMemoryBytes: 0,
};

/** Keeps only what is appended, as a commit finds it. */
class AppendingBackend extends MemoryBackend {
  readonly buffer: WriteBuffer = new WriteBuffer();
  override put(): void {}
  override append(bucket: string, entries: SortedEntries): void {
    this.buffer.append(bucket, entries);
  }
}

for (const lease of [0n, 1n])
  test(`the gauge predicts the memory of keys ${lease ? "with" : "without"} a lease, and of their deletion`, () => {
    const backend = new AppendingBackend();
    const lessor = new Lessor({ backend, minTtlSeconds: 1 });
    const store = new Store({ backend, leases: lessor, crc32c });
    const hub = new WatchHub(store);
    lessor.grant(1n, 60, 0);
    const emptyBytes = liveBytes();
    const emptyGauge = new MemoryGauge(CONFIG, { store, lessor, backend: { sizeBytes: 0 } }, { lastingBytes: 0 });
    const { neededBytes: fixedBytes } = emptyGauge;
    for (let i = 0; i < KEYS; i++) {
      const key = utf8("/k/".padEnd(48, (Math.imul(i, 0x9e3779b1) >>> 0).toString(16)));
      store.beginWrite();
      store.put(latin1(key), key, key, lease);
      store.endWrite();
    }
    const { dataBytes, neededBytes } = new MemoryGauge(
      CONFIG,
      { store, lessor, backend: { sizeBytes: 0 } },
      { lastingBytes: 0 },
    );
    const ratio = dataBytes / (liveBytes() - emptyBytes);
    assert.ok(ratio > 0.85 && ratio < 1.25, `the estimate is ${ratio} of the measured memory`);

    const checkMemory = (stage: string): void => {
      const excess = (liveBytes() - emptyBytes - (neededBytes - fixedBytes)) / KEYS;
      assert.ok(excess < 20, `${stage}: ${excess} bytes for each key more than predicted`);
    };
    const request = DeleteRangeRequest.create({ key: utf8("/"), rangeEnd: utf8("0") });
    const deletion = new LongDeleteRange(store, request, false, 500);
    while (!deletion.step()) hub.prepare(deletion.takeNewEvents());
    checkMemory("staged");
    const { events, revision } = deletion.finish(undefined);
    hub.notify(events, revision);
    checkMemory("waiting for its commit");
    assert.deepEqual([events.length, backend.buffer.writes, store.index.liveKeys], [KEYS, KEYS, 0]);
  });

const skip = SKIP_WITHOUT_PROGRAM || containersMissing();

test("a member that is killed in a watched deletion starts with the same data", {
  skip,
  timeout: 120_000,
}, async (t) => {
  const drill = await LimitDrill.start({ megabytes: 256, keys: 10_000, isLeased: false, withEtcd: false });
  t.after(() => drill.close());
  assert.equal((await drill.run(OPERATIONS.watchers)).outcome, "deleted; watch told, with prev_kv told");
});
