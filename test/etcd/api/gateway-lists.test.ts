/** Long lists through the JSON gateway are read from the database as fast as their client takes them (ADR 0005). */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect, type Socket } from "node:net";
import { json, text } from "node:stream/consumers";
import { after, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { http1, http2, LineStream } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

const KEYS = 60;
const VALUE_BYTES = 1_000_000;
const ALL = { key: btoa("k"), range_end: btoa("l") };

const errors: string[] = [];
const logger: Logger = {
  ...SILENT_LOGGER,
  error: (message, fields) => void errors.push(`${message}: ${JSON.stringify(fields)}`),
  with: () => logger,
};
const etcd = await startEtcd({ logger });
const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
after(async () => {
  await client.close();
  await etcd[Symbol.asyncDispose]();
});
for (let i = 0; i < KEYS; i++) await client.put(`k${100 + i}`, Buffer.alloc(VALUE_BYTES, i));

async function metric(name: string): Promise<number> {
  const { body } = await http1(`${etcd.clientUrl}/metrics`);
  return Number(new RegExp(`^${name} (.*)$`, "m").exec(body)?.[1]);
}

const sentBytes = (): Promise<number> => metric("etcd_network_client_grpc_sent_bytes_total");
const openReaders = (): Promise<number> => metric("etcd_mvcc_db_open_read_transactions");

async function unreadList(headers: Record<string, string> = {}): Promise<IncomingMessage> {
  const call = request(`${etcd.clientUrl}/v3/kv/range`, { method: "POST", headers, agent: false });
  call.end(JSON.stringify(ALL));
  return (await once(call, "response"))[0];
}

function assertWhole({ kvs, count }: any): void {
  assert.deepEqual([kvs.length, count], [KEYS, String(KEYS)]);
  for (let i = 0; i < KEYS; i++) assert.ok(kvs[i].value === Buffer.alloc(VALUE_BYTES, i).toString("base64"), `${i}`);
}

test("a list follows its client's pace, and still shows the data of its revision", async () => {
  const before = await sentBytes();
  const response = await unreadList();
  await delay(500);
  assert.ok((await sentBytes()) - before < (KEYS * VALUE_BYTES) / 2);
  const last = `k${100 + KEYS - 1}`;
  await client.put(last, "changed");
  assertWhole(await json(response));
  assert.ok((await sentBytes()) - before > KEYS * VALUE_BYTES);
  await client.put(last, Buffer.alloc(VALUE_BYTES, KEYS - 1));
});

test("a list in a transaction arrives complete over HTTP/2", async () => {
  const body = JSON.stringify({ success: [{ request_range: ALL }, { request_range: { ...ALL, count_only: true } }] });
  const { responses } = JSON.parse((await http2(`${etcd.clientUrl}/v3/kv/txn`, { body })).body);
  assertWhole(responses[0].response_range);
  assert.equal(responses[1].response_range.count, String(KEYS));
});

test("a list in a write transaction arrives complete", async () => {
  const txn = { success: [{ request_put: { key: btoa("other") } }, { request_range: ALL }] };
  const { body } = await http1(`${etcd.clientUrl}/v3/kv/txn`, { body: JSON.stringify(txn) });
  assertWhole(JSON.parse(body).responses[1].response_range);
});

test("a client that disconnects during a list frees its reader, and causes no error", async () => {
  const idle = await openReaders();
  const response = await unreadList();
  assert.equal(await openReaders(), idle + 1);
  response.destroy();
  await until(async () => (await openReaders()) === idle, "the reader is freed", 10_000);
  assert.deepEqual(errors, []);
});

test("a list that fails in the middle is cut short, and the log says why", async () => {
  const idle = await openReaders();
  const response = await unreadList({ "grpc-timeout": "2S" });
  await until(async () => (await openReaders()) === idle, "the reader is freed", 10_000);
  await assert.rejects(json(response), { code: "ECONNRESET" });
  assert.match(errors.splice(0).join(), /gateway response failed: .*context deadline exceeded/);
});

test("over HTTP/1.0, where truncation looks like the end, a list is complete before its status is sent", async () => {
  const before = await sentBytes();
  const socket = post("1.0", "/v3/kv/range", ALL);
  await once(socket, "readable");
  const madeBytes = (await sentBytes()) - before;
  assertWhole(JSON.parse((await text(socket)).split("\r\n\r\n")[1]!));
  assert.ok(madeBytes > KEYS * VALUE_BYTES);
});

test("a response of 1001 chunks whose last one is an empty list is not lost", async () => {
  for (const key of ["s1", "s2"]) await client.put(key, "small");
  const list = (key: string) => ({ request_range: { key: btoa(key), range_end: btoa("t") } });
  const nested = Array.from({ length: 9 }, () => Array.from({ length: 55 }, () => list("s")));
  nested[8]![54] = list("s3");
  const success = [
    { request_put: { key: btoa("other") } },
    ...nested.map((ops) => ({ request_txn: { success: ops } })),
  ];
  const answer = JSON.parse((await http1(`${etcd.clientUrl}/v3/kv/txn`, { body: JSON.stringify({ success }) })).body);
  assert.deepEqual([answer.succeeded, answer.responses?.length], [true, 10]);
});

/** Returns a function that gives the size of the largest array that this process has copied into since the call. */
function largestCopy(t: TestContext): () => number {
  const { mock } = t.mock.method(Object.getPrototypeOf(Uint8Array.prototype) as Uint8Array, "set");
  return () => mock.calls.reduce((bytes, call) => Math.max(bytes, (call.this as Uint8Array).length), 0);
}

function post(version: string, path: string, message: object): Socket {
  const body = JSON.stringify(message);
  const socket = connect(Number(new URL(etcd.clientUrl).port), "127.0.0.1");
  socket.write(`POST ${path} HTTP/${version}\r\nHost: etcd\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  return socket;
}

test("the previous values of a large deletion are never concatenated, for HTTP/1.0 or for a watch, which still gets one chunk per message", async (t) => {
  const doomed = { key: btoa("d"), range_end: btoa("e"), prev_kv: true };
  const value = Buffer.alloc(500_000, "d");
  for (let i = 0; i < 30; i++) await client.put(`d${i}`, value);
  const watch = post("1.1", "/v3/watch", { create_request: doomed }).setEncoding("latin1");
  t.after(() => watch.destroy());
  let watched = "";
  watch.on("data", (piece) => {
    watched += piece;
  });
  await until(() => watched.includes("created"), "the watch is created", 10_000);
  const copied = largestCopy(t);
  const deleted = await text(post("1.0", "/v3/kv/deleterange", doomed));
  await client.put("d", "last");
  await until(() => watched.endsWith(`${btoa("last")}"}}]}}\n\r\n`), "the last event has come", 30_000);
  assert.ok(copied() < 30 * value.length, `${copied()} bytes`);

  const lines = watched.split("\r\n\r\n")[1]!.split("\r\n");
  assert.equal(lines.length, 7);
  for (const at of [0, 2, 4]) assert.equal(Number.parseInt(lines[at]!, 16), lines[at + 1]!.length);
  const told = JSON.parse(lines[3]!).result.events.map((event: any) => event.prev_kv);
  for (const kvs of [told, JSON.parse(deleted.split("\r\n\r\n")[1]!).prev_kvs])
    assert.equal(kvs.filter((kv: any) => kv.value === value.toString("base64")).length, 30);
});

test("a list over WebSocket is one message", async () => {
  const socket = await LineStream.socket(`${etcd.clientUrl}/v3/kv/range`);
  socket.send(JSON.stringify(ALL));
  assertWhole(await socket.next());
  assert.equal(await socket.next(), undefined);
  socket.close();
});

test("a client that does not read cannot block a member's shutdown", { timeout: 60_000 }, async () => {
  const response = await unreadList();
  await etcd[Symbol.asyncDispose]();
  await assert.rejects(json(response), { code: "ECONNRESET" });
});
