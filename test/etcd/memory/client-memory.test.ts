/**
 * The memory that a member holds for its clients is bounded, whatever they do. Well-behaved clients are not affected,
 * and their memory is released (ADR 0053).
 */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { dial } from "../../../bench/dial.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { KVService, type WatchResponse, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";
import type { CallOptions, GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import { liveBytes } from "../../support/garbage.ts";
import { text64 } from "../../support/gateway-client.ts";
import { fillForHoarders, HOARDERS } from "../../support/hoarders.ts";
import { type Hoarder, hoard, streams } from "../../support/hoarding.ts";
import { http1 } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

const MIB = 2 ** 20;
const BUDGET_BYTES = 32 * MIB;
const LARGE_GET = KVService.range.request.encode({ key: utf8("large") });
const { deleteRange, put, range } = KVService;

interface Counted {
  readonly bytes: number;
  readonly closed_connections: number;
  readonly refusals: number;
}

async function filledMember(
  t: TestContext,
  hoarder?: Hoarder,
): Promise<{
  url: string;
  port: number;
  channel: GrpcChannel;
  asUser: CallOptions;
  counted(): Promise<Counted>;
}> {
  const etcd = await startEtcd({ config: { clientMemoryBytes: BUDGET_BYTES, backendCacheBytes: MIB } });
  const channel = await dial(etcd.clientUrl);
  t.after(() => {
    channel.close();
    return etcd.close();
  });
  const asUser = await fillForHoarders(channel, hoarder);
  const counted = async (): Promise<Counted> =>
    JSON.parse((await http1(`${etcd.clientUrl}/debug/vars`)).body).client_memory;
  return { url: etcd.clientUrl, port: etcd.port, channel, asUser, counted };
}

async function untilSteady(counted: () => Promise<Counted>): Promise<void> {
  await until(async () => {
    const before = await counted();
    await sleep(200);
    const after = await counted();
    // A watch that waits for memory is refused again every 250 ms.
    const isQuiet = after.refusals <= before.refusals + 1;
    return isQuiet && after.bytes === before.bytes && after.closed_connections === before.closed_connections;
  });
}

for (const hoarder of HOARDERS.filter(({ needsContainer }) => !needsContainer)) {
  test(`${hoarder.name}: the member holds at most twice its budget, serves other clients, and frees it all afterwards`, async (t) => {
    const { port, channel, asUser, counted } = await filledMember(t, hoarder);
    const before = liveBytes();
    const sockets = await hoard(hoarder, port, 8 * BUDGET_BYTES);
    t.after(() => sockets.map((socket) => socket.destroy()));
    await untilSteady(counted);
    const held = liveBytes() - before;
    assert.ok(held < 2 * BUDGET_BYTES, `${Math.round(held / MIB)} MiB are held`);
    assert.ok((await channel.unary(range.path, LARGE_GET, asUser)).length > 1_000_000);
    for (const socket of sockets) socket.destroy();
    await until(async () => (await counted()).bytes === 0);
  });
}

test("open calls, watches and observers are accounted at about their real size", async (t) => {
  const { port, counted } = await filledMember(t);
  for (const hoarder of HOARDERS.filter(({ name }) => /^(calls without|watches|observers)/.test(name))) {
    const { name } = hoarder;
    const before = liveBytes();
    const sockets = await hoard(hoarder, port, BUDGET_BYTES / 4);
    await untilSteady(counted);
    const share = (liveBytes() - before) / (await counted()).bytes;
    t.diagnostic(`${name}: ${share.toFixed(2)}`);
    assert.ok(share > 0.5 && share < 1.5, `${name} take ${share.toFixed(2)} times what is counted`);
    for (const socket of sockets) socket.destroy();
    await until(async () => (await counted()).bytes === 0);
  }
});

test("a client that requests ten times the budget at once gets it all, and its small reads are not delayed", async (t) => {
  const { channel, counted } = await filledMember(t);
  let answered = 0;
  const large = Array.from({ length: 320 }, () => channel.unary(range.path, LARGE_GET).then(() => answered++));
  await until(() => answered > 0);
  await channel.unary(range.path, range.request.encode({ key: utf8("small/1") }));
  assert.ok(answered < 160, `behind ${answered} large ones`);
  await Promise.all(large);
  assert.equal((await counted()).closed_connections, 0);
});

test("a client that sends ten times the budget at once is refused in part, and keeps its connection", async (t) => {
  const { channel, counted } = await filledMember(t);
  const request = put.request.encode({ key: utf8("k"), value: new Uint8Array(MIB) });
  const outcomes = await Promise.all(
    Array.from({ length: 320 }, () => channel.unary(put.path, request).then(() => "OK", String)),
  );
  const kinds = [...new Set(outcomes)].sort();
  assert.equal(kinds.length, 2, kinds.join());
  assert.match(kinds.join(), /there is no connection available.*,OK$/);
  await until(async () => (await counted()).bytes === 0);
  assert.equal((await counted()).closed_connections, 0);
});

test("a watch beyond the limit waits on its stream, and starts when others on that stream are cancelled", async (t) => {
  const { channel, counted } = await filledMember(t);
  const { path, request, response } = WatchService.watch;
  const responses: WatchResponse[] = [];
  const call = channel.open(path, { onMessage: (bytes) => void responses.push(response.decode(bytes)), onEnd() {} });
  const created = (): number => responses.filter((each) => each.created && !each.canceled).length;
  let asked = 0;
  while ((await counted()).refusals === 0) {
    call.send(request.encode({ createRequest: { key: utf8(`${asked++}`.padEnd(200_000)) } }));
    await until(async () => created() === asked || (await counted()).refusals > 0);
  }
  call.send(request.encode({ progressRequest: {} }));
  await until(() => responses.at(-1)?.watchId === -1);
  assert.equal(created(), asked - 1);
  for (const watchId of [0, 1]) call.send(request.encode({ cancelRequest: { watchId } }));
  await until(() => created() === asked);
  assert.deepEqual([call.finished, (await counted()).closed_connections], [false, 0]);
});

test("a response above the budget is delivered, also to several watchers, and a shared event counts once", async (t) => {
  const { url, counted } = await filledMember(t);
  const clients = Array.from({ length: 100 }, () => new EtcdClient({ endpoints: url }));
  t.after(() => Promise.all(clients.map((client) => client.close())));
  const writer = clients[0]!;
  const value = new Uint8Array(MIB);
  const firstEvents = async (watchers: readonly EtcdClient[], prefix: string): Promise<Promise<unknown>[]> => {
    const watches = watchers.map((client) => client.watch({ prefix }, { prevKv: true }));
    await Promise.all(watches.map((watch) => watch.established));
    return watches.map((watch) => watch[Symbol.asyncIterator]().next());
  };
  const shared = await firstEvents(clients, "shared");
  await writer.put("shared", value);
  await Promise.all(shared);
  for (let i = 0; i < 50; i++) await writer.put(`giant/${i}`, value);
  assert.equal((await writer.range({ prefix: "giant/" }, { sort: { by: "value", order: "ascend" } })).kvs.length, 50);
  const giant = await firstEvents(clients.slice(1, 4), "giant/");
  await writer.delete({ prefix: "giant/" });
  await Promise.all(giant);
  assert.equal((await counted()).closed_connections, 0);
});

test("the fragments of one revision count once for all JSON watchers", async (t) => {
  const { url, port, channel, counted } = await filledMember(t);
  const value = new Uint8Array(MIB);
  for (let i = 0; i < 16; i++) await channel.unary(put.path, put.request.encode({ key: utf8(`w${i}`), value }));
  const request = { key: text64("w"), range_end: text64("x"), prev_kv: true, fragment: true };
  const body = utf8(JSON.stringify({ create_request: request }));
  const begin = streams("/v3/watch", body, { windowBytes: 1000 });
  const sockets = await hoard({ name: "", bytesPerRequest: MIB, connections: 5, begin }, port, 5 * MIB);
  t.after(() => sockets.map((socket) => socket.destroy()));
  await until(async () => (await http1(`${url}/metrics`)).body.includes("mvcc_watcher_total 5"));
  await channel.unary(deleteRange.path, deleteRange.request.encode({ key: utf8("w"), rangeEnd: utf8("x") }));
  await untilSteady(counted);
  const { bytes, closed_connections } = await counted();
  assert.equal(closed_connections, 0);
  assert.ok(bytes > 16 * MIB, `${bytes} bytes are counted`);
  for (const socket of sockets) socket.destroy();
  await until(async () => (await counted()).bytes === 0);
});

// V8's statistics do not include llhttp's memory.
test("HTTP/1.1 headers are accounted while they arrive, and until the connection's next request", async (t) => {
  const { port, counted } = await filledMember(t);
  const socket = connect(port, "127.0.0.1").resume();
  t.after(() => socket.destroy());
  const head = "GET /version HTTP/1.1\r\nHost: test\r\n";
  const long = `${head}Long: ${"x".repeat(1_000_000)}`;
  const sendUntil = (text: string, isCounted: (bytes: number) => boolean): Promise<void> => {
    socket.write(text);
    return until(async () => isCounted((await counted()).bytes));
  };
  const isOne = (bytes: number): boolean => bytes > 850_000 && bytes < 1_100_000;
  await sendUntil(long, isOne);
  await sendUntil(`\r\n\r\n${long}`, (bytes) => isOne(bytes / 2));
  await sendUntil("\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n", isOne);
  await sendUntil(`${head}\r\n`, (bytes) => bytes === 0);
});

test("each chunk of an unread HTTP/1.1 body is accounted", async (t) => {
  const { port, counted } = await filledMember(t);
  const socket = connect(port, "127.0.0.1").resume();
  t.after(() => socket.destroy());
  const watch = '{"create_request":{"key":"aw=="}}';
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: test\r\nContent-Length: ${watch.length}\r\n\r\n${watch}`);
  socket.write(
    `POST /v3/kv/put HTTP/1.1\r\nHost: test\r\nTransfer-Encoding: chunked\r\n\r\n${"1\r\n \r\n".repeat(10_000)}`,
  );
  await untilSteady(counted);
  // Node joins the chunks of one read.
  const { bytes } = await counted();
  assert.ok(bytes > 10_000, `${bytes} bytes`);
  socket.destroy();
  await until(async () => (await counted()).bytes === 0);
});
