/**
 * The memory that a member accounts to a client is close to what it really retains, even where a few request bytes
 * could retain many (ADR 0053).
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { dial } from "../../../bench/dial.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { ElectionService } from "../../../src/base/proto/generated/election.ts";
import { LockService } from "../../../src/base/proto/generated/lock.ts";
import { AuthService, KVService, LeaseService, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { liveBytes } from "../../support/garbage.ts";
import { FUTURE_TOKEN, WEBSOCKET } from "../../support/hoarders.ts";
import {
  connectionsWith,
  enveloped,
  type Hoarder,
  hoard,
  MEGABYTE,
  streams,
  WIDE_WINDOW_BYTES,
} from "../../support/hoarding.ts";
import { http1 } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

/** Code that was compiled, pools, the connections themselves, and the copies that a put leaves in the member. */
const OTHER_BYTES_MAX = 6 * MEGABYTE;
const { put } = KVService;
const { watch } = WatchService;
const { lock } = LockService;
const { campaign, observe } = ElectionService;

interface Shape {
  readonly name: string;
  readonly requests: number;
  readonly begin: Hoarder["begin"];
  readonly hasOwnConnections?: true;
  readonly needsAuth?: true;
  /** Keys and the sizes of their values, written before the requests and while they wait. */
  readonly before?: Readonly<Record<string, number>>;
  readonly after?: Readonly<Record<string, number>>;
}

const LONG = 500_000;
const READS = { windowBytes: WIDE_WINDOW_BYTES, ends: false };
const UNKNOWN = { ...READS, extra: FUTURE_TOKEN };
const key = utf8("k");
const repeated = (bytes: Uint8Array, count: number): Uint8Array => Buffer.alloc(count * bytes.length, bytes);
const WATCH = enveloped(watch.request.encode({ createRequest: { key } }));
const JSON_WATCH = '{"create_request":{"key":"aw=="}}';
const LOCKS = streams(lock.path, enveloped(lock.request.encode({ name: key, lease: 1n })));
const CAMPAIGNS = streams(campaign.path, enveloped(campaign.request.encode({ name: key, lease: 1n })));
const OBSERVERS = streams(observe.path, enveloped(observe.request.encode({ name: key })), { ...READS, ends: true });
const maskedText = (text: string): Uint8Array => {
  const head = text.length < 126 ? Buffer.of(0x81, 0x80 + text.length) : Buffer.of(0x81, 0xff, 0, 0, 0, 0, 0, 0, 0, 0);
  if (head.length > 2) head.writeUInt32BE(text.length, 6);
  return Buffer.concat([head, new Uint8Array(4), utf8(text)]);
};
const posted = (path: string, body: string, { missingBytes = 0 } = {}): string =>
  `POST ${path} HTTP/1.1\r\nHost: test\r\nContent-Length: ${body.length + missingBytes}\r\n\r\n${body}`;

const SHAPES: readonly Shape[] = [
  {
    name: "puts of which one byte has come",
    requests: 1500,
    begin: streams(put.path, enveloped(new Uint8Array(LONG)).subarray(0, 6), READS),
  },
  {
    name: "short compressed puts without an end",
    requests: 1500,
    begin: streams(put.path, enveloped(gzipSync(key), true), { ...READS, extra: ["grpc-encoding", "gzip"] }),
  },
  {
    name: "long requests for a watch with an unknown token",
    requests: 30,
    needsAuth: true,
    begin: streams(
      watch.path,
      enveloped(watch.request.encode({ createRequest: { key: new Uint8Array(LONG) } })),
      UNKNOWN,
    ),
  },
  {
    name: "requests for progress whose replies are not read",
    requests: 8,
    begin: streams(
      watch.path,
      Buffer.concat([WATCH, repeated(enveloped(watch.request.encode({ progressRequest: {} })), 30_000)]),
    ),
  },
  {
    name: "renewals with an unknown token",
    requests: 1500,
    needsAuth: true,
    begin: streams(
      LeaseService.leaseKeepAlive.path,
      repeated(enveloped(LeaseService.leaseKeepAlive.request.encode({ id: 1n })), 250),
      UNKNOWN,
    ),
  },
  { name: "locks behind a large value", requests: 30, begin: LOCKS, before: { "k/0": LONG } },
  { name: "locks behind a long key", requests: 30, begin: LOCKS, before: { [`k/${"0".repeat(LONG)}`]: 0 } },
  { name: "locks behind a value that grows", requests: 30, begin: LOCKS, before: { "k/0": 0 }, after: { "k/0": LONG } },
  { name: "candidates that had a large value", requests: 30, begin: CAMPAIGNS, before: { "k/0": 0, "k/1": LONG } },
  { name: "observers of a large value", requests: 30, begin: OBSERVERS, before: { "k/0": LONG } },
  { name: "observers of a long key", requests: 30, begin: OBSERVERS, before: { [`k/${"0".repeat(LONG)}`]: 0 } },
  { name: "observers of a first leader", requests: 30, begin: OBSERVERS, after: { "k/0": LONG } },
  {
    name: "observers of a value that grows",
    requests: 30,
    begin: OBSERVERS,
    before: { "k/0": 0 },
    after: { "k/0": LONG },
  },
  { name: "watches as JSON", requests: 3000, begin: streams("/v3/watch", utf8(JSON_WATCH), READS) },
  {
    name: "half-sent JSON on a stream that gets an event",
    requests: 30,
    begin: streams("/v3/watch", utf8(`${JSON_WATCH}{"${"a".repeat(LONG)}`), READS),
    after: { k: 0 },
  },
  { name: "half-sent JSON that is deep", requests: 300, begin: streams("/v3/kv/put", utf8("[".repeat(9000)), READS) },
  {
    name: "idle connections of HTTP/1.1 that had a large answer",
    requests: 30,
    hasOwnConnections: true,
    before: { k: LONG },
    begin: connectionsWith(posted("/v3/kv/range", '{"key":"aw=="}')),
  },
  {
    name: "bodies of HTTP/1.1 that stay open behind a long request and its large answer",
    requests: 30,
    hasOwnConnections: true,
    before: { k: LONG },
    begin: connectionsWith(
      posted("/v3/kv/range", `{"key":"aw==","range_end":"${"z".repeat(LONG)}"}`, { missingBytes: 1 }),
    ),
  },
  {
    name: "WebSockets that go on behind a long request",
    requests: 30,
    hasOwnConnections: true,
    begin: connectionsWith(
      WEBSOCKET,
      maskedText(`{"create_request":{"key":"${"z".repeat(LONG)}","range_end":"aw=="}}`),
    ),
  },
  {
    name: "empty WebSocket messages behind an unknown token",
    requests: 10,
    hasOwnConnections: true,
    needsAuth: true,
    begin: connectionsWith(
      WEBSOCKET.replace("Host:", `Cookie: ${FUTURE_TOKEN.join("=")}\r\nHost:`),
      repeated(maskedText(JSON_WATCH), 2),
      repeated(maskedText(""), 10_000),
    ),
  },
];

async function memberFor(
  t: TestContext,
  shape: Shape,
): Promise<{ port: number; write(sizes: Shape["after"]): Promise<void>; steadyCount(): Promise<number> }> {
  const etcd = await startEtcd({ config: { clientMemoryBytes: 200 * MEGABYTE, backendCacheBytes: MEGABYTE } });
  const channel = await dial(etcd.clientUrl);
  t.after(() => {
    channel.close();
    return etcd.close();
  });
  const { leaseGrant } = LeaseService;
  await channel.unary(leaseGrant.path, leaseGrant.request.encode({ id: 1n, ttl: 600 }));
  if (shape.needsAuth) {
    const { userAdd, userGrantRole, authEnable } = AuthService;
    await channel.unary(userAdd.path, userAdd.request.encode({ name: "root", options: { noPassword: true } }));
    await channel.unary(userGrantRole.path, userGrantRole.request.encode({ user: "root", role: "root" }));
    await channel.unary(authEnable.path, new Uint8Array(0));
  }
  return {
    port: etcd.port,
    async write(sizes = {}) {
      for (const [name, bytes] of Object.entries(sizes))
        await channel.unary(put.path, put.request.encode({ key: utf8(name), value: new Uint8Array(bytes) }));
    },
    async steadyCount() {
      let bytes = -1;
      await until(async () => {
        await sleep(100);
        const before = bytes;
        bytes = JSON.parse((await http1(`${etcd.clientUrl}/debug/vars`)).body).client_memory.bytes;
        return bytes === before;
      });
      return bytes;
    },
  };
}

for (const shape of SHAPES) {
  test(`${shape.name}: the member retains little more than it accounts for`, async (t) => {
    const { port, write, steadyCount } = await memberFor(t, shape);
    await write(shape.before);
    const before = liveBytes();
    const connections = shape.hasOwnConnections ? shape.requests : 1;
    const sockets = await hoard({ ...shape, bytesPerRequest: 10_000, connections }, port, shape.requests * 10_000);
    try {
      if (shape.after !== undefined) await steadyCount();
      await write(shape.after);
      let found = "";
      // The memory of requests in progress is released a little later.
      for (let looks = 0; looks < 5; looks++) {
        const counted = await steadyCount();
        const kept = liveBytes() - before;
        assert.ok(sockets.every((socket) => !socket.destroyed));
        if (kept < 1.5 * counted + OTHER_BYTES_MAX) return;
        found = `${kept} bytes are kept, and ${counted} counted`;
      }
      assert.fail(found);
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  });
}
