/**
 * Graceful shutdown of a connection with two GOAWAY frames (RFC 9113, section 6.8). The first tells the client to open
 * no more streams, and is followed by a PING. Once that PING is acknowledged, the second GOAWAY names the last accepted
 * stream. The connection can close when the accepted streams have finished.
 */
import { equalBytes } from "../../base/bytes.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import { goAwayFrame, Http2ErrorCode, pingFrame, STREAM_ID_MAX } from "../http2/format/frame.ts";

const PING: Uint8Array = Uint8Array.of(1, 6, 1, 8, 0, 3, 3, 9);
/** How long to wait for the PING's acknowledgement before sending the second GOAWAY anyway. */
const PING_TIMEOUT_MS = 5000;
const NO_DEBUG: Uint8Array = new Uint8Array(0);

export interface DrainedConnection {
  readonly ended: boolean;
  /** ID of the last stream that the client opened and the server accepted. */
  readonly lastPeerStreamId: number;
  writeFrame(frame: Uint8Array): void;
  /** Called after the second GOAWAY was sent. No new streams are accepted from then on. */
  onLastGoAway(): void;
}

export class Drain {
  readonly #connection: DrainedConnection;
  readonly #timer: Timer;
  /** The highest stream ID that is still accepted. */
  #acceptMax: number = STREAM_ID_MAX;

  /** Sends the first GOAWAY. */
  constructor(clock: Clock, connection: DrainedConnection) {
    this.#connection = connection;
    connection.writeFrame(goAwayFrame(STREAM_ID_MAX, Http2ErrorCode.NoError, NO_DEBUG));
    connection.writeFrame(pingFrame(PING, false));
    this.#timer = clock.setTimer(PING_TIMEOUT_MS, () => this.#sendLast());
  }

  /** True once the second GOAWAY has been sent. */
  get isAnnounced(): boolean {
    return this.#acceptMax !== STREAM_ID_MAX;
  }

  accepts(streamId: number): boolean {
    return streamId <= this.#acceptMax;
  }

  onPingAck(opaque: Uint8Array): void {
    if (equalBytes(opaque, PING)) this.#sendLast();
  }

  /** Cancels the PING timeout. Called when the connection has closed. */
  stop(): void {
    this.#timer.cancel();
  }

  #sendLast(): void {
    if (this.isAnnounced || this.#connection.ended) return;
    this.#timer.cancel();
    this.#acceptMax = this.#connection.lastPeerStreamId;
    this.#connection.writeFrame(goAwayFrame(this.#acceptMax, Http2ErrorCode.NoError, NO_DEBUG));
    this.#connection.onLastGoAway();
  }
}
