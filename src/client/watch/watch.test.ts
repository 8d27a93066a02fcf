/** Tests watches: multiplexing, broken connections, compaction, fragments, slow readers and progress. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { until } from "../../../test/support/until.ts";
import { type Etcd, startEtcd } from "../../start/index.ts";
import { WatchCompactedError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import { op } from "../kv/operation.ts";

let etcd: Etcd;
let proxy: CutProxy;
/** A client that connects directly to the server. */
let direct: EtcdClient;
/** A client that connects through the proxy. */
let client: EtcdClient;

before(async () => {
  etcd = await startEtcd();
  proxy = await CutProxy.start(etcd.port);
  direct = new EtcdClient({ endpoints: etcd.clientUrl });
  // Only a client with a message size limit requests fragments.
  client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, messageBytesMax: 2_200_000 });
});
after(async () => {
  await client.close();
  await direct.close();
  await proxy.close();
  await etcd.close();
});

test("an event has its type and key, and the previous value if requested", async () => {
  const { header } = await direct.put("ev/before", "0");
  const watcher = client.watch({ prefix: "ev/" }, { prevKv: true, startRevision: header.revision + 1 });
  await direct.put("ev/a", "1");
  await direct.put("ev/a", "2");
  await direct.delete("ev/a");
  const told: unknown[] = [];
  for await (const { type, kv, prevKv, isCreate } of watcher) {
    told.push([type, kv.key, kv.value, prevKv?.value, isCreate]);
    if (told.length === 3) break;
  }
  assert.deepEqual(told, [
    ["put", "ev/a", "1", undefined, true],
    ["put", "ev/a", "2", "1", false],
    ["delete", "ev/a", "", "2", false],
  ]);
  assert.ok(watcher.isEnded);
  const puts = client.watch({ prefix: "ev/" }, { ignore: "delete", startRevision: header.revision + 1 });
  assert.equal((await puts.next()).value?.kv.value, "1");
  assert.equal((await puts.next()).value?.kv.value, "2");
  await direct.put("ev/a", "3");
  assert.equal((await puts.next()).value?.kv.value, "3");
  await puts.cancel();
  assert.deepEqual(await puts.next(), { done: true, value: undefined });
});

test("two hundred watches share a stream, and none misses or repeats an event when connections break under them", async () => {
  const watchers = Array.from({ length: 200 }, (_, i) => {
    const told: number[] = [];
    const watcher = client.watch(i % 2 === 0 ? { prefix: "many/" } : `many/${i}`);
    watcher.on("event", ({ kv }) => told.push(kv.modRevision));
    return { watcher, told, key: i % 2 === 0 ? undefined : `many/${i}` };
  });
  await Promise.all(watchers.map(({ watcher }) => watcher.established));
  const connectionsBefore = proxy.connections;
  const written = new Map<number, string>();
  for (let round = 0; round < 8; round++) {
    for (let i = 0; i < 25; i++) {
      const key = `many/${(round * 31 + i * 7) % 200}`;
      written.set((await direct.put(key, "x")).header.revision, key);
      if (i === 12) proxy.cut();
    }
    await delay(10);
  }
  const all = [...written.keys()];
  const last = all.at(-1)!;
  await until(() => watchers.every(({ told, key }) => key !== undefined || told.at(-1) === last), "all have caught up");
  for (const { told, key } of watchers) {
    const expected = key === undefined ? all : all.filter((revision) => written.get(revision) === key);
    if (key !== undefined) await until(() => told.length >= expected.length, `${key} has caught up`);
    assert.deepEqual(told, expected, key);
  }
  assert.ok(proxy.connections - connectionsBefore >= 4, "the connections broke");
  assert.ok(proxy.open <= 1, "all watches are on one connection");
  for (const { watcher } of watchers) await watcher.cancel();
});

test("a revision larger than a message arrives in fragments and is delivered whole, even if connections break", async () => {
  const value = "v".repeat(600_000);
  const { header } = await direct.put("big/start", "0");
  const revisions: number[] = [];
  for (let i = 0; i < 4; i++) {
    for (const key of ["a", "b", "c", "d"]) await direct.put(`big/${i}/${key}`, value);
    const result = await direct.delete({ prefix: `big/${i}/` });
    revisions.push(result.header.revision);
  }
  // Four deletes in one revision carry 2.4 MB of previous values, more than the 2 MiB of a fragment.
  const batches: string[] = [];
  const watcher = client.watch({ prefix: "big/" }, { prevKv: true, ignore: "put", startRevision: header.revision + 1 });
  watcher.on("batch", ({ events }) => {
    for (const event of events) {
      assert.equal(event.prevKv?.valueBytes.length, 600_000);
      batches.push(`${event.kv.modRevision} ${event.kv.key}`);
    }
  });
  await watcher.established;
  proxy.cut();
  await until(() => batches.length >= 16, "all deletions are told");
  await delay(20);
  const expected = revisions.flatMap((revision, i) => ["a", "b", "c", "d"].map((key) => `${revision} big/${i}/${key}`));
  assert.deepEqual(batches, expected);
  await watcher.cancel();
});

test("a compacted watch fails with the oldest available revision, or skips to it if configured", async () => {
  const { header } = await direct.put("c/1", "1");
  await direct.put("c/2", "2");
  const { header: last } = await direct.put("c/3", "3");
  await direct.compact(last.revision);
  const failing = client.watch({ prefix: "c/" }, { startRevision: header.revision });
  await assert.rejects(failing.next(), (error: unknown) => {
    assert.ok(error instanceof WatchCompactedError && error.kind === "Compacted");
    assert.equal(error.compactRevision, last.revision);
    return true;
  });
  assert.deepEqual(await failing.next(), { done: true, value: undefined });
  const skipping = client.watch({ prefix: "c/" }, { startRevision: header.revision, onCompaction: "skip" });
  let skippedTo = 0;
  skipping.on("compacted", (revision) => {
    skippedTo = revision;
  });
  assert.equal((await skipping.next()).value?.kv.key, "c/3");
  assert.equal(skippedTo, last.revision);
  await skipping.cancel();
});

test("a slow reader pauses its own watch and loses nothing", async () => {
  const watcher = client.watch({ prefix: "slow/" }, { queueMax: 20 });
  const other = client.watch({ prefix: "slow/" });
  await Promise.all([watcher.established, other.established]);
  const expected: string[] = [];
  for (let i = 0; i < 300; i++) {
    await direct.put(`slow/${i}`, "x");
    expected.push(`slow/${i}`);
  }
  const told: string[] = [];
  for await (const { kv } of watcher) {
    told.push(kv.key);
    if (told.length % 40 === 0) await delay(1);
    if (told.length === expected.length) break;
  }
  assert.deepEqual(told, expected);
  let others = 0;
  for await (const _ of other) if (++others === expected.length) break;
});

test("progress is reported on request, and never ahead of the delivered events", async () => {
  const watcher = client.watch({ prefix: "quiet/" });
  await watcher.established;
  const { header } = await direct.put("loud", "1");
  let progress = 0;
  watcher.on("progress", (revision) => {
    progress = revision;
  });
  await until(() => {
    watcher.requestProgress();
    return progress >= header.revision;
  }, "progress");
  assert.equal(watcher.nextRevision, watcher.revision + 1);
  // The watch resumes from that revision, so it gets the changes made while it was disconnected.
  proxy.cut();
  await direct.put("quiet/1", "1");
  assert.equal((await watcher.next()).value?.kv.key, "quiet/1");
  await watcher.cancel();
});

test("a watch ends when its signal fires or the client closes", async () => {
  const stop = new AbortController();
  const aborted = client.watch("x", { signal: stop.signal });
  const next = aborted.next();
  stop.abort();
  await assert.rejects(next, { kind: "Aborted" });
  const late = client.watch("x", { signal: stop.signal });
  await assert.rejects(late.next(), { kind: "Aborted" });
  const own = new EtcdClient({ endpoints: etcd.clientUrl });
  const watcher = own.watch("x");
  const waiting = watcher.next();
  let told: string | undefined;
  watcher.on("error", ({ kind }) => {
    told = kind;
  });
  await watcher.established;
  await Promise.all([assert.rejects(waiting, { kind: "ClientClosed" }), own.close()]);
  assert.equal(told, "ClientClosed");
  await assert.rejects(own.watch("x").next(), { kind: "ClientClosed" });
});

test("a watch that ends before it starts notifies its listeners in a later event-loop iteration", async () => {
  const closed = new EtcdClient({ endpoints: etcd.clientUrl });
  await closed.close();
  const told: string[] = [];
  for (const watcher of [closed.watch("x"), client.watch("x", { signal: AbortSignal.abort() })])
    watcher.on("error", ({ kind }) => told.push(kind)).on("end", () => told.push("end"));
  // Without a listener nothing is thrown.
  closed.watch("x").on("put", () => undefined);
  await new Promise((resolve) => process.nextTick(resolve));
  assert.equal(told.length, 0);
  await new Promise(setImmediate);
  assert.deepEqual(told, ["ClientClosed", "end", "Aborted", "end"]);
});

test("the events of one transaction are delivered in one batch", async () => {
  const watcher = client.watch({ prefix: "t/" });
  await watcher.established;
  const sizes: number[] = [];
  watcher.on("batch", ({ events }) => sizes.push(events.length));
  await direct.txn().then(op.put("t/1", "a"), op.put("t/2", "b"), op.put("t/3", "c")).commit();
  await until(() => sizes.length > 0, "the batch");
  assert.deepEqual(sizes, [3]);
  await watcher.cancel();
});

test("a watch gets a stream when the previous watch was cancelled at once", async () => {
  await using own = new EtcdClient({ endpoints: etcd.clientUrl });
  await own.get("a");
  await own.watch("a").cancel();
  const watcher = own.watch("b");
  await until(() => watcher.nextRevision > 0, "established");
});

test("listeners get earlier events in batches, and an iterator still gets them too", async () => {
  const { header } = await direct.put("both", "1");
  await direct.put("both", "2");
  const options = { startRevision: header.revision };
  const told: string[] = [];
  const listened = client.watch("both", options);
  const read = client.watch("both", options);
  await Promise.all([listened.established, read.next()]);
  await delay(20);
  for (const [name, watcher] of [["listened", listened] as const, ["read", read] as const])
    watcher.on("batch", ({ events }) => told.push(`${name} ${events.map(({ kv }) => kv.value).join()}`));
  await until(() => told.length === 2, "what waited");
  assert.deepEqual(told, ["listened 1,2", "read 2"]);
  assert.equal((await read.next()).value?.kv.value, "2");
  await Promise.all([listened.cancel(), read.cancel()]);
});

test("restarting a watch as soon as it fails does not starve the event loop", async () => {
  const own = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, messageBytesMax: 1 });
  let failures = 0;
  const begin = (): void => {
    own.watch("a").on("error", () => {
      if (++failures < 10_000 && !own.isClosed) begin();
    });
  };
  begin();
  begin();
  await until(() => failures > 0, "a failure");
  assert.ok(failures < 100, `${failures} failures at once`);
  await own.close();
});

test("a watch that resumes after a pause loses no events to an earlier progress notification", {
  timeout: 10_000,
}, async () => {
  const other = client.watch("paused/other");
  const watcher = client.watch({ prefix: "paused/" }, { queueMax: 2 });
  await Promise.all([other.established, watcher.established]);
  const { header } = await direct.put("paused/0", "x");
  for (let i = 1; i < 20; i++) await direct.put(`paused/${i}`, "x");
  await until(() => watcher.revision >= header.revision + 2, "the pause");
  for (let i = 0; i < 20; i++) {
    other.requestProgress();
    assert.equal((await watcher.next()).value?.kv.key, `paused/${i}`);
  }
  await Promise.all([other.cancel(), watcher.cancel()]);
});

test("a compacted watch is cancelled on the member, which would otherwise keep it", async () => {
  await using own = await startEtcd();
  await using lonely = new EtcdClient({ endpoints: own.clientUrl });
  const lasting = lonely.watch("other");
  await lonely.put("k", "1");
  await lonely.compact((await lonely.put("k", "2")).header.revision);
  await assert.rejects(lonely.watch("k", { startRevision: 1 }).next(), { kind: "Compacted" });
  const skipping = lonely.watch("k", { startRevision: 1, onCompaction: "skip" });
  assert.equal((await skipping.next()).value?.kv.value, "2");
  const metrics = await (await fetch(`${own.clientUrl}/metrics`)).text();
  assert.equal(/^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(metrics)?.[1], "2");
  await Promise.all([lasting.cancel(), skipping.cancel()]);
});
