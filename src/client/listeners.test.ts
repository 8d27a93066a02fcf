/** Tests listeners that throw or cancel their own source, and signals with many listeners. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { collectGarbage } from "../../test/support/garbage.ts";
import { servedClient } from "../../test/support/served-client.ts";
import { until } from "../../test/support/until.ts";
import type { EtcdError } from "./errors.ts";
import { EtcdClient } from "./etcd-client.ts";
import { op } from "./kv/operation.ts";
import type { WatchOptions } from "./watch/watch-types.ts";
import type { Watcher } from "./watch/watcher.ts";

const { etcd, client } = await servedClient();

/** Collects the exceptions that would be uncaught from here on. */
function uncaught(t: TestContext): unknown[] {
  const thrown: unknown[] = [];
  const { queueMicrotask } = globalThis;
  t.mock.method(globalThis, "queueMicrotask", (callback: () => void) =>
    queueMicrotask(() => {
      try {
        callback();
      } catch (error) {
        thrown.push(error);
      }
    }),
  );
  return thrown;
}

test("a listener that throws causes no lost events for itself or other listeners", async (t) => {
  const thrown = uncaught(t);
  const failing = client.watch({ prefix: "t/" });
  const other = client.watch({ prefix: "t/" });
  const told: string[] = [];
  failing.on("put", ({ kv }) => {
    told.push(kv.key);
    throw new Error(kv.key);
  });
  await Promise.all([failing.established, other.established]);
  await client.txn().then(op.put("t/1", "x"), op.put("t/2", "x")).commit();
  await client.put("t/3", "x");
  const seen: string[] = [];
  for await (const { kv } of other) if (seen.push(kv.key) === 3) break;
  assert.deepEqual(seen, ["t/1", "t/2", "t/3"]);
  assert.deepEqual(told, seen);
  assert.deepEqual(
    thrown.map((error) => (error as Error).message),
    seen,
  );
  await failing.cancel();
});

test("a failed watch with only event listeners raises an uncaught error, but a cancelled one does not", async (t) => {
  const thrown = uncaught(t);
  const { header } = await client.put("u", "1");
  await client.put("u", "2");
  await client.compact((await client.put("u", "3")).header.revision);
  const ended = async (options: WatchOptions, use: (watcher: Watcher) => unknown): Promise<unknown[]> => {
    const watcher = client.watch("u", options).on("put", () => undefined);
    const end = new Promise((resolve) => watcher.on("end", () => resolve(undefined)));
    await use(watcher);
    await end;
    await new Promise(setImmediate);
    return thrown.splice(0).map((error) => (error as EtcdError).kind);
  };
  const startRevision = header.revision;
  assert.deepEqual(await ended({ startRevision }, () => undefined), ["Compacted"]);
  assert.deepEqual(await ended({ startRevision }, (watcher) => watcher.on("error", () => undefined)), []);
  assert.deepEqual(await ended({}, (watcher) => watcher.cancel()), []);
  const stop = new AbortController();
  assert.deepEqual(await ended({ signal: stop.signal }, () => stop.abort()), []);
});

test("close() closes the connections even if listeners throw", async (t) => {
  const thrown = uncaught(t);
  const own = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await own.lease(10);
  const fail = (): never => {
    throw new Error("mine");
  };
  lease.on("lost", fail);
  const watcher = own.watch("a").on("error", fail);
  await watcher.established;
  await own.close();
  assert.ok(lease.isEnded && watcher.isEnded);
  assert.equal(thrown.length, 2);
});

test("a watch that one of its listeners cancels emits no more events", async () => {
  const watcher = client.watch({ prefix: "c/" });
  await watcher.established;
  const told: string[] = [];
  watcher.on("put", ({ kv }) => {
    told.push(kv.key);
    void watcher.cancel();
  });
  const ended = new Promise<void>((resolve) => watcher.on("end", resolve));
  await client.txn().then(op.put("c/1", "x"), op.put("c/2", "x")).commit();
  await ended;
  await client.get("c/1");
  assert.deepEqual(told, ["c/1"]);
});

test("any number of calls can share the signal of one lock", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const lock = await client.lock("many", { ttlSeconds: 10 });
  await Promise.all(Array.from({ length: 20 }, () => client.get("a", { signal: lock.signal })));
  assert.equal(warn.mock.callCount(), 0);
  await lock.release();
});

test("any number of scans, snapshots and waiting locks can share one signal", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  const controller = new AbortController();
  const { signal } = controller;
  const first = async (parts: AsyncIterable<unknown>): Promise<void> => {
    for await (const part of parts) if (part !== undefined) break;
  };
  await client.put("n/1", "x");
  const twenty = Array.from({ length: 20 }, (_, i) => i);
  await Promise.all(twenty.map(() => first(client.entries({ prefix: "n/" }, { signal }))));
  await Promise.all(twenty.map(() => first(client.maintenance.snapshot({ signal }))));
  const locks = await Promise.all(twenty.map((i) => client.lock(`n/${i}`, { ttlSeconds: 10, signal })));
  await Promise.all(locks.map((lock) => lock.release()));
  assert.equal(warn.mock.callCount(), 0);
});

test("calls and watches on one signal share a listener, which is removed after the last one", async (t) => {
  const controller = new AbortController();
  const { signal } = controller;
  const added = t.mock.method(signal, "addEventListener");
  const removed = t.mock.method(signal, "removeEventListener");
  await Promise.all([client.get("s/1", { signal }), client.get("s/1", { signal })]);
  assert.deepEqual([added.mock.callCount(), removed.mock.callCount()], [1, 1]);
  const watch = client.watch("s/1", { signal });
  const reading = client.get("s/1", { signal }).catch(({ kind }: EtcdError) => kind);
  controller.abort();
  assert.equal(await reading, "Aborted");
  assert.ok(watch.isEnded);
  assert.deepEqual([added.mock.callCount(), removed.mock.callCount()], [2, 1]);
});

test("locks and elections leave nothing on signals that outlive them", async () => {
  const { signal } = new AbortController();
  const lease = await client.lease(60);
  const first = await client.lock("k", { lease, signal });
  const waiting = client.lock("k", { signal, timeoutMs: 60_000 });
  await first.release();
  await (await waiting).release();
  await (await client.election("k").campaign("x", { lease, signal })).resign();
  /** Entries of the sets and maps that Node keeps on a signal. */
  const kept = (on: AbortSignal): number =>
    Object.getOwnPropertySymbols(on)
      .map((name) => (on as unknown as Record<symbol, Set<unknown>>)[name]?.size ?? 0)
      .reduce((sum, size) => sum + size);
  // AbortSignal.any() leaves a weak reference, which goes with the derived signal.
  await until(() => {
    collectGarbage();
    return kept(signal) + kept(lease.signal) === 0;
  });
  await lease.revoke();
});
