/**
 * One HTTP/2 stream: its two flow-control windows and the bytes that wait to be sent. What the bytes mean is up to the
 * subclasses (gRPC call, plain HTTP exchange, client call).
 *
 * Life: open -> (`remoteEnded`, `localEnded` in any order) -> closed. `closed` also after RST_STREAM either way or the
 * end of the connection; from then on the connection does not know the stream and nothing is sent for it.
 */
import { FrameFlag, type Http2ErrorCode } from "../../../codec/http2/frame.ts";
import type { TransportLimits } from "../socket/limits.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { SocketOutput } from "../socket/socket-output.ts";

/** The connection that carries a stream. */
export interface StreamCarrier {
  readonly peer: { readonly initialWindowBytes: number };
  readonly limits: TransportLimits;
  readonly output: SocketOutput;
  /** Where queued bytes count; a client has none. */
  readonly account: MemoryAccount | undefined;
  /** What the peer lets all streams together send. */
  sendWindow: number;
  /** True when DATA of this many bytes may go out now. */
  canSend(stream: Http2Stream, bytes: number): boolean;
  /**
   * Writes the head of a DATA frame with so many messages in it; the payload is appended to `output`, the windows are
   * the caller's to count.
   */
  beginData(streamId: number, bytes: number, flags: number, messages?: number): void;
  /** What was written leaves at the end of this turn. */
  queueFlush(): void;
  writeWindowUpdate(streamId: number, bytes: number): void;
  /** The stream has something to send. */
  schedule(stream: Http2Stream): void;
  /** Resets the stream because of its peer; it hears of that. */
  resetStream(stream: Http2Stream, code: Http2ErrorCode): void;
  /** Resets the stream on behalf of its owner, who is not told. */
  abandonStream(stream: Http2Stream, code: Http2ErrorCode): void;
}

export abstract class Http2Stream {
  /** 0 until a client's stream is opened. */
  id: number;
  readonly http2: StreamCarrier;
  /** What the peer lets us send; may be negative after it lowered its initial window. */
  sendWindow: number;
  /** What the peer may still send. */
  receiveWindow: number;
  /** Received and taken in, but not yet given back as window. */
  uncreditedBytes: number;
  creditPaused: boolean;
  /** The peer sent END_STREAM. */
  remoteEnded: boolean;
  /** We sent END_STREAM. */
  localEnded: boolean;
  closed: boolean;
  /** Bytes in `queue`. */
  queuedBytes: number;
  /** In the connection's round of streams with something to send. */
  scheduled: boolean;
  #queue: Uint8Array[];
  #head: number;
  #headOffset: number;
  #endQueued: boolean;

  constructor(http2: StreamCarrier, id: number) {
    this.id = id;
    this.http2 = http2;
    this.sendWindow = http2.peer.initialWindowBytes;
    this.receiveWindow = http2.limits.streamWindowBytes;
    this.uncreditedBytes = 0;
    this.creditPaused = false;
    this.remoteEnded = false;
    this.localEnded = false;
    this.closed = false;
    this.queuedBytes = 0;
    this.scheduled = false;
    this.#queue = NO_QUEUE;
    this.#head = 0;
    this.#headOffset = 0;
    this.#endQueued = false;
  }

  /** Payload of a DATA frame without padding. `end` tells that END_STREAM came with it; `onRemoteEnd` follows then. */
  abstract onData(bytes: Uint8Array, start: number, end: number, last: boolean): void;
  /** The peer sent END_STREAM (after its DATA). */
  abstract onRemoteEnd(): void;
  /**
   * The stream ended early: reset by the peer or by us because of its misbehaviour, or the connection went away.
   * `closed` is set already.
   */
  abstract onAborted(errorCode: number): void;
  /**
   * Called when everything queued has left and `queueEnd` was called: send what ends the stream, unless `ended` says
   * that the last DATA did.
   */
  protected abstract writeEnd(ended?: boolean): void;
  /** Whether the last DATA may end the stream: not where trailers follow. */
  protected get endsWithData(): boolean {
    return false;
  }
  /** Some queued bytes have left. */
  protected abstract onQueueShrunk(): void;
  /** Once, however the stream has ended, and before `onAborted`. */
  protected onClosed(): void {}

  /** True when bytes or the end wait in the queue. */
  get hasQueue(): boolean {
    return this.queuedBytes > 0 || this.#endQueued;
  }

  /** In how many arrays `queuedBytes` are. */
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

  /** After the queued bytes, `writeEnd` is called. */
  queueEnd(): void {
    this.#endQueued = true;
  }

  /** For the connection, which forgets the stream. Drops what has not been sent. */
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
   * Writes at most one frame of at most `bytesMax` payload (within both windows), and the end when the queue is empty.
   * Returns the payload bytes.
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
   * Takes note that `bytes` of DATA have been dealt with, and gives them back as window once they are half of its
   * initial size.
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

  /** So many bytes were taken as they came. Returns by how much the receive window grows. */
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
