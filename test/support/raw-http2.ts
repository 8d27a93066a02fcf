/** A client that sends arbitrary HTTP/2 frames, valid or not, and exposes the frames that it receives. */
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import {
  CONNECTION_PREFACE,
  FRAME_HEADER_BYTES,
  FrameFlag,
  FrameType,
  type Http2ErrorCode,
  pingFrame,
  readU32,
  windowUpdateFrame,
  writeFrameHeader,
  writeU32,
} from "../../src/wire/http2/format/frame.ts";
import { FrameReader, type FrameSink } from "../../src/wire/http2/format/frame-reader.ts";
import { HpackDecoder } from "../../src/wire/http2/format/hpack-decoder.ts";
import { HpackEncoder } from "../../src/wire/http2/format/hpack-encoder.ts";
import { SETTINGS_ACK, settingsFrame } from "../../src/wire/http2/format/settings.ts";
import { closedSocket } from "./closed-socket.ts";

/** Builds a RST_STREAM frame (section 6.4). */
export function rstStreamFrame(streamId: number, code: Http2ErrorCode): Uint8Array {
  const out = new Uint8Array(FRAME_HEADER_BYTES + 4);
  writeU32(out, writeFrameHeader(out, 0, 4, FrameType.RstStream, 0, streamId), code);
  return out;
}

export interface RawFrame {
  readonly type: number;
  readonly flags: number;
  readonly streamId: number;
  readonly payload: Buffer;
}

export function frame(type: number, flags: number, streamId: number, payload: Uint8Array): Uint8Array {
  const out = new Uint8Array(FRAME_HEADER_BYTES + payload.length);
  out.set(payload, writeFrameHeader(out, 0, payload.length, type, flags, streamId));
  return out;
}

export class RawHttp2 implements FrameSink {
  readonly socket: Socket;
  readonly frames: RawFrame[] = [];
  readonly encoder: HpackEncoder = new HpackEncoder(4096);
  readonly #decoder: HpackDecoder = new HpackDecoder(4096);
  readonly #reader: FrameReader;
  closed: Promise<unknown>;
  isClosed = false;
  /** Whether to acknowledge the server's PINGs. */
  acknowledges = true;

  private constructor(target: number | string) {
    this.socket = typeof target === "string" ? connect(target) : connect(target, "127.0.0.1");
    this.#reader = new FrameReader(this, 1 << 24);
    this.socket.on("data", (chunk: Buffer) => this.#reader.push(chunk));
    this.closed = closedSocket(this.socket).then(() => {
      this.isClosed = true;
    });
  }

  /** Connects to a port or the path of a Unix socket, and exchanges settings. */
  static async connect(
    target: number | string,
    settings: readonly (readonly [number, number])[] = [],
  ): Promise<RawHttp2> {
    const raw = new RawHttp2(target);
    raw.send(CONNECTION_PREFACE, settingsFrame(settings));
    await raw.next((f) => f.type === FrameType.Settings && (f.flags & FrameFlag.Ack) === 0);
    raw.send(SETTINGS_ACK);
    await raw.next((f) => f.type === FrameType.Settings && (f.flags & FrameFlag.Ack) !== 0);
    return raw;
  }

  onFrame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    const payload = Buffer.from(bytes.subarray(start, end));
    this.frames.push({ type, flags, streamId, payload });
    if (this.acknowledges && type === FrameType.Ping && flags === 0) this.send(pingFrame(payload, true));
    return true;
  }

  onOversizedFrame(): void {
    throw new Error("the server sent an oversized frame");
  }

  send(...frames: Uint8Array[]): void {
    if (!this.socket.destroyed) this.socket.write(Buffer.concat(frames));
  }

  /** HEADERS of a gRPC call. */
  callHeaders(
    streamId: number,
    path: string,
    extra: readonly string[] = [],
    flags: number = FrameFlag.EndHeaders,
  ): Uint8Array {
    const fields = [":method", "POST", ":scheme", "http", ":path", path, ":authority", "test"];
    const block = this.encoder.encode([...fields, "content-type", "application/grpc", "te", "trailers", ...extra]);
    return frame(FrameType.Headers, flags, streamId, block);
  }

  /** DATA with one message. */
  message(streamId: number, bytes: Uint8Array, last = true): Uint8Array {
    const payload = Buffer.alloc(5 + bytes.length);
    payload.writeUInt32BE(bytes.length, 1);
    payload.set(bytes, 5);
    return frame(FrameType.Data, last ? FrameFlag.EndStream : 0, streamId, payload);
  }

  fields(of: RawFrame): string[] {
    const fields: string[] = [];
    this.#decoder.decode(of.payload, 0, of.payload.length, 1 << 20, fields);
    return fields;
  }

  /** Resolves to the first matching frame, already received or still to come. */
  async next(fits: (frame: RawFrame) => boolean): Promise<RawFrame> {
    for (;;) {
      const found = this.frames.find(fits);
      if (found !== undefined) return found;
      if (this.isClosed) throw new Error("the server closed the connection");
      await Promise.race([once(this.socket, "data").catch(() => this.closed), this.closed]);
    }
  }

  /** Waits until the server has handled everything sent so far. */
  async settle(): Promise<void> {
    const opaque = Buffer.alloc(8);
    opaque.writeDoubleBE(Math.random());
    this.send(pingFrame(opaque, false));
    await this.next((f) => f.type === FrameType.Ping && f.flags === FrameFlag.Ack && f.payload.equals(opaque));
  }

  /** The error code of the GOAWAY with which the server ends the connection. */
  async goAwayCode(): Promise<number> {
    const goAway = await this.next((f) => f.type === FrameType.GoAway);
    await this.closed;
    return readU32(goAway.payload, 4);
  }

  /** The error code with which the server resets a stream. */
  async resetCode(streamId: number): Promise<number> {
    const reset = await this.next((f) => f.type === FrameType.RstStream && f.streamId === streamId);
    return readU32(reset.payload, 0);
  }

  openWindow(streamId: number, bytes: number): void {
    this.send(windowUpdateFrame(streamId, bytes));
  }

  destroy(): void {
    this.socket.destroy();
  }
}
