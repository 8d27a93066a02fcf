/**
 * Acknowledges one client's PINGs (RFC 9113, section 6.7). The acknowledgement of a bandwidth-delay (BDP) probe is
 * delayed so that it can share a write with a response (`held-pings.ts`). Too many PINGs close the connection.
 */
import { pingFrame } from "../http2/format/frame.ts";
import { HeldPing, type HeldPings, isBdpProbe } from "../http2/held-pings.ts";
import type { Http2Connection } from "../http2/http2-connection.ts";
import { type KeepaliveOptions, PingEnforcer } from "../http2/keepalive.ts";

/**
 * A PING is acknowledged without delay once this many bytes were sent since the last acknowledgement, because the
 * client may need to grow its flow-control windows.
 */
const IMMEDIATE_ACK_BYTES = 16384;
/**
 * While the client's stream window is below this size, the acknowledgement of a BDP probe is sent after the queued
 * DATA, which makes the client grow its windows. Doing so with larger windows would make them grow beyond what a slow
 * link can carry.
 */
const SMALL_WINDOW_BYTES = 256 * 1024;

export class PingReplies {
  readonly #connection: Http2Connection;
  readonly #enforcer: PingEnforcer | undefined;
  /** The PING whose acknowledgement is being delayed, if any. */
  readonly #held: HeldPing;
  /** The connection's total of sent bytes at the time of the last acknowledgement. */
  #acknowledgedAtBytes = 0;

  /**
   * Without `keepalive`, no minimum PING interval is enforced. The connection's rate limit on control frames still
   * applies.
   */
  constructor(connection: Http2Connection, heldPings: HeldPings, keepalive: KeepaliveOptions | undefined) {
    this.#connection = connection;
    this.#enforcer = keepalive === undefined ? undefined : new PingEnforcer(keepalive);
    this.#held = new HeldPing(heldPings, (opaque) => this.#acknowledge(opaque));
  }

  /** Handles a received PING. Returns false if the client has sent too many. */
  onPing(opaque: Uint8Array): boolean {
    const connection = this.#connection;
    const excused = connection.wroteFrames;
    connection.wroteFrames = false;
    const isHolding = this.#held.isHolding;
    this.#held.send();
    const followsData = connection.hasQueuedData && connection.peer.initialWindowBytes < SMALL_WINDOW_BYTES;
    if (excused && !isHolding && (!this.#sentMuch || followsData) && isBdpProbe(opaque))
      this.#held.hold(opaque.slice());
    else this.#acknowledge(opaque);
    return this.#enforcer?.allows(connection.clock.now(), connection.streams.size, excused) ?? true;
  }

  /** If other frames are about to be written, adds a delayed acknowledgement that has waited long enough. */
  beforeFlush(): void {
    if (this.#held.mayPiggyback && !this.#connection.output.empty) this.#held.send();
  }

  /**
   * Sends a delayed acknowledgement after all DATA that could be flushed. A client sizes its windows by the bytes that
   * arrive before the acknowledgement, so this order lets the windows grow. Returns true if an acknowledgement was
   * written.
   */
  afterFlush(): boolean {
    if (!this.#held.isHolding || !this.#sentMuch) return false;
    this.#held.send();
    return true;
  }

  get #sentMuch(): boolean {
    return this.#connection.output.sentBytes - this.#acknowledgedAtBytes >= IMMEDIATE_ACK_BYTES;
  }

  #acknowledge(opaque: Uint8Array): void {
    if (this.#connection.ended) return;
    this.#acknowledgedAtBytes = this.#connection.output.sentBytes;
    this.#connection.writeFrame(pingFrame(opaque, true));
  }
}
