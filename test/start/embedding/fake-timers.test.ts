/** Users' tests replace Node's timers with fake ones (Jest, Vitest, node:test), and still expect responses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";

// The globals that Jest replaces, which is the most of any runner. node:test's fakes would also stop its own timers,
// and this test could not finish.
const REPLACED = ["setTimeout", "clearTimeout", "setInterval", "setImmediate", "queueMicrotask"] as const;

test("a client and a member keep working while the program's timers are faked", async (t) => {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const name of REPLACED) t.mock.method(globalThis, name, () => undefined);
  t.mock.method(process, "hrtime", () => [1, 0]);
  const told = new Promise((resolve) =>
    client.watch("door", { startRevision: 1 }).on("put", ({ kv }) => resolve(kv.value)),
  );
  await client.put("door", "open", { timeoutMs: 5000 });
  assert.equal(await told, "open");
  await (await client.lock("gate")).release();
  await client.close();
  await etcd.close();
});

test("a lock is still held when the program's date is moved forward", async (t) => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lock = await client.lock("gate");
  const tomorrow = Date.now() + 86_400_000;
  t.mock.method(Date, "now", () => tomorrow);
  assert.equal(lock.isHeld, true);
});
