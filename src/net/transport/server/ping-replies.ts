/**
 * How a server acknowledges the PINGs of one client (RFC 9113, section 6.7): those that measure the path wait a while
 * for company (`held-pings.ts`), and too many end the connection.
 */
import { pingFrame } from "../../../codec/http2/frame.ts";
import { HeldPing, type HeldPings, measuresPath } from "../http2/held-pings.ts";
import type { Http2Connection } from "../http2/http2-connection.ts";
import { type KeepaliveOptions, PingPolice } from "../http2/keepalive.ts";

/** From so many bytes between two acknowledgements on the client is answered at once: it may need larger windows. */
const PATH_BYTES = 16384;
/** Beyond this, an acknowledgement that follows DATA would let the windows outgrow a narrow link. */
const SMALL_WINDOW_BYTES = 256 * 1024;

export class PingReplies {
  readonly #connection: Http2Connection;
  readonly #police: PingPolice | undefined;
  /** A PING whose acknowledgement can wait. */
  readonly #held: HeldPing;
  /** Bytes that had been sent at the last acknowledgement. */
  #acknowledgedAtBytes: number;

  /** Without `keepalive` only a flood is too many, which the connection sees itself. */
  constructor(connection: Http2Connection, heldPings: HeldPings, keepalive: KeepaliveOptions | undefined) {
    this.#connection = connection;
    this.#police = keepalive === undefined ? undefined : new PingPolice(keepalive);
    this.#held = new HeldPing(heldPings, (opaque) => this.#acknowledge(opaque));
    this.#acknowledgedAtBytes = 0;
  }

  /** A PING has come. False: there are too many of them. */
  onPing(opaque: Uint8Array): boolean {
    const connection = this.#connection;
    const excused = connection.wroteFrames;
    connection.wroteFrames = false;
    const isHolding = this.#held.isHolding;
    this.#held.send();
    const followsData = connection.hasQueuedData && connection.peer.initialWindowBytes < SMALL_WINDOW_BYTES;
    if (excused && !isHolding && (!this.#sentMuch || followsData) && measuresPath(opaque))
      this.#held.hold(opaque.slice());
    else this.#acknowledge(opaque);
    return this.#police?.allows(connection.clock.now(), connection.streams.size, excused) ?? true;
  }

  /** Something is about to leave: takes along the acknowledgement that has waited for it. */
  beforeFlush(): void {
    if (this.#held.mayGo && !this.#connection.output.empty) this.#held.send();
  }

  /**
   * A client that may need larger windows sizes them by the bytes that arrive before the acknowledgement, so that
   * follows all DATA that could leave. True if it was written.
   */
  afterFlush(): boolean {
    if (!this.#held.isHolding || !this.#sentMuch) return false;
    this.#held.send();
    return true;
  }

  get #sentMuch(): boolean {
    return this.#connection.output.sentBytes - this.#acknowledgedAtBytes >= PATH_BYTES;
  }

  #acknowledge(opaque: Uint8Array): void {
    if (this.#connection.ended) return;
    this.#acknowledgedAtBytes = this.#connection.output.sentBytes;
    this.#connection.writeFrame(pingFrame(opaque, true));
  }
}
