/**
 * One HTTP/2 stream: its two flow-control windows and its send queue. The subclasses (server call, plain HTTP exchange,
 * client call) interpret the bytes.
 *
 * Lifecycle: open -> (`remoteEnded`, `localEnded` in any order) -> closed. RST_STREAM in either direction, or the loss
 * of the connection, also sets `closed`. The connection then forgets the stream and sends nothing more for it.
 */

import type { TransportLimits } from "../socket/limits.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { SocketOutput } from "../socket/socket-output.ts";
import { FrameFlag, type Http2ErrorCode } from "./format/frame.ts";
import type { HpackEncoder } from "./format/hpack-encoder.ts";

/** The connection that carries a stream. */
export interface StreamCarrier {
  readonly peer: { readonly initialWindowBytes: number };
  readonly limits: TransportLimits;
  readonly output: SocketOutput;
  readonly encoder: HpackEncoder;
  /**
   * The connection's memory account (memory-account.ts), in which queued bytes are counted. Undefined on the client
   * side.
   */
  readonly account: MemoryAccount | undefined;
  /** The connection-level send window. */
  sendWindow: number;
  /** True if a DATA frame of this size can be written immediately. */
  canSend(stream: Http2Stream, bytes: number): boolean;
  /**
   * Writes the header of a DATA frame that carries `messages` messages. The caller appends the payload to `output` and
   * deducts it from the flow-control windows.
   */
  beginData(streamId: number, bytes: number, flags: number, messages?: number): void;
  /** Schedules a flush of the buffered output for the end of the current event-loop callback. */
  queueFlush(): void;
  writeWindowUpdate(streamId: number, bytes: number): void;
  writeHeaderBlock(streamId: number, block: Uint8Array, endStream: boolean): void;
  /** Writes an empty DATA frame with END_STREAM. */
  writeDataEnd(streamId: number): void;
  /** Records that END_STREAM was sent. */
  streamLocallyEnded(stream: Http2Stream): void;
  /** Schedules the sending of the stream's queued data. */
  schedule(stream: Http2Stream): void;
  /** Resets the stream because the peer violated the protocol, and notifies the stream through `onAborted`. */
  resetStream(stream: Http2Stream, code: Http2ErrorCode): void;
  /** Resets the stream at its own request, without calling `onAborted`. */
  abandonStream(stream: Http2Stream, code: Http2ErrorCode): void;
}

export abstract class Http2Stream {
  /** The stream ID. On the client side it is 0 until the stream is opened. */
  id: number;
  readonly http2: StreamCarrier;
  /** The bytes that we may still send. It can be negative after the peer has lowered its initial window size. */
  sendWindow: number;
  /** The bytes that the peer may still send. */
  receiveWindow: number;
  /** Bytes that were consumed but not yet returned to the peer in a WINDOW_UPDATE. */
  uncreditedBytes = 0;
  creditPaused = false;
  /** True once the peer has sent END_STREAM. */
  remoteEnded = false;
  /** True once we have sent END_STREAM. */
  localEnded = false;
  closed = false;
  /** The bytes in the send queue. */
  queuedBytes = 0;
  /** True while the stream is in the connection's round-robin send queue. */
  scheduled = false;
  #queue: Uint8Array[] = NO_QUEUE;
  #head = 0;
  #headOffset = 0;
  #endQueued = false;

  constructor(http2: StreamCarrier, id: number) {
    this.id = id;
    this.http2 = http2;
    this.sendWindow = http2.peer.initialWindowBytes;
    this.receiveWindow = http2.limits.streamWindowBytes;
  }

  /**
   * Receives the payload of a DATA frame, without padding. `last` is true if the frame has END_STREAM, in which case
   * `onRemoteEnd` follows.
   */
  abstract onData(bytes: Uint8Array, start: number, end: number, last: boolean): void;
  /** Called when the peer has sent END_STREAM, after its last DATA was delivered. */
  abstract onRemoteEnd(): void;
  /**
   * Called when the stream is aborted: the peer reset it, we reset it for a protocol violation, or the connection was
   * lost. `closed` is already set.
   */
  abstract onAborted(errorCode: number): void;
  /**
   * Called after `queueEnd`, once the queue is empty. Must send END_STREAM, unless `ended` says that the last DATA
   * frame carried it.
   */
  protected abstract writeEnd(ended?: boolean): void;
  /** Whether the last DATA frame may carry END_STREAM. False if trailers follow. */
  protected get endsWithData(): boolean {
    return false;
  }
  /** Called after some queued bytes were sent. */
  protected abstract onQueueShrunk(): void;
  /** Called once when the stream closes for any reason, before `onAborted`. */
  protected onClosed(): void {}

  /** True if data or the end of the stream is waiting to be sent. */
  get hasQueue(): boolean {
    return this.queuedBytes > 0 || this.#endQueued;
  }

  /** The number of buffers in the send queue. */
  get queuedParts(): number {
    return this.#queue.length - this.#head;
  }

  /** Appends bytes for DATA frames. They must not change until sent. */
  enqueue(bytes: Uint8Array): void {
    if (bytes.length === 0 || this.closed) return;
    if (this.#queue === NO_QUEUE) this.#queue = [];
    this.#queue.push(bytes);
    this.queuedBytes += bytes.length;
    this.http2.account?.retain(bytes, this.queuedBytes);
  }

  /** Arranges for `writeEnd` to be called after the queued bytes were sent. */
  queueEnd(): void {
    this.#endQueued = true;
  }

  /** Called by the connection when it removes the stream. Drops unsent data. */
  close(): void {
    this.closed = true;
    if (this.hasQueue) this.#dropQueue();
    this.onClosed();
  }

  #dropQueue(): void {
    for (let i = this.#head; i < this.#queue.length; i++) this.http2.account?.release(this.#queue[i]!);
    this.#queue = NO_QUEUE;
    this.#head = 0;
    this.#headOffset = 0;
    this.queuedBytes = 0;
    this.#endQueued = false;
  }

  /**
   * Writes at most one DATA frame of up to `bytesMax` bytes, which must fit both flow-control windows. Also writes a
   * queued end of stream if the queue is then empty. Returns the payload bytes written.
   */
  pump(bytesMax: number): number {
    const bytes = Math.min(bytesMax, this.queuedBytes);
    const ended = bytes > 0 && bytes === this.queuedBytes && this.#endQueued && this.endsWithData;
    if (bytes > 0) {
      this.http2.beginData(this.id, bytes, ended ? FrameFlag.EndStream : 0);
      this.#appendTo(bytes);
      this.sendWindow -= bytes;
      this.queuedBytes -= bytes;
    }
    if (this.queuedBytes === 0) {
      this.#queue = NO_QUEUE;
      this.#head = 0;
      if (this.#endQueued) {
        this.#endQueued = false;
        this.writeEnd(ended);
        return bytes;
      }
    }
    if (bytes > 0) this.onQueueShrunk();
    return bytes;
  }

  #appendTo(bytes: number): void {
    const output = this.http2.output;
    let left = bytes;
    while (left > 0) {
      const part = this.#queue[this.#head]!;
      const take = Math.min(left, part.length - this.#headOffset);
      if (take === part.length) output.append(part);
      else output.append(part.subarray(this.#headOffset, this.#headOffset + take));
      left -= take;
      this.#headOffset += take;
      if (this.#headOffset === part.length) {
        this.http2.account?.release(part);
        this.#queue[this.#head] = NO_BYTES;
        this.#head++;
        this.#headOffset = 0;
      }
    }
    if (this.#head > 256 && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }

  /**
   * Records that `bytes` of DATA were consumed. Sends a WINDOW_UPDATE once the total reaches half of the initial
   * window.
   */
  credit(bytes: number): void {
    this.uncreditedBytes += bytes;
    if (this.creditPaused || this.remoteEnded || this.closed) return;
    if (this.uncreditedBytes * 2 < this.http2.limits.streamWindowBytes) return;
    const increment = this.uncreditedBytes + (bytes > 0 ? this.growWindow(this.uncreditedBytes) : 0);
    this.receiveWindow += increment;
    this.http2.writeWindowUpdate(this.id, increment);
    this.uncreditedBytes = 0;
  }

  /**
   * Called before a WINDOW_UPDATE for bytes that were consumed without back-pressure. Returns the amount by which to
   * grow the receive window.
   */
  protected growWindow(_takenBytes: number): number {
    return 0;
  }

  pauseCredit(): void {
    this.creditPaused = true;
  }

  resumeCredit(): void {
    this.creditPaused = false;
    this.credit(0);
  }
}

const NO_QUEUE: Uint8Array[] = [];
const NO_BYTES: Uint8Array = new Uint8Array(0);
