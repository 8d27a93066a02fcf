/**
 * The building blocks and the runner for the clients of `hoarders.ts`, which make a server hold memory. Such a client
 * sends a bounded number of requests to a local port.
 */
import { connect, type Socket } from "node:net";
import { utf8 } from "../../src/base/bytes.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "../../src/codec/grpc/envelope.ts";
import { CONNECTION_PREFACE, FrameFlag, FrameType, windowUpdateFrame } from "../../src/codec/http2/frame.ts";
import { HpackEncoder } from "../../src/codec/http2/hpack-encoder.ts";
import { SettingId, settingsFrame } from "../../src/codec/http2/settings.ts";
import { frame } from "./raw-http2.ts";

export const MEGABYTE = 1_000_000;
export const WIDE_WINDOW_BYTES: number = 2 ** 30;
const FRAME_BYTES = 16_384;
const CANCEL = Uint8Array.of(0, 0, 0, 8);
/** A server that takes nothing for so long has stopped reading. */
const STALL_MS = 1000;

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
  /** It has no password, and the server asks for one. */
  readonly needsAuth?: true;
  /** It leaves what arrives in its socket. */
  readonly readsNothing?: true;
  /** For a new connection: what is sent first, and what for each request. */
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

/** Each request is a stream with this body, or that for its number. */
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
 * Sends requests worth `bytes`, or as many as the server takes. Resolves to the sockets, which stay as they are; the
 * caller destroys them. `isOver` ends it early.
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
