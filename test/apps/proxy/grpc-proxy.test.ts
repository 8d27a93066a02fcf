/** The gRPC proxy in front of a member of ours, in one process: what its clients and its operator see. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { GrpcProxy } from "../../../src/apps/proxy/grpc/grpc-proxy.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { type LogFields, type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import type { NodeClock } from "../../../src/base/io/node/clock.ts";
import { KVService, RangeResponse } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { op } from "../../../src/client/kv/operation.ts";
import type { WatchEvent } from "../../../src/client/watch/watch-types.ts";
import { startEtcd } from "../../../src/start/index.ts";
import type { ServerCall } from "../../../src/wire/grpc/server-call.ts";
import { FrameFlag, FrameType } from "../../../src/wire/http2/format/frame.ts";
import { eventually } from "../../real/reference.ts";
import { echoTransport } from "../../support/echo-transport.ts";
import { freePort } from "../../support/free-port.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { frame, RawHttp2 } from "../../support/raw-http2.ts";
import { StoppedClock } from "../../support/stopped-clock.ts";
import { until } from "../../support/until.ts";

let cluster: LocalCluster;
let endpoint: string;
let direct: EtcdClient;

before(async () => {
  cluster = await LocalCluster.start(1, {});
  endpoint = cluster.members[0]!.clientUrl;
  direct = new EtcdClient({ endpoints: endpoint });
});

after(async () => {
  await direct.close();
  await cluster.close();
});

/** Runs with a proxy and a client of it, and closes both. */
async function withProxy(
  options: Parameters<typeof startLocalProxy>[1],
  use: (client: EtcdClient, proxy: GrpcProxy) => Promise<void>,
  logger?: Logger,
  clock?: NodeClock,
): Promise<void> {
  const proxy = await startLocalProxy([endpoint], options, logger, clock);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    await use(client, proxy);
  } finally {
    await client.close();
    await proxy.close();
  }
}

async function page(proxy: GrpcProxy, path: string): Promise<{ status: number; text: string }> {
  const response = await fetch(`http://127.0.0.1:${proxy.port}${path}`);
  return { status: response.status, text: await response.text() };
}

async function metric(proxy: GrpcProxy, name: string): Promise<number> {
  const { text } = await page(proxy, "/proxy/metrics");
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1]);
}

test("reads, writes, transactions and errors match the cluster's", async () => {
  await withProxy({}, async (client) => {
    await client.put("kv/a", "1");
    assert.equal((await direct.get("kv/a"))?.value, "1");
    await direct.put("kv/b", "2");
    const { kvs, count } = await client.range({ prefix: "kv/" });
    assert.deepEqual([kvs.map(({ value }) => value), count], [["1", "2"], 2]);
    await client.delete({ prefix: "kv/" });
    assert.equal(await direct.count({ prefix: "kv/" }), 0);
    await assert.rejects(client.range("kv/a", { revision: 1_000_000 }), { kind: "FutureRev" });
    await assert.rejects(client.put("", "x"), { kind: "EmptyKey" });
  });
});

test("a serializable read is served from the cache for a second, or until a write through the proxy invalidates it", async () => {
  // A stopped clock, so that the proxy's cache does not expire on a busy machine.
  const clock = new StoppedClock();
  await withProxy(
    {},
    async (client, proxy) => {
      const read = async (): Promise<string | undefined> => (await client.get("cached", { serializable: true }))?.value;
      await client.put("cached", "1");
      assert.equal((await client.get("cached"))?.value, "1");
      // This write bypasses the proxy, so its serializable reads may be stale.
      await direct.put("cached", "2");
      assert.equal(await read(), "1");
      assert.equal(await metric(proxy, "etcd_grpc_proxy_cache_hits_total"), 1);
      assert.equal(await metric(proxy, "etcd_grpc_proxy_cache_keys_total"), 1);
      await client.put("cached", "3");
      assert.equal(await read(), "3");
      assert.equal(await metric(proxy, "etcd_grpc_proxy_cache_misses_total"), 1);
      await client.txn().then(op.put("cached", "4")).commit();
      assert.equal(await read(), "4");
      await direct.delete("cached");
      assert.equal(await read(), "4");
      clock.nowMs += 1000;
      assert.equal(await read(), undefined);
    },
    undefined,
    clock,
  );
});

test("with serializable ordering, no cached response is older than an earlier response", async () => {
  await withProxy(
    { keepsOrder: true },
    async (client, proxy) => {
      const read = async (key: string): Promise<string | undefined> =>
        (await client.get(key, { serializable: true }))?.value;
      await direct.put("order/first", "old");
      assert.equal(await read("order/first"), "old");
      assert.equal(await read("order/first"), "old");
      assert.equal(await metric(proxy, "etcd_grpc_proxy_cache_hits_total"), 1);
      await direct.put("order/first", "new");
      await direct.put("order/second", "new");
      assert.equal(await read("order/second"), "new");
      assert.equal(await read("order/first"), "new");
    },
    undefined,
    new StoppedClock(),
  );
});

test("with serializable ordering, a read from a lagging member is retried, also in a namespace", async (t) => {
  for (const namespace of ["", "space/"]) {
    const revisions = [7, 5, 8];
    const handle = (call: ServerCall): void =>
      call.reply(RangeResponse.encode({ header: { revision: revisions.shift()! } }));
    const member = await echoTransport({ router: new Map([[KVService.range.path, { kind: "unary", handle }]]) });
    t.after(() => member.transport.close(0));
    await withProxy({ endpoints: [`127.0.0.1:${member.port}`], keepsOrder: true, namespace }, async (client) => {
      const read = async (key: string) => (await client.range(key, { serializable: true })).header.revision;
      assert.deepEqual([await read("a"), await read("b")], [7, 8]);
    });
  }
});

test("--max-concurrent-streams is announced to clients", async () => {
  await withProxy({ concurrentStreamsMax: 7 }, async (_client, proxy) => {
    const session = connect(`http://127.0.0.1:${proxy.port}`);
    const [{ maxConcurrentStreams }] = await once(session, "remoteSettings");
    session.destroy();
    assert.equal(maxConcurrentStreams, 7);
  });
});

test("watches of one range share one upstream watch, and each client gets the events that it requested", async () => {
  await withProxy({}, async (client, proxy) => {
    const others = Array.from({ length: 4 }, () => new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` }));
    const heard: string[][] = [];
    const told = (event: WatchEvent): string =>
      `${event.type} ${event.kv.key} ${event.kv.value} ${event.prevKv?.value ?? "-"}`;
    const watchers = [client, ...others].map((each, at) => {
      const list: string[] = [];
      heard.push(list);
      const watcher = each.watch("shared", at === 1 ? { prevKv: true } : {});
      watcher.on("event", (event) => list.push(told(event)));
      return watcher;
    });
    await Promise.all(watchers.map(({ established }) => established));
    await until(async () => (await metric(proxy, "etcd_grpc_proxy_watchers_coalescing_total")) === 4, "all merged");
    await direct.put("shared", "1");
    await direct.put("shared", "2");
    await direct.delete("shared");
    await until(() => heard.every((list) => list.length === 3), "all heard");
    assert.deepEqual(heard[0], ["put shared 1 -", "put shared 2 -", "delete shared  -"]);
    assert.deepEqual(heard[1], ["put shared 1 -", "put shared 2 1", "delete shared  2"]);
    assert.equal(await metric(proxy, "etcd_grpc_proxy_events_coalescing_total"), 12);
    await Promise.all(others.map((each) => each.close()));
    await until(async () => (await metric(proxy, "etcd_grpc_proxy_watchers_coalescing_total")) === 0, "one is left");
    await direct.put("shared", "3");
    await until(() => heard[0]!.length === 4, "the one that is left hears on");
  });
});

test("a watch from a past revision gets past events, and one from a compacted revision gets the compaction error", async () => {
  await withProxy({}, async (client) => {
    const { header } = await direct.put("past", "1");
    await direct.put("past", "2");
    const seen: string[] = [];
    for await (const event of client.watch("past", { startRevision: header.revision })) {
      seen.push(event.kv.value);
      if (seen.length === 2) break;
    }
    assert.deepEqual(seen, ["1", "2"]);
    await direct.compact(header.revision + 1);
    const watcher = client.watch("past", { startRevision: header.revision });
    await assert.rejects(watcher.next(), { kind: "Compacted", compactRevision: header.revision + 1 });
  });
});

test("leases are granted, renewed, shown and revoked", async () => {
  await withProxy({}, async (client) => {
    const lease = await client.lease(30);
    await client.put("leased", "x", { lease });
    assert.equal(await lease.keepAliveOnce(), 30);
    const time = await client.leases.timeToLive(lease.id, { keys: true });
    assert.deepEqual([time.grantedTtlSeconds, time.keys.map((key) => Buffer.from(key).toString())], [30, ["leased"]]);
    await lease.revoke();
    assert.equal(await direct.get("leased"), undefined);
    await assert.rejects(lease.keepAliveOnce(), { kind: "LeaseNotFound" });
  });
});

test("locks and elections work through the proxy", async () => {
  await withProxy({}, async (client) => {
    const lock = await client.lock("proxied");
    await assert.rejects(direct.lock("proxied", { wait: false }), { kind: "Locked" });
    await lock.release();
    const again = await direct.lock("proxied", { wait: false });
    await again.release();
    await client.election("office").campaign("me");
    assert.equal((await direct.election("office").leader())?.value, "me");
  });
});

test("clients see only their namespace, in keys, watches and the keys of leases", async () => {
  await withProxy({ namespace: "space/" }, async (client) => {
    const watcher = client.watch({ prefix: "n" });
    await watcher.established;
    const lease = await client.lease(30);
    await client.put("name", "x", { lease });
    await direct.put("name", "outside", { lease: lease.id });
    assert.equal((await direct.get("space/name"))?.value, "x");
    const { value } = await watcher.next();
    assert.deepEqual([value?.kv.key, value?.kv.value], ["name", "x"]);
    await watcher.cancel();
    const all = await client.range({ prefix: "" });
    assert.deepEqual(
      all.kvs.map(({ key }) => key),
      ["name"],
    );
    const { keys } = await client.leases.timeToLive(lease.id, { keys: true });
    assert.deepEqual(keys, [utf8("name")]);
    await lease.revoke();
    await direct.delete("name");
  });
});

test("a namespace also applies to leasing and to the proxy's registration", async () => {
  const registered = { resolverPrefix: "proxies", resolverTtlSeconds: 60, advertiseClientUrl: "127.0.0.1:14" };
  await withProxy({ namespace: "layers/", leasingPrefix: "owned/", ...registered }, async (client) => {
    await client.put("k", "v");
    assert.equal((await direct.get("layers/k"))?.value, "v");
    await until(async () => (await client.get("k")) !== undefined && (await direct.count("layers/owned/k")) === 1);
    await until(async () => (await direct.count("layers/proxies/127.0.0.1:14")) === 1);
  });
});

test("in a namespace a user may watch the keys that it may read there, and no others", async (t) => {
  await using etcd = await startEtcd();
  await using admin = new EtcdClient({ endpoints: etcd.clientUrl });
  for (const name of ["root", "alice"]) {
    await admin.auth.addUser(name, "secret");
    await admin.auth.addRole(name);
    await admin.auth.grantRole(name, name);
  }
  for (const key of ["space/inside", "outside"]) await admin.auth.grantPermission("alice", "read", key);
  await admin.auth.enable();
  const proxy = await startLocalProxy([etcd.clientUrl], { namespace: "space/" });
  t.after(() => proxy.close());
  const as = (username: string) =>
    new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, auth: { username, password: "secret" } });
  await using root = as("root");
  await using alice = as("alice");
  await alice.watch("inside").established;
  // A watch that joins another one is not sent to the cluster.
  await root.watch("outside").established;
  await assert.rejects(alice.watch("outside", { startRevision: 1000 }).established, { kind: "PermissionDenied" });
});

test("the member list shows the cluster's members without an advertised address, and the proxies with one", async () => {
  await withProxy({}, async (client) => {
    assert.deepEqual(
      (await client.cluster.members()).map(({ clientURLs }) => clientURLs),
      [[endpoint]],
    );
  });
  await withProxy({ advertiseClientUrl: "127.0.0.1:1" }, async (client) => {
    const [member, ...others] = await client.cluster.members();
    assert.deepEqual([member!.name, member!.clientURLs, others.length], ["host", ["127.0.0.1:1"], 0]);
  });
});

test("registered proxies list each other, and one that stops disappears with its lease", async () => {
  const settings = { resolverPrefix: "resolver", resolverTtlSeconds: 1 };
  // An entry that belongs to no proxy.
  await direct.put("resolver/junk", "null");
  await direct.put("resolver-of-others/127.0.0.1:10", '{"Addr":"127.0.0.1:10","Metadata":"{}"}');
  await withProxy({ ...settings, advertiseClientUrl: "127.0.0.1:11", hostName: "one" }, async (client) => {
    const names = async (): Promise<string[]> => (await client.cluster.members()).map(({ name }) => name).sort();
    await withProxy({ ...settings, advertiseClientUrl: "127.0.0.1:12", hostName: "two" }, async () => {
      await until(async () => (await names()).join() === "one,two", "both are known");
      // On a busy machine such a short lease may expire, and the proxy then registers again.
      assert.equal(
        (await eventually("it is registered", () => direct.get("resolver/127.0.0.1:12"))).value,
        String.raw`{"Op":0,"Addr":"127.0.0.1:12","Metadata":"{\"name\":\"two\"}"}`,
      );
    });
    await until(async () => (await names()).join() === "one", "the other is forgotten");
  });
});

test("a proxy whose registration has lost its lease registers again", async () => {
  await withProxy({ resolverPrefix: "again", resolverTtlSeconds: 1, advertiseClientUrl: "127.0.0.1:13" }, async () => {
    const leaseOf = async (): Promise<bigint> => (await direct.get("again/127.0.0.1:13"))?.lease ?? 0n;
    await eventually("its lease is revoked", async () => direct.leases.revoke(await leaseOf()).then(() => true));
    await until(async () => (await leaseOf()) !== 0n, "it is registered again");
  });
});

test("the namespace is also stripped from previous values in events and in deletions within transactions", async () => {
  await withProxy({ namespace: "previous/" }, async (client) => {
    await client.put("k", "v");
    const watcher = client.watch("k", { prevKv: true });
    await watcher.established;
    const { results } = await client
      .txn()
      .then(op.delete("k", { prevKv: true }))
      .commit();
    assert.equal(results[0]?.prevKvs[0]?.key, "k");
    assert.equal((await watcher.next()).value?.prevKv?.key, "k");
  });
});

test("calls that the proxy does not support are rejected with etcd's messages", async () => {
  await withProxy({}, async (client) => {
    await assert.rejects(client.cluster.promote(1n), { message: "not implemented" });
  });
});

test("a metrics request to an unresponsive member is cancelled when its client disconnects", async () => {
  const member = createServer();
  await once(member.listen(0, "127.0.0.1"), "listening");
  const proxy = await startLocalProxy([`127.0.0.1:${(member.address() as AddressInfo).port}`]);
  const client = new AbortController();
  const asked = fetch(`http://127.0.0.1:${proxy.port}/metrics`, { signal: client.signal });
  const [connection] = (await once(member, "connection")) as [Socket];
  client.abort();
  await assert.rejects(asked);
  connection.resume();
  assert.notEqual(await Promise.race([once(connection, "close"), delay(5000, "open")]), "open");
  await proxy.close();
  member.close();
});

test("many requests for a member's metrics do not each open a connection", async (t) => {
  const asked: Socket[] = [];
  const member = createServer((socket) => {
    socket.once("data", (head) => head.includes("GET /metrics") && asked.push(socket)).on("error", () => undefined);
  });
  await once(member.listen(0, "127.0.0.1"), "listening");
  t.after(() => member.close());
  const proxy = await startLocalProxy([`127.0.0.1:${(member.address() as AddressInfo).port}`]);
  t.after(() => proxy.close());
  const raw = await RawHttp2.connect(proxy.port);
  t.after(() => raw.destroy());
  const fields = [":method", "GET", ":scheme", "http", ":path", "/metrics", ":authority", "test"];
  const flags = FrameFlag.EndHeaders | FrameFlag.EndStream;
  for (let id = 1; id < 40; id += 2) raw.send(frame(FrameType.Headers, flags, id, raw.encoder.encode(fields)));
  await until(() => asked.length >= 8);
  // Waits for further requests, which must not arrive.
  await delay(100);
  for (let answered = 0; answered < 20; answered++) {
    await until(() => asked.length > answered);
    assert.ok(asked.length - answered <= 8, `${asked.length - answered} at once`);
    asked[answered]!.end("HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nup");
  }
  await until(() => raw.frames.filter(({ payload }) => String(payload) === "up").length === 20);
});

test("the metrics of a member are found however its endpoint is written", async () => {
  const { port } = new URL(endpoint);
  for (const text of [`:${port}`, `http://127.0.0.1:${port}/`, `HTTP://127.0.0.1:${port}?a`]) {
    const proxy = await startLocalProxy([text]);
    const metrics = await page(proxy, "/metrics");
    await proxy.close();
    assert.match(metrics.text, /^etcd_server_has_leader 1$/m, text);
  }
});

test("health, metrics of the member and of the proxy, and nothing else, are served over HTTP", async () => {
  await withProxy({ metrics: { listen: { host: "127.0.0.1", port: 0 }, tls: undefined } }, async (_client, proxy) => {
    assert.deepEqual(await page(proxy, "/health"), { status: 200, text: '{"health":"true","reason":""}' });
    assert.deepEqual(await page(proxy, "/proxy/health"), {
      status: 503,
      text: '{"health":"false","reason":"no connection to proxy"}\n',
    });
    assert.match((await page(proxy, "/metrics")).text, /^etcd_server_has_leader 1$/m);
    assert.deepEqual(await page(proxy, "/version"), { status: 404, text: "404 page not found\n" });
    const other = await fetch(`http://127.0.0.1:${proxy.metricsPort}/proxy/metrics`);
    assert.match(await other.text(), /^etcd_grpc_proxy_cache_keys_total 0$/m);
  });
});

test("the proxy checks its own health at its advertised address", async () => {
  const port = await freePort();
  await withProxy(
    { advertiseClientUrl: `127.0.0.1:${port}`, listen: { host: "127.0.0.1", port } },
    async (_client, proxy) => {
      assert.deepEqual(await page(proxy, "/proxy/health"), { status: 200, text: '{"health":"true","reason":""}' });
    },
  );
});

test("a request above the send limit, and one that no member responds to, fail as in grpc-go", async () => {
  await withProxy({ sendBytesMax: 100 }, async (client) => {
    await assert.rejects(client.put("big", "x".repeat(200)), {
      code: 8,
      message: /^trying to send message larger than max \(2\d\d vs\. 100\)$/,
    });
  });
  const proxy = await startLocalProxy(["127.0.0.1:1"]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, attemptsMax: 1 });
  await assert.rejects(client.put("a", "b"), {
    code: 14,
    message:
      'connection error: desc = "transport: Error while dialing: dial tcp 127.0.0.1:1: connect: connection refused"',
  });
  const health = await page(proxy, "/health");
  assert.equal(health.status, 503);
  assert.match(health.text, /^\{"health":"false","reason":"GET ERROR:/);
  await client.close();
  await proxy.close();
});

test("with logging of messages each request and reply is in the log as JSON", async () => {
  const lines: { message: string; fields: LogFields | undefined }[] = [];
  const logger: Logger = {
    debug() {},
    info: (message, fields) => void lines.push({ message, fields }),
    warn() {},
    error() {},
    with: () => logger,
  };
  const run = async (client: EtcdClient): Promise<void> => {
    await client.range({ prefix: "logged" });
    await assert.rejects(client.put("", ""));
    await client.watch("logged").established;
  };
  await withProxy({ logsMessages: true }, run, logger);
  const of = (method: string, type: string): unknown =>
    lines.find(({ fields }) => fields?.["grpc.method"] === method && fields[`grpc.${type}.content`] !== undefined)
      ?.fields;
  const { "peer.address": peer, ...request } = of("Range", "request") as LogFields;
  assert.match(peer as string, /^127\.0\.0\.1:\d+$/);
  assert.deepEqual(request, {
    "grpc.request.content": '{"key":"bG9nZ2Vk","rangeEnd":"bG9nZ2Vl"}',
    "grpc.service": "etcdserverpb.KV",
    "grpc.method": "Range",
  });
  assert.match((of("Put", "response") as LogFields)["grpc.response.error"] as string, /key is not provided$/);
  assert.match((of("Watch", "request") as LogFields)["grpc.request.content"] as string, /"createRequest"/);
  assert.match((of("Watch", "response") as LogFields)["grpc.response.content"] as string, /"created":true/);
});

test("with auto sync, the proxy switches to the members' client URLs as its endpoints", async () => {
  const two = await LocalCluster.start(2, {});
  const [first, second] = two.members;
  const lines: string[] = [];
  const logger: Logger = {
    ...SILENT_LOGGER,
    info: (message, fields) => void lines.push(`${message} ${JSON.stringify(fields)}`),
    with: () => logger,
  };
  const proxy = await startLocalProxy([first!.clientUrl.replace("http://", "")], { syncIntervalMs: 50 }, logger);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    await client.put("synced", "1");
    await until(() => lines.some((line) => line.includes(second!.clientUrl)), "the other member is known");
    await two.stopMember(0);
    assert.equal((await client.get("synced", { serializable: true, minModRevision: 1 }))?.value, "1");
  } finally {
    await client.close();
    await proxy.close();
    await two.close();
  }
});

test("watches and renewals resume when the member comes back", async () => {
  const lone = await LocalCluster.start(1, {});
  const proxy = await startLocalProxy([lone.members[0]!.clientUrl]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  try {
    const seen: string[] = [];
    const watcher = client.watch("returning");
    watcher.on("event", ({ kv }) => seen.push(kv.value));
    await watcher.established;
    const lease = await client.lease(60);
    await client.put("returning", "1");
    await lone.stopMember(0);
    await lone.startMember(0);
    await until(async () => (await client.put("returning", "2").catch(() => undefined)) !== undefined, "writes again");
    await until(() => seen.includes("2"), "the watch goes on");
    assert.deepEqual(seen, ["1", "2"]);
    assert.equal(await lease.keepAliveOnce(), 60);
  } finally {
    await client.close();
    await proxy.close();
    await lone.close();
  }
});
