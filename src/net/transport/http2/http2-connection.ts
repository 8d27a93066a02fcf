/**
 * What both ends of an HTTP/2 connection share beyond the exchange of frames (http2-receiver.ts, http2-sender.ts): the
 * socket's events, resets, the end of the connection, and peers that get no further.
 */
import { utf8 } from "../../../base/bytes.ts";
import { Fifo } from "../../../base/collections/fifo.ts";
import { goAwayFrame, Http2ErrorCode } from "../../../codec/http2/frame.ts";
import type { Timer } from "../../../io/clock.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { InputBuffer } from "../socket/socket-input.ts";
import { Http2Receiver } from "./http2-receiver.ts";
import type { Http2ConnectionOptions } from "./http2-sender.ts";
import type { Http2Stream, StreamCarrier } from "./http2-stream.ts";
import { UnfinishedWatch } from "./unfinished.ts";

/** How long a connection that ends by our GOAWAY may take to close. */
const CLOSE_GRACE_MS = 1000;
const LONG_READ_MS = 2;
/**
 * What TLS gives at once, and less than a full buffer of a plain socket. After a smaller read there is mostly nothing
 * left.
 */
const FULL_READ_BYTES = 16384;
/** Of a read that makes much work. */
const PIECE_BYTES = 4096;
/** So long the pieces of one connection follow each other: enough for a whole read that is part of one large value. */
const SHARE_MS = 0.25;

export abstract class Http2Connection extends Http2Receiver implements StreamCarrier {
  abstract readonly account: MemoryAccount | undefined;
  #closeTimer: Timer | undefined;
  readonly #socketStall: SocketStall;
  readonly #unfinishedWatch: UnfinishedWatch;
  readonly #reads: TurnBudget;
  /** The last full read made much work. */
  #isLaborious: boolean;
  /** Pieces that wait for their turn. Later bytes must not overtake them. */
  #unread: Fifo<Uint8Array> | undefined;
  /** Both as of the last sweep. */
  #sweptReceivedBytes: number;
  #sweptSentBytes: number;

  constructor(options: Http2ConnectionOptions) {
    super(options);
    this.#closeTimer = undefined;
    this.#socketStall = new SocketStall();
    this.#unfinishedWatch = new UnfinishedWatch(options.limits);
    this.#reads = options.reads;
    this.#isLaborious = false;
    this.#unread = undefined;
    this.#sweptReceivedBytes = 0;
    this.#sweptSentBytes = 0;
  }

  /** The socket is closed; the streams have not been told yet. */
  protected onLost(_error: Error | undefined): void {}
  /** The socket has passed on all that it held. */
  protected onDrained(): void {}
  /** Once, when the socket is closed and all streams have been told. */
  protected abstract onClosed(): void;
  /** The last stream that the peer opened and we took up, for GOAWAY. */
  protected abstract get lastPeerStreamId(): number;

  /** Attaches to the socket's events. Its errors show up in `onLost`. */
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
      // The peer has stopped sending: nothing in flight can be completed in a useful way.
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
   * Node reads up to 32 times from one socket that has more before it looks at the others: after a read that made much
   * work they are looked at first. Small reads, of one call say, are not worth the 0.3 us for the time. When many
   * sockets made much work, the others' larger reads wait for the next turn, and so do those of one whose last full
   * read did: 64 KiB may ask for two thousand watches.
   */
  #receiveInTurn(buffer: Uint8Array, length: number): void {
    if (
      this.#unread !== undefined ||
      (length > PIECE_BYTES && this.#reads.isSpent) ||
      (length >= FULL_READ_BYTES && this.#isLaborious)
    ) {
      this.#receiveLater(buffer.slice(0, length));
      return;
    }
    const begunMs = length < FULL_READ_BYTES ? undefined : this.clock.now();
    this.receive(buffer, length);
    if (begunMs === undefined) return;
    const tookMs = this.clock.now() - begunMs;
    this.#reads.spend(tookMs);
    this.#isLaborious = tookMs >= LONG_READ_MS;
    if (!this.#isLaborious || this.readPaused) return;
    this.socket.pause();
    this.clock.nextTurn(() => {
      if (!this.readPaused) this.socket.resume();
    });
  }

  /** In pieces. The socket is paused meanwhile. */
  #receiveLater(chunk: Uint8Array): void {
    this.socket.pause();
    if (this.#unread === undefined) {
      this.#unread = new Fifo();
      this.#queueForShare(this.#unread, 0);
    }
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) this.#unread.push(chunk.subarray(at, at + PIECE_BYTES));
  }

  /** Connections take turns, of about the same time each. `earlierMs` is what the pieces before took. */
  #queueForShare(unread: Fifo<Uint8Array>, earlierMs: number): void {
    this.#reads.wait(() => {
      if (this.socket.destroyed) return;
      const begunMs = this.clock.now();
      let tookMs = 0;
      while (unread.length > 0 && tookMs < SHARE_MS && !this.socket.destroyed) {
        const piece = unread.shift()!;
        this.receive(piece, piece.length);
        tookMs = this.clock.now() - begunMs;
      }
      this.#reads.spend(tookMs);
      if (unread.length > 0) {
        this.#queueForShare(unread, earlierMs + tookMs);
        return;
      }
      this.#unread = undefined;
      this.#isLaborious = earlierMs + tookMs >= LONG_READ_MS;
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

  /** Resets a stream because of the peer's misbehaviour; its owner hears of it by `onAborted`. */
  resetStream(stream: Http2Stream, code: Http2ErrorCode): void {
    if (stream.closed) return;
    this.abandonStream(stream, code);
    stream.onAborted(code);
  }

  /** Resets a stream on behalf of its owner, who is not told. */
  abandonStream(stream: Http2Stream, code: Http2ErrorCode): void {
    if (stream.closed) return;
    stream.close();
    this.writeRstStream(stream.id, code);
    this.streams.delete(stream.id);
    this.resetStreams.add(stream.id);
    this.onStreamRemoved();
  }

  /** The owner has sent END_STREAM. The stream is forgotten once the peer has too. */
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
   * Sends what is gathered, then closes; the peer has a moment to take it. `isOwed`: it gets all that the socket holds,
   * however slowly it reads; one that takes nothing is found by `sweep`.
   */
  end(isOwed = false): void {
    if (this.ended) return;
    this.ended = true;
    this.round.clear();
    this.#abortAll(Http2ErrorCode.Cancel);
    this.#finish(isOwed);
  }

  #finish(isOwed: boolean): void {
    this.output.flush();
    this.socket.end();
    if (this.readPaused) this.socket.resume();
    this.#closeLater(isOwed);
  }

  #closeLater(isOwed: boolean): void {
    this.#closeTimer = this.clock.setTimer(CLOSE_GRACE_MS, () => {
      if (isOwed && this.output.unsentBytes > 0) this.#closeLater(isOwed);
      else this.socket.destroy();
    });
  }

  destroy(error?: Error): void {
    this.socket.destroy(error);
  }

  /**
   * Called every few seconds: closes a connection whose peer takes nothing from its socket or does not finish what it
   * began.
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
    this.#showLife();
  }

  /**
   * A peer that sends much over a slow way and hears nothing takes us for dead: its keepalive PING waits behind its own
   * DATA. grpc-go's windows are small, so it answers with updates all the time. Ours are large, so one is sent for its
   * own sake.
   */
  #showLife(): void {
    const isOneWay = this.receivedBytes > this.#sweptReceivedBytes && this.output.sentBytes === this.#sweptSentBytes;
    if (isOneWay && !this.ended) {
      this.creditConnection();
      this.flush();
    }
    this.#sweptReceivedBytes = this.receivedBytes;
    this.#sweptSentBytes = this.output.sentBytes;
  }
}

/** Sees a peer that takes nothing from its socket although bytes wait for it. */
class SocketStall {
  #unsentBytes: number;
  #takenBytes: number;
  #sinceMs: number;

  constructor() {
    this.#unsentBytes = 0;
    this.#takenBytes = 0;
    this.#sinceMs = -1;
  }

  /**
   * To be asked every few seconds: has the peer taken nothing for so long? `sentBytes` were handed to the socket since
   * the start.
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
