/**
 * The building blocks and the runner for the clients of `hoarders.ts`, which make a server hold memory. Such a client
 * sends a bounded number of requests to a local port.
 */
import { connect, type Socket } from "node:net";
import { utf8 } from "../../src/base/bytes.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "../../src/wire/grpc/format/envelope.ts";
import { CONNECTION_PREFACE, FrameFlag, FrameType, windowUpdateFrame } from "../../src/wire/http2/format/frame.ts";
import { HpackEncoder } from "../../src/wire/http2/format/hpack-encoder.ts";
import { SettingId, settingsFrame } from "../../src/wire/http2/format/settings.ts";
import { frame } from "./raw-http2.ts";

export const MEGABYTE = 1_000_000;
export const WIDE_WINDOW_BYTES: number = 2 ** 30;
const FRAME_BYTES = 16_384;
const CANCEL = Uint8Array.of(0, 0, 0, 8);
/** A server that accepts no data for this long has stopped reading. */
const STALL_MS = 1000;

export interface Hoarder {
  readonly name: string;
  /** The approximate memory that one request would hold in a server without limits. */
  readonly bytesPerRequest: number;
  /** Infinity: one for each request. */
  readonly connections: number;
  /** The client exceeds etcd's flow-control windows, so etcd disconnects it. */
  readonly needsOurWindows?: true;
  /** Only the process's memory limit bounds this client, not the memory budget for clients. */
  readonly needsContainer?: true;
  /** The client has no password, and the server requires one. */
  readonly needsAuth?: true;
  /** The client lists the keys under "small/". */
  readonly needsSmallKeys?: true;
  /** The client never reads from its socket. */
  readonly readsNothing?: true;
  /** For a new connection, returns the bytes to send first and a function that gives the bytes of each request. */
  begin(): { readonly first: Uint8Array; next(): Uint8Array };
}

export function enveloped(message: Uint8Array, isCompressed = false): Uint8Array {
  const bytes = new Uint8Array(ENVELOPE_BYTES + message.length);
  bytes.set(message, writeEnvelope(bytes, 0, message.length));
  bytes[0] = Number(isCompressed);
  return bytes;
}

export function frames(type: number, id: number, bytes: Uint8Array, lastFlags = 0): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / FRAME_BYTES) }, (_, i) => {
    const end = (i + 1) * FRAME_BYTES;
    return frame(type, end >= bytes.length ? lastFlags : 0, id, bytes.subarray(end - FRAME_BYTES, end));
  });
}

export const opening = (windowBytes: number): Uint8Array =>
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

/** Each request is a stream with this body, or with the body that is computed from its number. */
export function streams(
  path: string,
  body: Uint8Array | ((id: number) => Uint8Array),
  options: { ends?: boolean; cancels?: boolean; windowBytes?: number; extra?: readonly string[] } = {},
): Hoarder["begin"] {
  const { ends = true, cancels = false, windowBytes = 0, extra = [] } = options;
  return () => {
    const encoder = new HpackEncoder(4096);
    let id = -1;
    const next = (): Uint8Array => {
      id += 2;
      const head = frame(FrameType.Headers, FrameFlag.EndHeaders, id, headOf(encoder, path, extra));
      const bytes = typeof body === "function" ? body(id) : body;
      const data = frames(FrameType.Data, id, bytes, ends ? FrameFlag.EndStream : 0);
      return Buffer.concat([head, ...data, ...(cancels ? [frame(FrameType.RstStream, 0, id, CANCEL)] : [])]);
    };
    return { first: opening(windowBytes), next };
  };
}

/** Each request is a connection with these bytes. */
export function connectionsWith(...parts: (string | Uint8Array)[]): Hoarder["begin"] {
  const bytes = Buffer.concat(parts.map((part) => (typeof part === "string" ? utf8(part) : part)));
  return () => ({ first: new Uint8Array(0), next: () => bytes });
}

/**
 * Sends requests that would hold `bytes` of memory, or as many as the server accepts. Resolves to the open sockets,
 * which the caller destroys. `isOver` stops it early.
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
    for (let left = Math.ceil(requests / connections); left > 0 && !socket.destroyed && !isOver();) {
      const batch = Array.from({ length: Math.min(left, Math.ceil(MEGABYTE / hoarder.bytesPerRequest)) }, sender.next);
      left -= batch.length;
      if (!(await written(socket, Buffer.concat(batch)))) break;
    }
  }
  return sockets;
}

/** Resolves to false if the server has stopped reading. */
function written(socket: Socket, bytes: Uint8Array): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, STALL_MS, false);
    socket.write(bytes, (error) => {
      clearTimeout(timer);
      setImmediate(resolve, !error);
    });
  });
}
