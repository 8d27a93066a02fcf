/**
 * "Hoarders": clients that make a server hold memory. They send requests without reading the responses, leave requests
 * unfinished, or disconnect after a request. The server must have the keys of {@link fillForHoarders}.
 */
import { gzipSync } from "node:zlib";
import { utf8 } from "../../src/base/bytes.ts";
import { ElectionService } from "../../src/base/proto/generated/election.ts";
import { AuthService, KVService, LeaseService, WatchService } from "../../src/base/proto/generated/rpc.ts";
import type { CallOptions, GrpcChannel } from "../../src/wire/client/grpc-channel.ts";
import { FrameType } from "../../src/wire/http2/format/frame.ts";
import {
  connectionsWith,
  enveloped,
  frames,
  type Hoarder,
  MEGABYTE,
  opening,
  streams,
  WIDE_WINDOW_BYTES,
} from "./hoarding.ts";
import { frame } from "./raw-http2.ts";

const SMALL_KEYS = 50_000;
const { range, rangeStream, txn, put } = KVService;
const { authenticate } = AuthService;
const { observe } = ElectionService;

/**
 * Writes the key "large" with one megabyte, and keys under "small/". Resolves to what another client's calls need.
 */
export async function fillForHoarders(channel: GrpcChannel, hoarder?: Hoarder): Promise<CallOptions> {
  await channel.unary(put.path, put.request.encode({ key: utf8("large"), value: new Uint8Array(MEGABYTE) }));
  for (let first = 0; first < (hoarder?.needsSmallKeys ? SMALL_KEYS : 1); first += 125) {
    const success = Array.from({ length: 125 }, (_, i) => ({
      requestPut: { key: utf8(`small/${first + i}`), value: new Uint8Array(30) },
    }));
    await channel.unary(txn.path, txn.request.encode({ success }));
  }
  if (!hoarder?.needsAuth) return {};
  const { userAdd, userGrantRole, authEnable } = AuthService;
  const root = { name: "root", password: "secret" };
  await channel.unary(userAdd.path, userAdd.request.encode(root));
  await channel.unary(userGrantRole.path, userGrantRole.request.encode({ user: "root", role: "root" }));
  await channel.unary(authEnable.path, new Uint8Array(0));
  const login = await channel.unary(authenticate.path, authenticate.request.encode(root));
  return { metadata: { token: authenticate.response.decode(login).token } };
}

/** Each request is a stream with `count` watches, each on its own key. The responses are read. */
function watches(count: number, keyBytes: number): Hoarder["begin"] {
  const request = (name: string): Uint8Array =>
    enveloped(WatchService.watch.request.encode({ createRequest: { key: utf8(name.padEnd(keyBytes)) } }));
  const body = (id: number): Uint8Array =>
    Buffer.concat(Array.from({ length: count }, (_, i) => request(`${id}/${i}`)));
  return streams(WatchService.watch.path, body, { windowBytes: WIDE_WINDOW_BYTES });
}

function renewals(count: number): Hoarder["begin"] {
  const { path, request } = LeaseService.leaseKeepAlive;
  const body = (id: number): Uint8Array =>
    Buffer.concat(Array.from({ length: count }, (_, i) => enveloped(request.encode({ id: BigInt(id * count + i) }))));
  return streams(path, body, { ends: false });
}

function observers(nameBytes: number): Hoarder["begin"] {
  return streams(observe.path, (id) => enveloped(observe.request.encode({ name: utf8(`${id}`.padEnd(nameBytes)) })));
}

const LARGE = { key: utf8("large") };
const SMALL = { key: utf8("small/"), rangeEnd: utf8("small0") };
const GET = enveloped(range.request.encode(LARGE));
const HALF_PUT = enveloped(new Uint8Array(1.5 * MEGABYTE)).subarray(0, MEGABYTE);
const HALF_JSON = utf8(`{"key":"${"A".repeat(MEGABYTE)}`);
const WRITE_AND_GET = txn.request.encode({ success: [{ requestPut: { key: utf8("k") } }, { requestRange: LARGE }] });
const GETS = { requestTxn: { success: Array.from({ length: 50 }, () => ({ requestRange: LARGE })) } };
const WRITE_AND_2000_GETS = txn.request.encode({
  success: [{ requestPut: { key: utf8("k") } }, ...Array.from({ length: 40 }, () => GETS)],
});
const LONG_TEXT = "x".repeat(MEGABYTE);
const putOf = (bytes: number): Uint8Array =>
  enveloped(put.request.encode({ key: utf8("k"), value: new Uint8Array(bytes) }));
/** A token with a future Raft index, so the member waits for its login to be applied. */
export const FUTURE_TOKEN: readonly string[] = ["token", "aaaaaaaaaaaaaaaa.1000000000"];
const loginOf = (password: string): Uint8Array => enveloped(authenticate.request.encode({ name: "root", password }));
const EMPTY_GETS = {
  requestTxn: { success: Array.from({ length: 60 }, () => ({ requestRange: { key: utf8("k") } })) },
};
const LONG_HEAD = `GET /version HTTP/1.1\r\nHost: test\r\nLong: ${LONG_TEXT}`;
const ENDLESS_WATCH = '{"create_request":{"key":"aw=="}}';
const GETS_AS_JSON = JSON.stringify({ success: Array(16).fill({ request_range: { key: btoa("large") } }) });
const EACH = Number.POSITIVE_INFINITY;
export const WEBSOCKET: string =
  "GET /v3/watch HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
  "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";

export const HOARDERS: readonly Hoarder[] = [
  { name: "gets without a window", bytesPerRequest: MEGABYTE, connections: 1, begin: streams(range.path, GET) },
  {
    name: "gets that stay in the socket",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    readsNothing: true,
    begin: streams(range.path, GET, { windowBytes: WIDE_WINDOW_BYTES }),
  },
  {
    name: "gets without a window, on many connections",
    bytesPerRequest: MEGABYTE,
    connections: 500,
    begin: streams(range.path, GET),
  },
  {
    name: "gets as JSON without a window",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    begin: streams("/v3/kv/range", utf8(`{"key":"${btoa("large")}"}`)),
  },
  ...["HTTP/1.0", "HTTP/1.1"].map(
    (version): Hoarder => ({
      name: `gets as JSON over ${version} that stay in the socket`,
      bytesPerRequest: 16 * MEGABYTE,
      connections: EACH,
      readsNothing: true,
      begin: connectionsWith(
        `POST /v3/kv/txn ${version}\r\nHost: test\r\nContent-Length: ${GETS_AS_JSON.length}\r\n\r\n${GETS_AS_JSON}`,
      ),
    }),
  ),
  {
    name: "transactions that write and get, without a window",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    begin: streams(txn.path, enveloped(WRITE_AND_GET)),
  },
  {
    name: "a transaction that writes and gets 2 GB",
    bytesPerRequest: 2000 * MEGABYTE,
    connections: 1,
    needsContainer: true,
    begin: streams(txn.path, enveloped(WRITE_AND_2000_GETS)),
  },
  {
    name: "lists without a window",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsSmallKeys: true,
    begin: streams(range.path, enveloped(range.request.encode(SMALL))),
  },
  {
    name: "lists by value without a window",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsSmallKeys: true,
    begin: streams(range.path, enveloped(range.request.encode({ ...SMALL, sortTarget: 4, sortOrder: 1 }))),
  },
  {
    name: "RangeStream without a window",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    begin: streams(rangeStream.path, GET),
  },
  {
    name: "calls without a request",
    bytesPerRequest: 1000,
    connections: 1,
    begin: streams(WatchService.watch.path, new Uint8Array(0)),
  },
  {
    name: "half-sent puts",
    bytesPerRequest: MEGABYTE,
    connections: 50,
    needsOurWindows: true,
    begin: streams(put.path, HALF_PUT, { ends: false }),
  },
  {
    name: "compressed puts without an end",
    bytesPerRequest: MEGABYTE,
    connections: 50,
    begin: streams(put.path, enveloped(gzipSync(new Uint8Array(MEGABYTE)), true), {
      ends: false,
      extra: ["grpc-encoding", "gzip"],
    }),
  },
  {
    name: "half-sent JSON over HTTP/2",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsOurWindows: true,
    begin: streams("/v3/kv/put", HALF_JSON, { ends: false }),
  },
  {
    name: "JSON of many empty operations",
    bytesPerRequest: 4 * MEGABYTE,
    connections: 10,
    begin: streams("/v3/kv/txn", utf8(`{"success":[${"{},".repeat(100_000)}{}]}`)),
  },
  {
    name: "half-sent JSON over HTTP/1.1",
    bytesPerRequest: MEGABYTE,
    connections: EACH,
    begin: connectionsWith(
      `POST /v3/kv/put HTTP/1.1\r\nHost: test\r\nContent-Length: ${2 * MEGABYTE}\r\n\r\n`,
      HALF_JSON,
    ),
  },
  {
    name: "half-sent WebSocket messages",
    bytesPerRequest: MEGABYTE,
    connections: EACH,
    // A masked text frame of 2 MiB.
    begin: connectionsWith(WEBSOCKET, Uint8Array.of(0x81, 0xff, 0, 0, 0, 0, 0, 0x20, 0, 0, 0, 0, 0, 0), HALF_JSON),
  },
  {
    name: "half-sent header blocks",
    bytesPerRequest: MEGABYTE,
    connections: EACH,
    begin: connectionsWith(
      opening(0),
      frame(FrameType.Headers, 0, 1, new Uint8Array(0)),
      ...frames(FrameType.Continuation, 1, new Uint8Array(MEGABYTE)),
    ),
  },
  {
    name: "watches of long keys",
    bytesPerRequest: 100_000,
    connections: 1,
    needsOurWindows: true,
    begin: watches(1, 100_000),
  },
  { name: "watches", bytesPerRequest: 500_000, connections: 1, begin: watches(1000, 20) },
  { name: "renewals without a window", bytesPerRequest: 500_000, connections: 1, begin: renewals(1000) },
  { name: "observers of elections", bytesPerRequest: 8000, connections: 1, begin: observers(20) },
  {
    name: "observers of elections with long names",
    bytesPerRequest: 100_000,
    connections: 1,
    needsOurWindows: true,
    begin: observers(100_000),
  },
  {
    name: "pipelined requests of HTTP/1.1 whose answers stay in the socket",
    bytesPerRequest: 8 * MEGABYTE,
    connections: EACH,
    readsNothing: true,
    begin: connectionsWith("GET /metrics HTTP/1.1\r\nHost: test\r\n\r\n".repeat(1500)),
  },
  {
    name: "half-sent heads of HTTP/1.1",
    bytesPerRequest: MEGABYTE,
    connections: EACH,
    begin: connectionsWith(LONG_HEAD),
  },
  {
    name: "long heads of HTTP/1.1 behind a watch",
    bytesPerRequest: 10 * MEGABYTE,
    connections: EACH,
    begin: connectionsWith(
      `POST /v3/watch HTTP/1.1\r\nHost: test\r\nContent-Length: ${ENDLESS_WATCH.length}\r\n\r\n${ENDLESS_WATCH}`,
      `${LONG_HEAD}\r\n\r\n`.repeat(10),
    ),
  },
  {
    name: "puts of one frame with an unknown token",
    bytesPerRequest: 16_000,
    connections: 1,
    needsAuth: true,
    begin: streams(put.path, putOf(16_000), { extra: FUTURE_TOKEN }),
  },
  {
    name: "transactions of many gets with an unknown token",
    bytesPerRequest: MEGABYTE / 2,
    connections: 1,
    needsAuth: true,
    begin: streams(txn.path, enveloped(txn.request.encode({ success: Array.from({ length: 30 }, () => EMPTY_GETS) })), {
      extra: FUTURE_TOKEN,
    }),
  },
  {
    name: "transactions of many gets without a window",
    bytesPerRequest: 40_000,
    connections: 1,
    begin: streams(txn.path, enveloped(txn.request.encode({ success: Array(128).fill({ requestRange: LARGE }) }))),
  },
  {
    name: "cancelled puts with an unknown token",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsAuth: true,
    needsOurWindows: true,
    begin: streams(put.path, putOf(MEGABYTE), { cancels: true, extra: FUTURE_TOKEN }),
  },
  {
    name: "cancelled logins with long passwords",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsAuth: true,
    needsOurWindows: true,
    begin: streams(authenticate.path, (id) => loginOf(id + LONG_TEXT), { cancels: true }),
  },
  {
    name: "cancelled additions of users",
    bytesPerRequest: MEGABYTE,
    connections: 1,
    needsAuth: true,
    needsOurWindows: true,
    begin: streams(
      AuthService.userAdd.path,
      enveloped(AuthService.userAdd.request.encode({ name: "u", password: "p", hashedPassword: LONG_TEXT })),
      { cancels: true },
    ),
  },
];
