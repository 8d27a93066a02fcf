/**
 * The lifecycle of an HTTP/2 connection, shared by client and server: socket events, stream resets, closing, and
 * detection of stalled peers. Frames are handled in http2-receiver.ts and http2-sender.ts.
 */
import { utf8 } from "../../base/bytes.ts";
import { Fifo } from "../../base/collections/fifo.ts";
import type { Timer } from "../../base/io/clock.ts";
import type { TurnBudget } from "../../base/io/turn-budget.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { InputBuffer } from "../socket/socket-input.ts";
import { goAwayFrame, Http2ErrorCode } from "./format/frame.ts";
import { Http2Receiver } from "./http2-receiver.ts";
import type { Http2ConnectionOptions } from "./http2-sender.ts";
import type { Http2Stream, StreamCarrier } from "./http2-stream.ts";
import { UnfinishedWatch } from "./unfinished.ts";

/** How long the peer has to close the connection after we have ended our side. Then the socket is destroyed. */
const CLOSE_GRACE_MS = 1000;
const LONG_READ_MS = 2;
/**
 * A read of this size counts as full: it is the most that TLS delivers at once, and less than a plain socket's buffer.
 * After a smaller read, the socket usually has no more data.
 */
const FULL_READ_BYTES = 16384;
/**
 * A socket read that is expensive to process is split into chunks of this size, so that other connections can run in
 * between.
 */
const CHUNK_BYTES = 4096;
/**
 * The time slice in which one connection processes its chunks. It suffices for a whole read that is part of one large
 * value.
 */
const SHARE_MS = 0.25;

export abstract class Http2Connection extends Http2Receiver implements StreamCarrier {
  abstract readonly account: MemoryAccount | undefined;
  #closeTimer: Timer | undefined;
  readonly #socketStall = new SocketStall();
  readonly #unfinishedWatch: UnfinishedWatch;
  readonly #reads: TurnBudget;
  /** True if processing the last full read took at least `LONG_READ_MS`. */
  #isReadExpensive = false;
  /** Received chunks that wait for a time slice. Later bytes must not overtake them. */
  #unread: Fifo<Uint8Array> | undefined;
  /** The totals of received and sent bytes at the last periodic check (`sweep`). */
  #sweptReceivedBytes = 0;
  #sweptSentBytes = 0;

  constructor(options: Http2ConnectionOptions) {
    super(options);
    this.#unfinishedWatch = new UnfinishedWatch(options.limits);
    this.#reads = options.reads;
  }

  /** Called when the socket has closed, before the streams are notified. */
  protected onLost(_error: Error | undefined): void {}
  /** True if received bytes must not wait for a time slice. */
  protected get isHurried(): boolean {
    return false;
  }
  /** Called when the socket has flushed its write buffer. */
  protected onDrained(): void {}
  /** Called once, after the socket has closed and all streams were notified. */
  protected abstract onClosed(): void;
  /** ID of the last stream that the peer opened and we accepted, for GOAWAY. */
  protected abstract get lastPeerStreamId(): number;

  /** Subscribes to the socket's events. A socket error is passed to `onLost`. */
  protected attach(input: InputBuffer): void {
    let failure: Error | undefined;
    const socket = this.socket;
    input.lend(socket, (length, buffer) => this.#receiveInTurn(buffer, length));
    socket.on("drain", () => {
      this.output.unblock();
      if (this.readPaused) {
        this.readPaused = false;
        socket.resume();
      }
      this.onDrained();
      this.flush();
    });
    socket.on("error", (error: Error) => {
      failure = error;
    });
    socket.on("end", () => {
      // The peer has closed its sending side, so no call in flight can be completed.
      if (!socket.destroyed) socket.destroy();
    });
    socket.on("close", () => {
      this.ended = true;
      this.#closeTimer?.cancel();
      this.output.discard();
      this.round.clear();
      this.onLost(failure);
      this.#abortAll(Http2ErrorCode.Cancel);
      this.onClosed();
    });
  }

  /**
   * Processes a read without starving other sockets. Node reads a busy socket up to 32 times before it polls the
   * others, so after an expensive read this socket pauses for one turn. Small reads, such as a single call, are not
   * timed, because the clock costs 0.3 us.
   *
   * A larger read is deferred if all sockets together have used up this turn's time budget, or if this socket's last
   * full read was expensive: 64 KiB of requests may create two thousand watches.
   */
  #receiveInTurn(buffer: Uint8Array, length: number): void {
    if (
      this.#unread !== undefined ||
      (length > CHUNK_BYTES && this.#reads.isSpent && !this.isHurried) ||
      (length >= FULL_READ_BYTES && this.#isReadExpensive)
    ) {
      this.#receiveLater(buffer.slice(0, length));
      return;
    }
    const startMs = length < FULL_READ_BYTES ? undefined : this.clock.now();
    this.receive(buffer, length);
    if (startMs === undefined) return;
    const tookMs = this.clock.now() - startMs;
    this.#reads.spend(tookMs);
    this.#isReadExpensive = tookMs >= LONG_READ_MS;
    if (!this.#isReadExpensive || this.readPaused) return;
    this.socket.pause();
    this.clock.nextTurn(() => {
      if (!this.readPaused) this.socket.resume();
    });
  }

  /** Queues received bytes in chunks for later turns. The socket is paused until all are processed. */
  #receiveLater(chunk: Uint8Array): void {
    this.socket.pause();
    if (this.#unread === undefined) {
      this.#unread = new Fifo();
      this.#queueForShare(this.#unread, 0);
    }
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES) this.#unread.push(chunk.subarray(at, at + CHUNK_BYTES));
  }

  /**
   * Waits for a time slice; connections get equal slices, round-robin. `earlierMs` is the time spent on the earlier
   * chunks.
   */
  #queueForShare(unread: Fifo<Uint8Array>, earlierMs: number): void {
    this.#reads.wait(() => {
      if (this.socket.destroyed) return;
      const startMs = this.clock.now();
      let tookMs = 0;
      while (unread.length > 0 && (tookMs < SHARE_MS || this.isHurried) && !this.socket.destroyed) {
        const part = unread.shift()!;
        this.receive(part, part.length);
        tookMs = this.clock.now() - startMs;
      }
      this.#reads.spend(tookMs);
      if (unread.length > 0) {
        this.#queueForShare(unread, earlierMs + tookMs);
        return;
      }
      this.#unread = undefined;
      this.#isReadExpensive = earlierMs + tookMs >= LONG_READ_MS;
      if (!this.readPaused) this.socket.resume();
    });
  }

  #abortAll(code: number): void {
    if (this.streams.size === 0) return;
    const streams = this.streams.all();
    this.streams.clear();
    for (const stream of streams) {
      if (stream.closed) continue;
      stream.close();
      stream.onAborted(code);
    }
  }

  /** Resets a stream because the peer violated the protocol, and notifies the stream through `onAborted`. */
  resetStream(stream: Http2Stream, code: Http2ErrorCode): void {
    if (stream.closed) return;
    this.abandonStream(stream, code);
    stream.onAborted(code);
  }

  /** Resets a stream at the stream's own request, without calling `onAborted`. */
  abandonStream(stream: Http2Stream, code: Http2ErrorCode): void {
    if (stream.closed) return;
    stream.close();
    this.writeRstStream(stream.id, code);
    this.streams.delete(stream.id);
    this.resetStreams.add(stream.id);
    this.onStreamRemoved();
  }

  /** Records that END_STREAM was sent. The stream is removed once the peer has sent END_STREAM too. */
  streamLocallyEnded(stream: Http2Stream): void {
    stream.localEnded = true;
    this.removeIfDone(stream);
  }

  /** Sends GOAWAY with the error and closes. Always returns false, so that frame handlers can return it. */
  connectionError(code: Http2ErrorCode, reason: string): false {
    if (this.ended) return false;
    this.ended = true;
    this.output.append(goAwayFrame(this.lastPeerStreamId, code, utf8(reason)));
    this.onConnectionError(code, reason);
    this.round.clear();
    this.#abortAll(code);
    this.#finish(false);
    return false;
  }

  protected abstract onConnectionError(code: Http2ErrorCode, reason: string): void;

  /**
   * Flushes buffered output and closes the connection, after a short grace period for the peer to read it. With
   * `waitsForUnsent`, waits until the peer has read everything, however slowly. `sweep` detects a peer that reads
   * nothing.
   */
  end(waitsForUnsent = false): void {
    if (this.ended) return;
    this.ended = true;
    this.round.clear();
    this.#abortAll(Http2ErrorCode.Cancel);
    this.#finish(waitsForUnsent);
  }

  #finish(waitsForUnsent: boolean): void {
    this.output.flush();
    this.socket.end();
    if (this.readPaused) this.socket.resume();
    this.#closeLater(waitsForUnsent);
  }

  #closeLater(waitsForUnsent: boolean): void {
    this.#closeTimer = this.clock.setTimer(CLOSE_GRACE_MS, () => {
      if (waitsForUnsent && this.output.unsentBytes > 0) this.#closeLater(waitsForUnsent);
      else this.socket.destroy();
    });
  }

  destroy(error?: Error): void {
    this.socket.destroy(error);
  }

  /**
   * Called every few seconds. Closes the connection if the peer has stopped reading, or does not complete its
   * handshake, a header block or a frame.
   */
  sweep(nowMs: number): void {
    if (this.#unfinishedWatch.isLate(nowMs, this.receiving)) {
      this.destroy(new Error("the peer does not finish"));
      return;
    }
    const { unsentBytes, sentBytes } = this.output;
    if (this.#socketStall.isLate(nowMs, unsentBytes, sentBytes, this.limits.stallTimeoutMs)) {
      this.destroy(new Error("the peer does not read"));
      return;
    }
    this.#sendSignOfLife();
  }

  /**
   * Sends a WINDOW_UPDATE as a sign of life. A peer that uploads over a slow link and receives nothing would consider
   * us dead, because its keepalive PING is queued after its own DATA and gets no timely acknowledgement. A grpc-go
   * server avoids this because its windows are small, so it sends updates constantly. Our windows are large, so an
   * extra update is needed.
   */
  #sendSignOfLife(): void {
    const isOneWay = this.receivedBytes > this.#sweptReceivedBytes && this.output.sentBytes === this.#sweptSentBytes;
    if (isOneWay && !this.ended) {
      this.creditConnection();
      this.flush();
    }
    this.#sweptReceivedBytes = this.receivedBytes;
    this.#sweptSentBytes = this.output.sentBytes;
  }
}

/** Detects a peer that has stopped reading from its socket while there are unsent bytes. */
class SocketStall {
  #unsentBytes = 0;
  #takenBytes = 0;
  #sinceMs = -1;

  /**
   * Call this every few seconds. Returns true if the peer has read nothing for `timeoutMs`. `sentBytes` is the total
   * passed to the socket so far.
   */
  isLate(nowMs: number, unsentBytes: number, sentBytes: number, timeoutMs: number): boolean {
    const taken = sentBytes - unsentBytes;
    if (unsentBytes === 0 || taken !== this.#takenBytes || unsentBytes < this.#unsentBytes) {
      this.#sinceMs = nowMs;
      this.#takenBytes = taken;
    }
    this.#unsentBytes = unsentBytes;
    return unsentBytes > 0 && nowMs - this.#sinceMs >= timeoutMs;
  }
}
