/**
 * The receiving half of an HTTP/2 connection (RFC 9113): frame dispatch, settings, flow control, and header blocks that
 * span several frames. Subclasses interpret header blocks. Sending is in http2-sender.ts, and the connection's
 * lifecycle in http2-connection.ts.
 */
import { IdTable } from "../../base/collections/id-table.ts";
import {
  FRAME_PAYLOAD_BYTES_MIN,
  FrameFlag,
  FrameType,
  Http2ErrorCode,
  readU32,
  WINDOW_BYTES_MAX,
} from "./format/frame.ts";
import { FrameReader, type FrameSink } from "./format/frame-reader.ts";
import { HpackDecoder } from "./format/hpack-decoder.ts";
import { applySettings, SETTINGS_ACK, smallestTableBytes } from "./format/settings.ts";
import { HeaderBlockBuffer } from "./header-block-buffer.ts";
import { HEADER_TABLE_BYTES, type Http2ConnectionOptions, Http2Sender } from "./http2-sender.ts";
import type { Http2Stream } from "./http2-stream.ts";
import { ResetStreams } from "./reset-streams.ts";
import type { UnfinishedState } from "./unfinished.ts";

/**
 * The flood-budget cost of a received PING or PING acknowledgement if we sent no HEADERS or DATA before it. The flood
 * budget is the connection's token bucket for control frames (flood-budget.ts).
 */
export const PING_TOKENS_MAX = 10;

export abstract class Http2Receiver extends Http2Sender implements FrameSink {
  readonly decoder: HpackDecoder = new HpackDecoder(HEADER_TABLE_BYTES);
  readonly streams: IdTable<Http2Stream>;
  receivedBytes = 0;
  /** True if bytes have arrived since the last keepalive check. */
  sawBytes = false;
  protected readonly resetStreams: ResetStreams = new ResetStreams();
  readonly #reader: FrameReader;
  /** The header block that is waiting for CONTINUATION frames, if any. */
  #block: HeaderBlockBuffer | undefined;
  #receiveWindow: number;
  #uncreditedBytes = 0;
  #sawSettings = false;

  constructor(options: Http2ConnectionOptions) {
    super(options);
    // The hash seed is never exposed and is not a cryptographic key, so the fast Math.random() is enough.
    this.streams = new IdTable((Math.random() * 2 ** 31) | 1);
    this.#reader = new FrameReader(this, FRAME_PAYLOAD_BYTES_MIN);
    this.#receiveWindow = options.limits.connectionWindowBytes;
  }

  /** Handles a complete header block. Returns false if the connection was closed. */
  protected abstract onHeaderBlock(
    streamId: number,
    endStream: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean;
  /** Handles a PING. The implementation must acknowledge it. */
  protected abstract onPing(opaque: Uint8Array): boolean;
  protected abstract onPingAck(opaque: Uint8Array): void;
  protected abstract onGoAway(lastStreamId: number, code: number, debug: Uint8Array): void;
  /** True if neither side has ever opened a stream with this ID. */
  protected abstract isIdle(streamId: number): boolean;
  /** Called when the peer resets an open stream. Returns false if the connection was closed. */
  protected abstract onPeerReset(stream: Http2Stream, code: number): boolean;
  protected abstract onStreamRemoved(): void;
  /** Sends GOAWAY with the error and closes. Always returns false, so that frame handlers can return it. */
  protected abstract connectionError(code: Http2ErrorCode, reason: string): false;
  /** Resets a stream because the peer violated the protocol, and notifies the stream through `onAborted`. */
  abstract resetStream(stream: Http2Stream, code: Http2ErrorCode): void;

  /** The progress of the peer's incomplete handshake, header block or frame, for the timeout checks. */
  protected get receiving(): UnfinishedState {
    return {
      sawSettings: this.#sawSettings,
      blockStreamId: this.#block?.streamId ?? this.#reader.partialHeadersStreamId,
      isWithinFrame: this.#reader.isWithinFrame,
      receivedBytes: this.receivedBytes,
      isPaused: this.readPaused,
    };
  }

  /** The buffered size of an incomplete header block. */
  protected get blockBytes(): number {
    return this.#block?.bytes ?? 0;
  }

  /**
   * Processes the first `length` bytes of `buffer`, read from the socket. Streams get views of the buffer, which are
   * valid only during their callbacks.
   */
  receive(buffer: Uint8Array, length: number): void {
    this.receivedBytes += length;
    this.sawBytes = true;
    if (this.ended) return;
    this.reading = true;
    this.#reader.push(buffer, length);
    this.reading = false;
    if (!this.output.empty || !this.round.empty) this.flush();
  }

  onFrame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    // The previous frame may have closed the connection by exceeding the rate limit on stream resets.
    if (this.ended) return false;
    if (this.#block !== undefined && (type !== FrameType.Continuation || streamId !== this.#block.streamId)) {
      return this.connectionError(Http2ErrorCode.ProtocolError, "header block interrupted");
    }
    if (!this.#sawSettings) {
      if (type !== FrameType.Settings || (flags & FrameFlag.Ack) !== 0) {
        return this.connectionError(Http2ErrorCode.ProtocolError, "first frame is not SETTINGS");
      }
      this.#sawSettings = true;
    }
    switch (type) {
      case FrameType.Data:
        return this.#onData(flags, streamId, bytes, start, end);
      case FrameType.Headers:
        return this.#onHeaders(flags, streamId, bytes, start, end);
      case FrameType.Priority:
        return this.#onPriority(streamId, bytes, start, end);
      case FrameType.RstStream:
        return this.#onRstStream(streamId, bytes, start, end);
      case FrameType.Settings:
        return this.#onSettings(flags, streamId, bytes, start, end);
      case FrameType.PushPromise:
        return this.connectionError(Http2ErrorCode.ProtocolError, "PUSH_PROMISE");
      case FrameType.Ping:
        return this.#onPing(flags, streamId, bytes, start, end);
      case FrameType.GoAway:
        if (streamId !== 0) return this.connectionError(Http2ErrorCode.ProtocolError, "GOAWAY on a stream");
        if (end - start < 8) return this.connectionError(Http2ErrorCode.FrameSizeError, "GOAWAY size");
        if (!this.spend(1)) return false;
        this.onGoAway(readU32(bytes, start) & 0x7fffffff, readU32(bytes, start + 4), bytes.subarray(start + 8, end));
        return !this.ended;
      case FrameType.WindowUpdate:
        return this.#onWindowUpdate(streamId, bytes, start, end);
      case FrameType.Continuation:
        return this.#onContinuation(flags, streamId, bytes, start, end);
      default:
        return this.spend(1); // Unknown frame types are ignored (RFC 9113 section 5.5).
    }
  }

  onOversizedFrame(): void {
    this.connectionError(Http2ErrorCode.FrameSizeError, "frame too large");
  }

  #onData(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    const frameBytes = end - start;
    if (streamId === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "DATA on stream 0");
    let from = start;
    let to = end;
    if ((flags & FrameFlag.Padded) !== 0) {
      const padding = frameBytes > 0 ? bytes[start]! : 256;
      from++;
      to -= padding;
      if (from > to) return this.connectionError(Http2ErrorCode.ProtocolError, "padding too long");
    }
    this.#receiveWindow -= frameBytes;
    if (this.#receiveWindow < 0) return this.connectionError(Http2ErrorCode.FlowControlError, "connection window");
    this.#uncreditedBytes += frameBytes;
    if (this.#uncreditedBytes * 4 >= this.limits.connectionWindowBytes) this.creditConnection();
    const last = (flags & FrameFlag.EndStream) !== 0;
    const stream = this.streams.get(streamId);
    if (stream === undefined || stream.remoteEnded) return this.#onDataWithoutStream(stream, streamId, frameBytes);
    stream.receiveWindow -= frameBytes;
    if (stream.receiveWindow < 0) {
      this.resetStream(stream, Http2ErrorCode.FlowControlError);
      return this.spend(1);
    }
    if (from === to && !last) {
      stream.credit(frameBytes);
      return this.spend(1);
    }
    this.budget.earn(2);
    if (to > from) stream.onData(bytes, from, to, last);
    if (frameBytes > to - from) stream.credit(frameBytes - (to - from));
    if (last) this.endRemote(stream);
    return !this.ended;
  }

  /** Sends a connection-level WINDOW_UPDATE for the DATA received since the last one, if any. */
  protected creditConnection(): void {
    if (this.#uncreditedBytes === 0) return;
    this.#receiveWindow += this.#uncreditedBytes;
    this.writeWindowUpdate(0, this.#uncreditedBytes);
    this.#uncreditedBytes = 0;
  }

  #onDataWithoutStream(stream: Http2Stream | undefined, streamId: number, frameBytes: number): boolean {
    if (this.isIdle(streamId)) return this.connectionError(Http2ErrorCode.ProtocolError, "DATA on idle stream");
    // Many small messages may have been in flight when we reset the stream. They are not charged to the flood budget,
    // because they cost less than messages on an open stream.
    if (frameBytes > 0 && this.wasReset(streamId)) return true;
    if (!this.spend(1)) return false;
    if (stream !== undefined) this.resetStream(stream, Http2ErrorCode.StreamClosed);
    else if (!this.wasReset(streamId)) this.writeRstStream(streamId, Http2ErrorCode.StreamClosed);
    return true;
  }

  /** True if we closed the stream recently, so that the peer may still have frames in flight for it. */
  protected wasReset(streamId: number): boolean {
    return this.resetStreams.has(streamId);
  }

  #onHeaders(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (streamId === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "HEADERS on stream 0");
    let from = start;
    let to = end;
    if ((flags & FrameFlag.Padded) !== 0) {
      const padding = end > start ? bytes[start]! : 256;
      from++;
      to -= padding;
    }
    let dependsOn = 0;
    if ((flags & FrameFlag.Priority) !== 0) {
      if (to - from < 5) return this.connectionError(Http2ErrorCode.FrameSizeError, "HEADERS size");
      dependsOn = readU32(bytes, from) & 0x7fffffff;
      from += 5;
    }
    if (from > to) return this.connectionError(Http2ErrorCode.ProtocolError, "padding too long");
    if (dependsOn === streamId) return this.connectionError(Http2ErrorCode.ProtocolError, "stream depends on itself");
    const endStream = (flags & FrameFlag.EndStream) !== 0;
    if ((flags & FrameFlag.EndHeaders) !== 0) return this.onHeaderBlock(streamId, endStream, bytes, from, to);
    this.#block = new HeaderBlockBuffer(streamId, endStream, this.limits.headerBlockBytesMax);
    return this.#block.add(bytes, from, to) || this.#refuseBlock();
  }

  #onContinuation(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    const gathered = this.#block;
    if (gathered === undefined) {
      return this.connectionError(Http2ErrorCode.ProtocolError, "CONTINUATION without HEADERS");
    }
    if (!gathered.add(bytes, start, end)) return this.#refuseBlock();
    if ((flags & FrameFlag.EndHeaders) === 0) return true;
    this.#block = undefined;
    const block = gathered.all();
    return this.onHeaderBlock(streamId, gathered.endStream, block, 0, block.length);
  }

  #refuseBlock(): boolean {
    return this.connectionError(Http2ErrorCode.EnhanceYourCalm, "header block too large");
  }

  #onPriority(streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (streamId === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "PRIORITY on stream 0");
    if (!this.spend(1)) return false;
    if (end - start !== 5) {
      if (this.isIdle(streamId)) return this.connectionError(Http2ErrorCode.FrameSizeError, "PRIORITY size");
      this.#resetById(streamId, Http2ErrorCode.FrameSizeError);
    } else if ((readU32(bytes, start) & 0x7fffffff) === streamId) {
      if (this.isIdle(streamId)) {
        return this.connectionError(Http2ErrorCode.ProtocolError, "stream depends on itself");
      }
      this.#resetById(streamId, Http2ErrorCode.ProtocolError);
    }
    return true;
  }

  #resetById(streamId: number, code: Http2ErrorCode): void {
    const stream = this.streams.get(streamId);
    if (stream !== undefined) this.resetStream(stream, code);
    else this.writeRstStream(streamId, code);
  }

  /** Called when the peer resets a stream that is already closed here. */
  protected onLateReset(_streamId: number): void {}

  #onRstStream(streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (streamId === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "RST_STREAM on stream 0");
    if (end - start !== 4) return this.connectionError(Http2ErrorCode.FrameSizeError, "RST_STREAM size");
    if (this.isIdle(streamId)) return this.connectionError(Http2ErrorCode.ProtocolError, "RST_STREAM on idle stream");
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      this.onLateReset(streamId);
      return this.spend(1);
    }
    const code = readU32(bytes, start);
    this.streams.delete(streamId);
    stream.close();
    const isOpen = this.onPeerReset(stream, code);
    stream.onAborted(code);
    this.onStreamRemoved();
    return isOpen && !this.ended;
  }

  #onSettings(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (streamId !== 0) return this.connectionError(Http2ErrorCode.ProtocolError, "SETTINGS on a stream");
    if ((flags & FrameFlag.Ack) !== 0) {
      if (end !== start) return this.connectionError(Http2ErrorCode.FrameSizeError, "SETTINGS acknowledgement size");
      return this.spend(1);
    }
    if ((end - start) % 6 !== 0) return this.connectionError(Http2ErrorCode.FrameSizeError, "SETTINGS size");
    if (!this.spend(10 + (end - start) / 6)) return false;
    const windowBefore = this.peer.initialWindowBytes;
    const code = applySettings(this.peer, bytes, start, end);
    if (code !== Http2ErrorCode.NoError) return this.connectionError(code, "bad setting");
    this.sendFrameBytes = Math.min(this.peer.maxFrameBytes, FRAME_PAYLOAD_BYTES_MIN);
    this.encoder.setPeerTableBytes(Math.min(smallestTableBytes(bytes, start, end), this.peer.headerTableBytes));
    this.encoder.setPeerTableBytes(this.peer.headerTableBytes);
    const delta = this.peer.initialWindowBytes - windowBefore;
    if (delta !== 0) {
      if (!this.spend(this.streams.size / 32)) return false;
      for (const stream of this.streams.all()) {
        stream.sendWindow += delta;
        if (stream.sendWindow > WINDOW_BYTES_MAX) {
          return this.connectionError(Http2ErrorCode.FlowControlError, "stream window");
        }
        if (stream.hasQueue) this.schedule(stream);
      }
    }
    this.writeFrame(SETTINGS_ACK);
    this.onPeerSettings();
    return true;
  }

  /** Called after the peer's settings were applied. */
  protected onPeerSettings(): void {}

  #onPing(flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (streamId !== 0) return this.connectionError(Http2ErrorCode.ProtocolError, "PING on a stream");
    if (end - start !== 8) return this.connectionError(Http2ErrorCode.FrameSizeError, "PING size");
    // A PING that follows our DATA costs few flood-budget tokens, because Go clients send a PING after every burst of
    // DATA to estimate the bandwidth.
    if (!this.spend(this.wroteFrames ? 1 : PING_TOKENS_MAX)) return false;
    const opaque = bytes.subarray(start, end);
    if ((flags & FrameFlag.Ack) !== 0) {
      this.onPingAck(opaque);
      return !this.ended;
    }
    return this.onPing(opaque);
  }

  #onWindowUpdate(streamId: number, bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start !== 4) return this.connectionError(Http2ErrorCode.FrameSizeError, "WINDOW_UPDATE size");
    if (!this.spend(1)) return false;
    const increment = readU32(bytes, start) & 0x7fffffff;
    if (streamId === 0) {
      if (increment === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "WINDOW_UPDATE of 0");
      this.sendWindow += increment;
      if (this.sendWindow > WINDOW_BYTES_MAX) {
        return this.connectionError(Http2ErrorCode.FlowControlError, "connection window");
      }
      return true;
    }
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      if (this.isIdle(streamId)) {
        return this.connectionError(Http2ErrorCode.ProtocolError, "WINDOW_UPDATE on idle stream");
      }
      return true;
    }
    if (increment === 0) {
      this.resetStream(stream, Http2ErrorCode.ProtocolError);
      return true;
    }
    stream.sendWindow += increment;
    if (stream.sendWindow > WINDOW_BYTES_MAX) this.resetStream(stream, Http2ErrorCode.FlowControlError);
    else if (stream.hasQueue) this.schedule(stream);
    return true;
  }

  /**
   * Charges the flood budget for a frame without payload. If the budget is exhausted, sends GOAWAY and returns false.
   */
  protected spend(tokens: number): boolean {
    if (this.budget.spend(tokens)) return true;
    return this.connectionError(Http2ErrorCode.EnhanceYourCalm, "flood");
  }

  /** Handles END_STREAM from the peer. */
  protected endRemote(stream: Http2Stream): void {
    if (stream.closed) return;
    stream.remoteEnded = true;
    stream.onRemoteEnd();
    this.removeIfDone(stream);
  }

  /** Removes a stream once both sides have sent END_STREAM. */
  protected removeIfDone(stream: Http2Stream): void {
    if (!stream.remoteEnded || !stream.localEnded || stream.closed) return;
    stream.close();
    this.streams.delete(stream.id);
    this.onStreamRemoved();
  }
}
