/**
 * The graceful end of a connection in two GOAWAYs (RFC 9113, section 6.8): the first asks for no more streams; once a
 * PING behind it has come round, the second says which streams are still taken. When those have ended the connection
 * may.
 */
import { equalBytes } from "../../../base/bytes.ts";
import { goAwayFrame, Http2ErrorCode, pingFrame, STREAM_ID_MAX } from "../../../codec/http2/frame.ts";
import type { Clock, Timer } from "../../../io/clock.ts";

const PING: Uint8Array = Uint8Array.of(1, 6, 1, 8, 0, 3, 3, 9);
/** How long the PING may take to come round. */
const PING_TIMEOUT_MS = 5000;
const NO_DEBUG: Uint8Array = new Uint8Array(0);

export interface DrainedConnection {
  readonly ended: boolean;
  /** The last stream that the client opened and that was taken up. */
  readonly lastPeerStreamId: number;
  writeFrame(frame: Uint8Array): void;
  /** The client was told which streams are taken: there will be no others. */
  onLastGoAway(): void;
}

export class Drain {
  readonly #connection: DrainedConnection;
  readonly #timer: Timer;
  /** Streams above this are not taken up any more. */
  #acceptMax: number;

  /** Sends the first GOAWAY. */
  constructor(clock: Clock, connection: DrainedConnection) {
    this.#connection = connection;
    this.#acceptMax = STREAM_ID_MAX;
    connection.writeFrame(goAwayFrame(STREAM_ID_MAX, Http2ErrorCode.NoError, NO_DEBUG));
    connection.writeFrame(pingFrame(PING, false));
    this.#timer = clock.setTimer(PING_TIMEOUT_MS, () => this.#sendLast());
  }

  /** The last GOAWAY was sent. */
  get isAnnounced(): boolean {
    return this.#acceptMax !== STREAM_ID_MAX;
  }

  accepts(streamId: number): boolean {
    return streamId <= this.#acceptMax;
  }

  onPingAck(opaque: Uint8Array): void {
    if (equalBytes(opaque, PING)) this.#sendLast();
  }

  /** The connection is gone. */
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
