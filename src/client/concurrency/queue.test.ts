/** Tests which waiter reaches the head of a lock or election queue when the queue changes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { servedClient } from "../../../test/support/served-client.ts";
import { EtcdClient } from "../etcd-client.ts";
import { KeyAccess } from "../kv/key-access.ts";

const { watch } = KeyAccess.prototype;

const { etcd, client } = await servedClient();

/** Resolves when the next watch is requested. That watch starts only after `meanwhile` has run. */
function nextWatch(t: TestContext, meanwhile?: () => Promise<unknown>): Promise<void> {
  const asked = Promise.withResolvers<void>();
  const { mock } = t.mock.method(
    KeyAccess.prototype,
    "watch",
    function (this: KeyAccess, ...given: Parameters<KeyAccess["watch"]>) {
      mock.restore();
      asked.resolve();
      async function* events() {
        await meanwhile?.();
        yield* watch.apply(client, given);
      }
      return Object.assign(events(), { cancel: async () => undefined });
    },
  );
  return asked.promise;
}

/** Compacts all revisions so far. */
async function compactAll(): Promise<void> {
  await client.compact((await client.put("other", "")).header.revision);
}

test("a waiter does not get a held lock when the waiter before it gives up", async (t) => {
  const held = await client.lock("door");
  const stop = new AbortController();
  const second = assert.rejects(client.lock("door", { signal: stop.signal }), { kind: "Aborted" });
  await nextWatch(t);
  const third = client.lock("door");
  await nextWatch(t);
  stop.abort();
  assert.equal(await Promise.race([third, nextWatch(t)]), undefined);
  await Promise.all([second, held.release()]);
  await (await third).release();
});

test("a waiter whose key was deleted does not get the lock, even if its lease lives and the key was recreated", async (t) => {
  for (const isMadeAgain of [false, true]) {
    const lease = await client.lease(60);
    const held = await client.lock("gate");
    const waiting = assert.rejects(client.lock("gate", { lease }), { kind: "LeaseLost" });
    await nextWatch(t);
    const key = `gate/${lease.id.toString(16)}`;
    await client.delete(key);
    if (isMadeAgain) await client.put(key, "", { lease });
    await Promise.all([held.release(), waiting]);
    assert.equal(await client.count(key), isMadeAgain ? 1 : 0);
    await lease.revoke();
  }
});

for (const [what, then] of [
  ["", async () => undefined],
  [", and compacted", compactAll],
] as const) {
  test(`a waiter gets a lock that was released before its watch began${what}`, async (t) => {
    const held = await client.lock("hatch");
    void nextWatch(t, () => held.release().then(then));
    await (await client.lock("hatch", { timeoutMs: 20_000 })).release();
  });

  test(`an observer sees a value that was proclaimed before its watch began${what}`, async (t) => {
    await using leadership = await client.election("chair").campaign("one");
    const seen = client.election("chair").observe({ signal: AbortSignal.timeout(20_000) });
    await seen.next();
    void nextWatch(t, () => leadership.proclaim("two").then(then));
    assert.equal((await seen.next()).value?.value, "two");
    await seen.return();
  });
}

test("a lock on the caller's lease stops being held as soon as release() is called", async () => {
  await using lease = await client.lease(60);
  const lock = await client.lock("lid", { lease });
  const releasing = lock.release();
  assert.equal(lock.isHeld, false);
  await releasing;
});

test("a holder that has written to its key is still the head of the queue", async (t) => {
  const lease = await client.lease(60);
  const held = await client.lock("flap");
  const waiting = client.lock("flap", { lease });
  await nextWatch(t);
  await client.put(held.keyBytes, "", { lease: held.lease });
  await assert.rejects(client.lock("flap", { lease, wait: false }), { kind: "Locked" });
  await held.release();
  await (await waiting).release();
});

test("a candidate waits for the leader, whose key stays on its lease when it proclaims", async (t) => {
  const election = client.election("office");
  const first = await election.campaign("one");
  const second = election.campaign("two");
  assert.equal(await Promise.race([second, nextWatch(t)]), undefined);
  await first.proclaim("one again");
  assert.equal((await election.leader())?.lease, first.lease.id);
  await first.resign();
  await (await second).resign();
});

test("campaigning again with a lease updates its value, and a leadership whose key is gone does not affect a later one", async () => {
  await using lease = await client.lease(60);
  const election = client.election("throne");
  const deposed = await election.campaign("one", { lease });
  await client.delete(deposed.keyBytes);
  await using other = new EtcdClient({ endpoints: etcd.clientUrl });
  const same = { lease: other.leases.keepAlive(lease.id, 60) };
  for (const value of ["two", "three"]) await other.election("throne").campaign(value, same);
  await assert.rejects(deposed.proclaim("late"), { kind: "LeaseLost" });
  await deposed.resign();
  assert.equal((await election.leader())?.value, "three");
});
