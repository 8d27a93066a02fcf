/** Tests lock queue keys that are attached to a lease supplied by the caller. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay, setImmediate as turn } from "node:timers/promises";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { until } from "../../../test/support/until.ts";
import { ETCD_ERRORS, type EtcdErrorName } from "../../base/errors/etcd-error.ts";
import { startEtcd } from "../../start/index.ts";
import { EtcdError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import { Transaction } from "../kv/transaction.ts";

test("a lock on the caller's lease times out during an outage, its key is deleted later, and the lease stays", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const holder = new EtcdClient({ endpoints: etcd.clientUrl });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    const held = await holder.lock("door");
    const lease = await client.lease(60);
    const lock = (timeoutMs = 300): Promise<string> =>
      client.lock("door", { lease, timeoutMs }).then(
        () => "held",
        (error: EtcdError) => error.kind,
      );
    const waiting = lock();
    for (let i = 0; (await holder.count({ prefix: "door/" })) < 2 && i < 100; i++) await delay(5);
    proxy.refuses = true;
    proxy.cut();
    assert.equal(await Promise.race([waiting, delay(4000, "waits")]), "CallTimeout");
    assert.equal(await Promise.race([lock(), delay(4000, "waits")]), "CallTimeout");
    proxy.refuses = false;
    await until(async () => (await holder.count({ prefix: "door/" })) <= 1);
    assert.deepEqual([await holder.count({ prefix: "door/" }), lease.isEnded], [1, false]);
    await held.release();
    assert.equal(await lock(10_000), "held");
  } finally {
    await client.close();
    await holder.close();
    await proxy.close();
    await etcd.close();
  }
});

test("two queue keys on one lease that are abandoned during an outage are both deleted before the next join", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const holder = new EtcdClient({ endpoints: etcd.clientUrl });
  // Shorter than the outage.
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, timeoutMs: 2000 });
  const patient = { timeoutMs: 10_000 };
  try {
    await holder.lock("door");
    await holder.lock("gate");
    const lease = await client.lease(60, patient);
    const given = new AbortController();
    const waiting = ["door", "gate"].map((name) => client.lock(name, { lease, signal: given.signal }));
    await until(async () => (await holder.count({ prefix: "" })) === 4);
    proxy.refuses = true;
    proxy.cut();
    given.abort();
    await Promise.allSettled([...waiting, delay(2500)]);
    assert.equal(lease.isEnded, false);
    proxy.refuses = false;
    const again = await client.lock("door", { lease, wait: false, ...patient }).catch((error: EtcdError) => error.kind);
    assert.equal(again, "Locked");
    assert.equal(await holder.count({ prefix: "" }), 2);
  } finally {
    await client.close();
    await holder.close();
    await proxy.close();
    await etcd.close();
  }
});

test("aborting a lock before the join response arrives leaves no key on the caller's lease", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const other = new EtcdClient({ endpoints: etcd.clientUrl });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    const lease = await client.lease(60);
    proxy.freeze("answers");
    const given = new AbortController();
    const joining = client.lock("door", { lease, signal: given.signal }).catch((error: EtcdError) => error.kind);
    await until(async () => (await other.count({ prefix: "door/" })) === 1);
    given.abort();
    proxy.cut();
    assert.equal(await joining, "Aborted");
    assert.deepEqual([await other.count({ prefix: "door/" }), lease.isEnded], [0, false]);
  } finally {
    await client.close();
    await other.close();
    await proxy.close();
    await etcd.close();
  }
});

test("aborting a join does not delete the key that another call with the same lease uses", async () => {
  const etcd = await startEtcd();
  await using holder = new EtcdClient({ endpoints: etcd.clientUrl });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const own = await holder.lease(60);
  await holder.lock("door", { lease: own });
  const lease = client.leases.keepAlive(own.id, 60);
  for (let turns = 0; turns < 6; turns++) {
    const given = new AbortController();
    const joining = client.lock("door", { lease, signal: given.signal }).catch((error: EtcdError) => error.kind);
    for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
    given.abort();
    if ((await joining) !== "Aborted") break;
    assert.equal(await holder.count({ prefix: "door/" }), 1, `after ${turns} turns`);
  }
  await etcd.close();
});

test("a lock call with wait: false keeps the key of a waiting call with the same lease", async () => {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  const held = await client.lock("door");
  const lease = await client.lease(60);
  const waiting = client.lock("door", { lease }).catch((error: EtcdError) => error.kind);
  await until(async () => (await client.count({ prefix: "door/" })) === 2);
  const other = await client.lock("door", { lease, wait: false }).catch((error: EtcdError) => error.kind);
  assert.equal(other, "Locked");
  await held.release();
  assert.equal(typeof (await waiting), "object");
  await client.close();
  await etcd.close();
});

test("a lock that is aborted and requested again at once with the same lease has one holder", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const given = new AbortController();
  const first = client.lock("door", { lease, signal: given.signal });
  await turn();
  given.abort();
  const second = client.lock("door", { lease });
  await assert.rejects(first, { kind: "Aborted" });
  const lock = await second;
  await assert.rejects(client.lock("door", { wait: false }), { kind: "Locked" });
  await lock.release();
  assert.equal(await client.count({ prefix: "door/" }), 0);
});

test("a campaign that is aborted and restarted at once with the same lease is elected", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const election = client.election("office");
  const leadership = await election.campaign("other");
  const lease = await client.lease(60);
  const given = new AbortController();
  const first = election.campaign("one", { lease, signal: given.signal });
  await until(async () => (await client.count({ prefix: "office/" })) === 2);
  given.abort();
  const second = election.campaign("one", { lease });
  await assert.rejects(first, { kind: "Aborted" });
  await Promise.all([leadership.resign(), second]);
  assert.equal((await election.leader())?.value, "one");
});

test("calls with one lease that all abort while joining leave no key", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const given = new AbortController();
  const joining = [1, 2, 3].map(() => client.lock("door", { lease, signal: given.signal }));
  await turn();
  given.abort();
  await Promise.all(joining.map((one) => assert.rejects(one, { kind: "Aborted" })));
  assert.equal(await client.count({ prefix: "door/" }), 0);
});

test("a lock that two calls hold with one lease passes on when both have released it", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const first = await client.lock("door", { lease });
  const second = await client.lock("door", { lease });
  await first.release();
  await first.release();
  assert.ok(second.isHeld);
  await assert.rejects(client.lock("door", { wait: false }), { kind: "Locked" });
  await second.release();
  assert.equal(await client.count({ prefix: "door/" }), 0);
});

test("a lock request during a release with the same lease does not reuse the key being deleted", async (t) => {
  await using etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  t.after(() => proxy.close());
  await using client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  const lease = await client.lease(60);
  const first = await client.lock("door", { lease });
  proxy.freeze();
  const releasing = first.release();
  client.setEndpoints(etcd.clientUrl);
  const second = client.lock("door", { lease });
  await delay(100);
  proxy.cut();
  await Promise.all([releasing, second]);
  await assert.rejects(client.lock("door", { wait: false }), { kind: "Locked" });
});

test("a leader whose key was deleted and who is reelected with the same lease can resign", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const election = client.election("chair");
  const deposed = await election.campaign("a", { lease });
  await client.delete(deposed.keyBytes);
  await (await election.campaign("a", { lease })).resign();
  assert.equal(await election.leader(), undefined);
  const third = await election.campaign("a", { lease });
  await deposed.resign();
  assert.equal((await election.leader())?.createRevision, third.revision);
  await third.resign();
  assert.equal(await election.leader(), undefined);
});

test("locks with one name and one lease in two namespaces are released independently", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const front = await client.namespace("front/").lock("door", { lease });
  const back = await client.namespace("back/").lock("door", { lease });
  await front.release();
  assert.deepEqual([await client.count({ prefix: "front/" }), await client.count({ prefix: "back/" })], [0, 1]);
  await back.release();
  assert.equal(await client.count({ prefix: "" }), 0);
});

test("a lock held with one lease through a namespace and by its full name is freed when both release it", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const inside = await client.namespace("front/").lock("door", { lease });
  const outside = await client.lock("front/door", { lease });
  await outside.release();
  await assert.rejects(client.lock("front/door", { wait: false }), { kind: "Locked" });
  await inside.release();
  assert.equal(await client.count({ prefix: "" }), 0);
});

test("a lock whose lease is no longer renewed can still be released", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const options of [{}, { lease: await client.lease(60) }]) {
    const lock = await client.lock("door", options);
    lock.lease.release();
    await lock.release();
    assert.equal(await client.count({ prefix: "door" }), 0);
  }
});

test("a free lock is not granted to a call whose lease has ended meanwhile", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const locking = client.lock("door", { lease });
  lease.release();
  await assert.rejects(locking, { kind: "LeaseLost" });
  assert.equal(await client.count({ prefix: "door/" }), 0);
});

test("a queue key that an overloaded member may have created is deleted whatever it responds later, and the lease stays", async (t) => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  const { commit } = Transaction.prototype;
  const stories: EtcdErrorName[][] = [
    ["Timeout", "RequestTooManyRequests"],
    ["Timeout", "RequestTooManyRequests", "RequestTooManyRequests"],
    ["DeadlineExceeded"],
  ];
  for (const story of stories) {
    const answers = [...story];
    const { mock } = t.mock.method(Transaction.prototype, "commit", async function (this: Transaction) {
      // The first request takes effect.
      if (answers.length === story.length) await commit.call(this);
      const kind = answers.shift();
      if (kind === undefined) return await commit.call(this);
      throw new EtcdError(kind, ETCD_ERRORS[kind].code, ETCD_ERRORS[kind].message);
    });
    await assert.rejects(client.lock("door", { lease }), { kind: story.at(-1) });
    mock.restore();
    assert.deepEqual([await client.count({ prefix: "door/" }), lease.isEnded], [0, false], story.join());
  }
});
