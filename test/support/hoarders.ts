/**
 * Clients that make a server hold memory for them: they ask and do not read, or begin and do not finish. Each sends a bounded number of requests to a port of
 * this machine. The server must have {@link fillForHoarders}' keys.
 */
import { connect, type Socket } from "node:net";
import { gzipSync } from "node:zlib";
import { utf8 } from "../../src/base/bytes.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "../../src/codec/grpc/envelope.ts";
import { CONNECTION_PREFACE, FrameFlag, FrameType, windowUpdateFrame } from "../../src/codec/http2/frame.ts";
import { HpackEncoder } from "../../src/codec/http2/hpack-encoder.ts";
import { SettingId, settingsFrame } from "../../src/codec/http2/settings.ts";
import type { GrpcChannel } from "../../src/net/transport/client/grpc-channel.ts";
import { KVService, WatchService } from "../../src/proto/generated/rpc.ts";
import { frame } from "./raw-http2.ts";

const MEGABYTE = 1_000_000;
const FRAME_BYTES = 16_384;
const WIDE_WINDOW_BYTES = 2 ** 30;
const SMALL_KEYS = 50_000;
/** A server that takes nothing for so long has stopped reading. */
const STALL_MS = 1000;
const { range, rangeStream, txn, put } = KVService;

export interface Hoarder {
  readonly name: string;
  /** What one request would make a server hold that has no bound, about. */
  readonly bytesPerRequest: number;
  /** Infinity: one for each request. */
  readonly connections: number;
  /** It sends more than etcd's windows allow, so etcd ends it for that. */
  readonly needsOurWindows?: true;
  /** What bounds it is the memory of the process, not the budget for clients. */
  readonly needsContainer?: true;
  /** It leaves what arrives in its socket. */
  readonly readsNothing?: true;
  /** For a new connection: what is sent first, and what for each request. */
  begin(): { readonly first: Uint8Array; next(): Uint8Array };
}

/** The key "large" has a megabyte, and there are many keys below "small/". */
export async function fillForHoarders(channel: GrpcChannel): Promise<void> {
  await channel.unary(put.path, put.request.encode({ key: utf8("large"), value: new Uint8Array(MEGABYTE) }));
  for (let first = 0; first < SMALL_KEYS; first += 125) {
    const success = Array.from({ length: 125 }, (_, i) => ({
      requestPut: { key: utf8(`small/${first + i}`), value: new Uint8Array(30) },
    }));
    await channel.unary(txn.path, txn.request.encode({ success }));
  }
}

function enveloped(message: Uint8Array, isCompressed = false): Uint8Array {
  const bytes = new Uint8Array(ENVELOPE_BYTES + message.length);
  bytes.set(message, writeEnvelope(bytes, 0, message.length));
  bytes[0] = Number(isCompressed);
  return bytes;
}

function frames(type: number, id: number, bytes: Uint8Array, lastFlags = 0): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / FRAME_BYTES) }, (_, i) => {
    const end = (i + 1) * FRAME_BYTES;
    return frame(type, end >= bytes.length ? lastFlags : 0, id, bytes.subarray(end - FRAME_BYTES, end));
  });
}

const opening = (windowBytes: number): Uint8Array =>
  Buffer.concat([
    CONNECTION_PREFACE,
    settingsFrame([[SettingId.InitialWindowSize, windowBytes]]),
    windowUpdateFrame(0, WIDE_WINDOW_BYTES),
  ]);

function headOf(encoder: HpackEncoder, path: string, extra: readonly string[] = []): Uint8Array {
  const type = path.startsWith("/v3/") ? "application/json" : "application/grpc";
  const fields = [":method", "POST", ":scheme", "http", ":path", path, ":authority", "test", "content-type", type];
  return encoder.encode([...fields, ...extra]);
}

/** Each request is a stream with this body, or that for its number. */
function streams(
  path: string,
  body: Uint8Array | ((id: number) => Uint8Array),
  { ends = true, windowBytes = 0, extra = [] as readonly string[] } = {},
): Hoarder["begin"] {
  return () => {
    const encoder = new HpackEncoder(4096);
    let id = -1;
    const next = (): Uint8Array => {
      id += 2;
      const head = frame(FrameType.Headers, FrameFlag.EndHeaders, id, headOf(encoder, path, extra));
      const bytes = typeof body === "function" ? body(id) : body;
      return Buffer.concat([head, ...frames(FrameType.Data, id, bytes, ends ? FrameFlag.EndStream : 0)]);
    };
    return { first: opening(windowBytes), next };
  };
}

/** Each request is a stream with so many watches, each of a key of its own. Its replies are read. */
function watches(count: number, keyBytes: number): Hoarder["begin"] {
  const request = (name: string): Uint8Array =>
    enveloped(WatchService.watch.request.encode({ createRequest: { key: utf8(name.padEnd(keyBytes)) } }));
  const body = (id: number): Uint8Array =>
    Buffer.concat(Array.from({ length: count }, (_, i) => request(`${id}/${i}`)));
  return streams(WatchService.watch.path, body, { windowBytes: WIDE_WINDOW_BYTES });
}

/** Each request is a connection with these bytes. */
function connectionsWith(...parts: (string | Uint8Array)[]): Hoarder["begin"] {
  const bytes = Buffer.concat(parts.map((part) => (typeof part === "string" ? utf8(part) : part)));
  return () => ({ first: new Uint8Array(0), next: () => bytes });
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
const EACH = Number.POSITIVE_INFINITY;
const WEBSOCKET =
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
    begin: streams(range.path, enveloped(range.request.encode(SMALL))),
  },
  {
    name: "lists by value without a window",
    bytesPerRequest: 10 * MEGABYTE,
    connections: 1,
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
];

/**
 * Sends requests worth `bytes`, or as many as the server takes. Resolves to the sockets, which stay as they are; the caller destroys them.
 * `isOver` ends it early.
 */
export async function hoard(
  hoarder: Hoarder,
  port: number,
  bytes: number,
  isOver: () => boolean = () => false,
): Promise<Socket[]> {
  const requests = Math.ceil(bytes / hoarder.bytesPerRequest);
  const connections = Math.min(hoarder.connections, requests);
  const sockets: Socket[] = [];
  while (sockets.length < connections && !isOver()) {
    const socket = connect(port, "127.0.0.1");
    sockets.push(socket);
    socket.on("error", () => undefined);
    if (!hoarder.readsNothing) socket.resume();
    const sender = hoarder.begin();
    socket.write(sender.first);
    for (let left = Math.ceil(requests / connections); left > 0 && !socket.destroyed && !isOver(); ) {
      const batch = Array.from({ length: Math.min(left, Math.ceil(MEGABYTE / hoarder.bytesPerRequest)) }, sender.next);
      left -= batch.length;
      if (!(await written(socket, Buffer.concat(batch)))) break;
    }
  }
  return sockets;
}

/** False when the server takes no more. */
function written(socket: Socket, bytes: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, STALL_MS, false);
    socket.write(bytes, (error) => {
      clearTimeout(timer);
      setImmediate(resolve, !error);
    });
  });
}
