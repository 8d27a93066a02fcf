/** Tests reads, writes and retries of software transactions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../../start/index.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { abortedError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import {
  runSoftwareTransaction,
  SoftwareTransaction,
  type SoftwareTransactionOptions,
} from "./software-transaction.ts";

test("concurrent reads fetch each key once and use one revision", async () => {
  let revision = 5;
  const asked: unknown[] = [];
  // The store advances by one revision with each response.
  const range = async (_key: unknown, options: { readonly revision?: number }): Promise<unknown> => {
    asked.push(options.revision);
    const valueBytes = Uint8Array.of(revision);
    return { header: { revision: options.revision ?? revision++ }, kvs: [{ valueBytes }] };
  };
  const transaction = new SoftwareTransaction({ range } as unknown as KeyAccess, "serializable", {});
  const [a, again] = await Promise.all([transaction.getBytes("a"), transaction.getBytes("a"), transaction.get("b")]);
  assert.deepEqual(a, again);
  assert.deepEqual(asked, [undefined, 5]);
});

const DONE = Promise.resolve({ succeeded: true });

test("a failed read blocks neither other reads nor the commit, and can be retried", async () => {
  let isRefused = true;
  const range = async (key: unknown): Promise<unknown> => {
    if (isRefused) throw new Error("refused");
    return { header: { revision: 5 }, kvs: [{ valueBytes: key }] };
  };
  // A stub transaction builder, of which only commit() matters.
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => () => (name === "commit" ? DONE : self) });
  const transaction = new SoftwareTransaction({ range, txn } as unknown as KeyAccess, "serializableSnapshot", {});
  await assert.rejects(transaction.get("a"), /refused/);
  assert.equal(await transaction.commit(), true);
  isRefused = false;
  assert.equal((await transaction.getBytes("b"))?.length, 1);
  assert.equal((await transaction.getBytes("a"))?.length, 1);
});

test("the timeout covers all attempts together", async () => {
  // Every commit conflicts.
  const commit = async ({ signal }: CallOptions): Promise<{ succeeded: boolean }> => {
    await new Promise((resolve) => setTimeout(resolve, 5));
    if (signal?.aborted === true) throw abortedError(signal);
    return { succeeded: false };
  };
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => (name === "commit" ? commit : () => self) });
  const run = runSoftwareTransaction({ txn } as unknown as KeyAccess, () => undefined, { timeoutMs: 50 });
  await assert.rejects(run, { kind: "CallTimeout" });
});

test("each call may use the whole timeout, even if it exceeds the client's default", async () => {
  const seen: (number | undefined)[] = [];
  const commit = async ({ timeoutMs }: CallOptions): Promise<{ succeeded: boolean }> => {
    seen.push(timeoutMs);
    return { succeeded: true };
  };
  const txn = (): unknown => new Proxy({}, { get: (_, name, self) => (name === "commit" ? commit : () => self) });
  await runSoftwareTransaction({ txn } as unknown as KeyAccess, () => undefined, { timeoutMs: 60_000 });
  assert.deepEqual(seen, [60_000]);
});

test("an abort raised by the function itself is not reported as a timeout", async () => {
  const run = (): never => {
    throw abortedError(AbortSignal.abort());
  };
  await assert.rejects(runSoftwareTransaction({} as KeyAccess, run, { timeoutMs: 60_000 }), { kind: "Aborted" });
});

test("ignoreValue and ignoreLease keep the key's value and lease, including those written by the same transaction", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = await client.lease(60);
  for (const key of ["a", "b", "c"]) await client.put(key, "old");
  await client.stm(async (transaction) => {
    transaction.put("a", "", { ignoreValue: true, lease });
    transaction.put("b", "new");
    transaction.put("b", "", { ignoreValue: true, lease });
    transaction.put("c", "", { ignoreValue: true, lease });
    transaction.put("c", "new", { ignoreLease: true });
    assert.deepEqual([await transaction.get("a"), await transaction.get("b")], ["old", "new"]);
    transaction.delete("d");
    assert.throws(() => transaction.put("d", "", { ignoreValue: true }), { kind: "KeyNotFound" });
  });
  const { kvs } = await client.range({ prefix: "" });
  assert.deepEqual(
    kvs.map((kv) => [kv.value, kv.lease]),
    ["old", "new", "new"].map((value) => [value, lease.id]),
  );
});

test("at the default isolation, a concurrent write since the first read conflicts with a key that is only written", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const attempts = async (options: SoftwareTransactionOptions): Promise<number> => {
    let count = 0;
    // A write at the revision that is read is not a conflict.
    await client.put("written", "");
    await client.stm(async (transaction) => {
      await transaction.get("read");
      if (++count === 1) await client.put("written", "theirs");
      transaction.put("written", "mine");
    }, options);
    return count;
  };
  assert.deepEqual([await attempts({}), await attempts({ isolation: "serializable" })], [2, 1]);
});
