/** A client that has used most of a member's API, and keeps streams and pending calls open on it. */
import assert from "node:assert/strict";
import { compare, EtcdClient, op } from "../../src/client/index.ts";

export async function busyClient(url: string): Promise<AsyncDisposable & { close(): Promise<void> }> {
  const client = new EtcdClient({ endpoints: url });
  const all = { prefix: "busy/" };
  const lease = await client.lease(60);
  const { header } = await client.put("busy/first", "v", { lease });
  for (let i = 0; i < 20; i++) await client.put(`busy/${i}`, "v".repeat(100_000));
  await client.range(all);
  await client.range(all, { sort: { by: "value", order: "descend" } });
  await client.txn().if(compare.exists("busy/0")).then(op.put("busy/0", "w"), op.range(all)).commit();
  const watcher = client.watch(all, { startRevision: header.revision, prevKv: true, onCompaction: "skip" });
  await watcher.next();
  const { revision } = (await client.delete(all, { prevKv: true })).header;
  await client.compact(revision, { physical: true });
  await client.maintenance.hashKv();
  await client.maintenance.defragment();
  for await (const piece of client.maintenance.snapshot()) assert.ok(piece.length > 0);
  await (await fetch(`${url}/metrics`)).text();

  const ended = new AbortController();
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), signal: ended.signal });
  const name = btoa(`lock${lease.id}`);
  await (await post("lock/lock", { name, lease: String(lease.id) })).text();
  const waiter = await client.lease(60);
  const waiting = Promise.allSettled([
    post("lock/lock", { name, lease: String(waiter.id) }),
    post("election/observe", { name }),
    post("watch", { create_request: { key: name } }),
  ]);
  const close = async (): Promise<void> => {
    ended.abort();
    await waiting;
    await client.close();
  };
  return { close, [Symbol.asyncDispose]: close };
}
