/** The key index and the keys of leases are outside V8's heap, and their memory follows their contents (ADR 0010). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1, utf8 } from "../../../src/base/bytes.ts";
import { Lessor } from "../../../src/etcd/state/lease/lessor.ts";
import { KeyIndex } from "../../../src/etcd/state/mvcc/key-index.ts";
import { liveBytes } from "../../support/garbage.ts";
import { MemoryBackend } from "../../support/memory-backend.ts";

const KEYS = 100_000;
const PREFIX = "/registry/events/".padEnd(100, "n");

/** Visits keys of about 105 bytes in a scattered order. */
function eachKey(visit: (key: string, i: number) => void): void {
  for (let i = 0; i < KEYS; i++) visit(latin1(utf8(`${PREFIX}${(i * 7919) % KEYS}`)), i);
}

/** Returns a check of the growth since now, in bytes per key. Compiled code takes a few of them. */
function meter(): (stage: string, limits: { heap: number; buffers: number }) => void {
  liveBytes();
  const before = process.memoryUsage();
  return (stage, limits) => {
    liveBytes();
    const now = process.memoryUsage();
    const heap = (now.heapUsed - before.heapUsed) / KEYS;
    const buffers = (now.arrayBuffers - before.arrayBuffers) / KEYS;
    assert.ok(heap < limits.heap && buffers < limits.buffers, `${stage}: ${heap} of heap, ${buffers} of buffers`);
  };
}

/** Less than any string or object per key, with the reference to it. */
const HEAP = 20;

test("keys and revisions take no heap, share their prefix, and free their memory when compacted", () => {
  const check = meter();
  const index = new KeyIndex();
  let main = 1;
  const compact = (): unknown => index.compactSome("", ++main, Number.POSITIVE_INFINITY, { kept: 0 });
  eachKey((key) => index.create(key, { main: ++main, sub: 0, created: main, version: 1 }, 100));
  check("created", { heap: HEAP, buffers: 65 });
  eachKey((key) => {
    for (let i = 0; i < 4; i++) index.put(index.get(key)!, ++main, 0, 100);
  });
  check("updated", { heap: HEAP, buffers: 220 });
  compact();
  check("compacted", { heap: HEAP, buffers: 65 });
  eachKey((key, i) => i % 50 !== 0 && index.tombstone(index.get(key)!, ++main, 0));
  compact();
  check("mostly deleted", { heap: HEAP, buffers: 3 });
  assert.deepEqual([index.size, index.check()], [KEYS / 50, undefined]);
});

test("the keys of leases take no heap, and free their memory when detached", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  const leaseOf = (i: number): bigint => BigInt(1 + Math.floor(i / 10_000));
  for (let lease = 1n; lease <= leaseOf(KEYS); lease++) lessor.grant(lease, 60, 0);
  const check = meter();
  eachKey((key, i) => lessor.attach(leaseOf(i), key));
  check("attached", { heap: HEAP, buffers: 65 });
  eachKey((key, i) => i % 50 !== 0 && lessor.detach(leaseOf(i), key));
  check("mostly detached", { heap: HEAP, buffers: 4 });
  assert.equal(lessor.lookup(1n)?.keys?.size, 200);
});
