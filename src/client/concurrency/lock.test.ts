/** Tests when the holder of a lock or leadership learns that it may have lost it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { servedClient } from "../../../test/support/served-client.ts";
import { until } from "../../../test/support/until.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { EtcdClient } from "../etcd-client.ts";
import { Queue } from "./queue.ts";

const { etcd, client } = await servedClient();

/** A client whose clock advances, and whose leases are checked, only when the test says so. */
async function holderOfTest(t: TestContext) {
  const hand = new HandClock();
  const clock = new NodeClock();
  for (const name of ["now", "wallNow", "setRepeating"] as const) t.mock.method(clock, name, hand[name].bind(hand));
  const proxy = await CutProxy.start(etcd.port);
  const holder = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, clock, keepaliveIntervalMs: 0 });
  t.after(() => Promise.all([holder.close(), proxy.close()]));
  return { hand, proxy, holder };
}

test("a disconnected lock holder is notified when the lease TTL passes, and stops renewing", async (t) => {
  const { hand, proxy, holder } = await holderOfTest(t);
  const held = [await holder.lock("door"), await holder.election("chair").campaign("one")];
  proxy.freeze();
  hand.advance(59_500);
  assert.ok(held.every(({ signal }) => !signal.aborted));
  hand.advance(500);
  for (const { signal, lease } of held) assert.deepEqual([signal.reason?.kind, lease.isEnded], ["LeaseLost", true]);
});

test("a disconnected holder with the caller's lease is notified, its key is deleted after the outage, and the lease stays", async (t) => {
  const { hand, proxy, holder } = await holderOfTest(t);
  const lease = await holder.lease(60);
  const lock = await holder.lock("gate", { lease });
  proxy.freeze();
  hand.advance(60_000);
  assert.equal(lock.signal.reason?.kind, "LeaseLost");
  proxy.cut();
  await until(async () => (await client.count({ prefix: "gate/" })) === 0);
  await lease.keepAliveOnce();
  assert.deepEqual([lease.isCertain, lock.isHeld], [true, false]);
  await lock.release();
});

test("a waiter's uncertain lease is renewed before it gets the lock", async (t) => {
  const { hand, holder } = await holderOfTest(t);
  const first = await client.lock("hatch");
  const lease = await holder.lease(60);
  const waiting = holder.lock("hatch", { lease });
  await until(async () => (await client.count({ prefix: "hatch/" })) === 2);
  // Prevents renewals of the lease.
  lease.renewAtMs = Number.POSITIVE_INFINITY;
  const told = once(lease, "uncertain");
  hand.advance(60_000);
  await Promise.all([told, first.release()]);
  const lock = await waiting;
  assert.deepEqual([lock.isHeld, lock.signal.aborted], [true, false]);
  const adopted = client.leases.keepAlive((await holder.lease(60)).id, 60);
  assert.equal((await client.lock("lid", { lease: adopted })).isHeld, true);
});

test("the signal of a lock on the caller's lease aborts on release, and another holder's aborts when the lease ends", async () => {
  const lease = await client.lease(60);
  const [first, second] = [await client.lock("flap", { lease }), await client.lock("flap", { lease })];
  await first.release();
  assert.deepEqual([first.signal.aborted, second.signal.aborted], [true, false]);
  await lease.revoke();
  assert.equal(second.signal.reason, lease.error);
});

test("a lock is not granted after a late renewal response that leaves the lease uncertain", async (t) => {
  await using lease = await client.lease(60);
  const renewals = t.mock.method(lease, "keepAliveOnce").mock;
  t.mock.getter(lease, "isCertain", () => renewals.callCount() >= 2);
  assert.equal((await client.lock("shutter", { lease })).isHeld, true);
});

test("a lock whose lease ends just as it is acquired has an aborted signal", async (t) => {
  const first = await client.lock("latch");
  const lease = await client.lease(60);
  t.mock.method(Queue.prototype, "waitForHead", async () => lease.release());
  assert.equal((await client.lock("latch", { lease })).signal.aborted, true);
  await first.release();
});

test("a lease retains no state for locks that were released", async () => {
  await using lease = await client.lease(60);
  await (await client.lock("bolt", { lease })).release();
  assert.deepEqual([lease.holders.size, lease.places.size], [0, 0]);
});

test("a leader that was notified of its loss cannot proclaim, even while its key still exists", async (t) => {
  const { hand, holder } = await holderOfTest(t);
  const leadership = await holder.election("throne").campaign("one");
  hand.advance(60_000);
  await assert.rejects(leadership.proclaim("two"), { kind: "LeaseLost" });
  assert.equal((await client.election("throne").leader())?.value, "one");
});
