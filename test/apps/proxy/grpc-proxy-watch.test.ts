/** Watches through the gRPC proxy that share one upstream watch, or must restart it. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { freePort } from "../../support/free-port.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

test("a watch from an old revision gets every event while another watch of that range is up to date", async () => {
  const etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const endpoints = `127.0.0.1:${proxy.port}`;
  const clients = [etcd.clientUrl, endpoints, endpoints].map((each) => new EtcdClient({ endpoints: each }));
  const [writer, present, past] = clients as [EtcdClient, EtcdClient, EtcdClient];
  try {
    const writes = 3000;
    for (let i = 0; i < writes; i += 100)
      await Promise.all(Array.from({ length: 100 }, (_, at) => writer.put(`k/${i + at}`, "x".repeat(200))));
    await present.watch({ prefix: "k/" }).established;
    await writer.put("k/now", "x");
    const told = new Set<string>();
    past.watch({ prefix: "k/" }, { startRevision: 2 }).on("put", ({ kv }) => told.add(kv.key));
    await until(() => told.size > writes);
    assert.equal(told.size, writes + 1);
  } finally {
    for (const client of clients) await client.close();
    await proxy.close();
    await etcd.close();
  }
});

test("watches continue after the cluster has forgotten their original tokens", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-proxy-watch-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port } = etcd;
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const auth = { username: "root", password: "secret" };
  const clients = [1, 2, 3].map(() => new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, auth }));
  const client = clients[0]!;
  try {
    await client.auth.addUser(auth.username, auth.password);
    await client.auth.addRole("root");
    await client.auth.grantRole("root", "root");
    await client.auth.enable();
    const told: string[] = [];
    for (const each of clients) {
      const watcher = each.watch("k");
      watcher.on("put", ({ kv }) => told.push(kv.value));
      watcher.on("error", (error) => told.push(String(error)));
      await watcher.established;
    }
    await client.put("k", "before");
    await etcd.close();
    etcd = await startEtcd({ dataDir, port });
    await client.put("k", "after");
    await until(() => told.length >= 6);
    assert.deepEqual(told.sort(), ["after", "after", "after", "before", "before", "before"]);
  } finally {
    for (const each of clients) await each.close();
    await proxy.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});

test("a watch requested while the cluster is down starts when the cluster is back", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-proxy-watch-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port } = etcd;
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    const { header } = await client.put("k", "before");
    await etcd.close();
    const event = client.watch("k", { startRevision: header.revision + 1 }).next();
    // Avoids an unhandled rejection.
    event.catch(() => undefined);
    await delay(200);
    etcd = await startEtcd({ dataDir, port });
    await client.put("k", "after");
    assert.equal((await event).value?.kv.value, "after");
  } finally {
    await client.close();
    await proxy.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});

test("a rejection does not overtake the confirmation of an earlier watch, because clients match rejections by order", async () => {
  const etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    // After the first watch is confirmed, the client sends create requests without waiting.
    await client.watch("first").established;
    const watchers = [client.watch("k"), client.watch("x".repeat(300_000))];
    for (const watcher of watchers) watcher.on("error", () => undefined);
    const answers = await Promise.allSettled(watchers.map(({ established }) => established));
    assert.deepEqual(
      answers.map(({ status }) => status),
      ["fulfilled", "rejected"],
    );
  } finally {
    await client.close();
    await proxy.close();
    await etcd.close();
  }
});

test("an event above --max-recv-bytes ends no watch, because all clients share its upstream stream", async () => {
  const etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl], { receiveBytesMax: 10_000 });
  const endpoints = `127.0.0.1:${proxy.port}`;
  const clients = [etcd.clientUrl, endpoints, endpoints].map((each) => new EtcdClient({ endpoints: each }));
  const [writer, one, other] = clients as [EtcdClient, EtcdClient, EtcdClient];
  try {
    const watchers = [one.watch("small"), other.watch("large")];
    for (const { established } of watchers) await established;
    const events = Promise.all(watchers.map((watcher) => watcher.next()));
    // Avoids an unhandled rejection.
    events.catch(() => undefined);
    await writer.put("large", "x".repeat(20_000));
    await writer.put("small", "x");
    assert.deepEqual(
      (await events).map(({ value }) => value?.kv.value.length),
      [1, 20_000],
    );
    await assert.rejects(one.get("large"), /received message larger than max/);
  } finally {
    for (const client of clients) await client.close();
    await proxy.close();
    await etcd.close();
  }
});
