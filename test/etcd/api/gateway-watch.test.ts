/** Watches through the JSON gateway, over HTTP/1.1 and WebSocket. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startEtcd } from "../../../src/start/index.ts";
import { json, post, text64 } from "../../support/gateway-client.ts";
import { LineStream, metric } from "../../support/http-client.ts";
import { withoutLongTimers } from "../../support/long-timers.ts";
import { until } from "../../support/until.ts";

test("a watch over HTTP/1.1 accepts requests while it sends responses, and ends when its client disconnects", async () => {
  await using etcd = await startEtcd();
  const watch = LineStream.post(`${etcd.clientUrl}/v3/watch`, '{"create_request":{"key":"Zm9v"}}');
  assert.equal((await watch.next())?.["result"].created, true);
  await json(etcd, "/v3/kv/put", { key: text64("foo"), value: text64("<&>") });
  const event = (await watch.next())?.["result"].events[0];
  assert.deepEqual(event.kv.value, text64("<&>"));
  assert.equal("type" in event, false, "PUT is the zero of its enum");
  await json(etcd, "/v3/kv/deleterange", { key: text64("foo") });
  assert.equal((await watch.next())?.["result"].events[0].type, "DELETE");
  watch.send('{"create_request":{"key":"YmFy","watch_id":7}}\n');
  assert.equal((await watch.next())?.["result"].watch_id, "7");
  watch.send('{"cancel_request":{"watch_id":"7"}}');
  assert.equal((await watch.next())?.["result"].canceled, true);
  watch.close();
  await until(async () => (await metric(etcd, "etcd_debugging_mvcc_watcher_total")) === 0);
});

test("a large watch event arrives complete, and before later small ones", async () => {
  await using etcd = await startEtcd();
  const value = text64("v".repeat(10_000));
  for (let i = 0; i < 40; i++) await json(etcd, "/v3/kv/put", { key: text64(`k${10 + i}`), value });
  const range = { key: text64("k"), range_end: text64("l") };
  const watch = LineStream.post(
    `${etcd.clientUrl}/v3/watch`,
    JSON.stringify({ create_request: { ...range, prev_kv: true } }),
  );
  assert.equal((await watch.next())?.["result"].created, true);
  await json(etcd, "/v3/kv/deleterange", range);
  await json(etcd, "/v3/kv/put", { key: text64("k"), value: text64("small") });
  const { events } = (await watch.next())!["result"];
  assert.equal(events.length, 40);
  assert.equal(events[39].prev_kv.value, value);
  assert.equal((await watch.next())?.["result"].events[0].kv.value, text64("small"));
  watch.close();
});

test("a watch from a past revision gets the deletion of thousands of keys as one result", async () => {
  await using etcd = await startEtcd({ config: { maxTxnOps: 2500 } });
  const keys = Array.from({ length: 2500 }, (_, i) => text64(`k${1000 + i}`));
  await json(etcd, "/v3/kv/txn", { success: keys.map((key) => ({ request_put: { key } })) });
  const range = { key: text64("k"), range_end: text64("l") };
  await json(etcd, "/v3/kv/deleterange", range);
  const watch = LineStream.post(
    `${etcd.clientUrl}/v3/watch`,
    JSON.stringify({ create_request: { ...range, start_revision: 3 } }),
  );
  assert.equal((await watch.next())?.["result"].created, true);
  assert.deepEqual(
    (await watch.next())!["result"].events.map(({ kv }: any) => kv.key),
    keys,
  );
  watch.close();
});

test("each watch event is one HTTP/1.1 chunk, even a large one, because some clients treat chunks as messages", async () => {
  await using etcd = await startEtcd();
  const socket = connect(etcd.port, "127.0.0.1");
  const body = JSON.stringify({ create_request: { key: text64("k") } });
  socket.write(`POST /v3/watch HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
  let text = "";
  for await (const data of socket) {
    const isFirst = text === "";
    text += String(data);
    if (isFirst) await json(etcd, "/v3/kv/put", { key: text64("k"), value: text64("v".repeat(200_000)) });
    if (text.split("\n\r\n").length > 3) break;
  }
  const chunks = text.slice(text.indexOf("\r\n\r\n") + 4).split("\r\n");
  assert.equal(chunks.length, 5);
  const size = Number.parseInt(chunks[2]!, 16);
  assert.equal(size, chunks[3]!.length);
  assert.equal(JSON.parse(chunks[3]!).result.events.length, 1);
});

test("a watch ends when its client disconnects, whatever the client pipelined after it", async () => {
  await using etcd = await startEtcd();
  const watch = LineStream.post(`${etcd.clientUrl}/v3/watch`, '{"create_request":{"key":"Zm9v"}}');
  assert.equal((await watch.next())?.["result"].created, true);
  // More than fits into the buffers.
  watch.send("x".repeat(1_000_000));
  await delay(100);
  watch.close();
  await until(async () => (await metric(etcd, "etcd_debugging_mvcc_watcher_total")) === 0);
});

test("a watch works over WebSocket, with the token in the subprotocol name", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const url = `${etcd.clientUrl}/v3/watch`;
  await json(etcd, "/v3/auth/user/add", { name: "root", password: "secret" });
  await json(etcd, "/v3/auth/role/add", { name: "root" });
  await json(etcd, "/v3/auth/user/grant", { user: "root", role: "root" });
  await json(etcd, "/v3/auth/enable", {});
  const { token } = await json(etcd, "/v3/auth/authenticate", { name: "root", password: "secret" });
  assert.equal((await json(etcd, "/v3/kv/range", { key: "Zm9v" })).message, "etcdserver: user name is empty");
  const bad = await post(etcd, "/v3/kv/range", { key: "Zm9v" }, { authorization: "nobody" });
  assert.deepEqual(
    [bad.status, bad.headers["www-authenticate"], JSON.parse(bad.body).code],
    [401, "etcdserver: invalid auth token", 16],
  );
  assert.equal((await json(etcd, "/v3/kv/range", { key: "Zm9v" }, { authorization: token })).status, 200);
  assert.equal((await json(etcd, "/v3/kv/range", { key: "Zm9v" }, { "grpc-metadata-token": token })).status, 200);

  const refused = await LineStream.socket(url);
  refused.send('{"create_request":{"key":"Zm9v"}}');
  assert.equal((await refused.next())?.["result"].canceled, true);
  refused.close();

  const watch = await LineStream.socket(url, { "sec-websocket-protocol": `Bearer, ${token}` });
  watch.send('{"create_request":{"key":"Zm9v"}}');
  assert.equal((await watch.next())?.["result"].created, true);
  const value = text64("x".repeat(100_000));
  await json(etcd, "/v3/kv/put", { key: "Zm9v", value }, { authorization: token });
  assert.equal((await watch.next())?.["result"].events[0].kv.value, value);
  watch.close();
  await assert.rejects(LineStream.socket(`${etcd.clientUrl}/version`), /not upgraded: 200/);
  await assert.rejects(LineStream.socket(url, { "sec-websocket-version": "8" }), /not upgraded: 400/);
});

test("shutdown does not wait for a WebSocket that has sent nothing, nor treat it as an empty request", {
  timeout: 60_000,
}, async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-websocket-"));
  const etcd = await startEtcd({ dataDir });
  // This client never closes its side of the connection.
  const socket = connect({ port: etcd.port, host: "127.0.0.1", allowHalfOpen: true });
  socket.write(
    "GET /v3/lease/grant HTTP/1.1\r\nHost: test\r\nConnection: upgrade\r\nUpgrade: websocket\r\n" +
      "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
  );
  await once(socket, "data");
  const last = once(socket, "data");
  await withoutLongTimers(() => etcd.close());
  assert.deepEqual([...(await last)[0]], [0x88, 2, 1001 >> 8, 1001 & 255]);
  socket.destroy();
  const again = await startEtcd({ dataDir });
  const { leases } = await json(again, "/v3/lease/leases", {});
  await again.close();
  await rm(dataDir, { recursive: true });
  assert.equal(leases, undefined);
});
