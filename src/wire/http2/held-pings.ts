/**
 * Delays the acknowledgement of bandwidth-delay (BDP) probes. Go and Java clients size their flow-control windows by
 * sending a PING whenever DATA arrives and no PING is outstanding. With immediate acknowledgements, nearly every small
 * response causes a PING, which costs both sides more than the response's DATA. While the acknowledgement is delayed,
 * the client sends no further probe. Nothing in the client waits for it, and small responses need no larger windows.
 *
 * All connections share one timer. After one to two of its periods, the acknowledgement may be sent with the next
 * response. If there is no response for as long again, it is sent alone. ADR 0007 has the measurements.
 */
import { equalBytes } from "../../base/bytes.ts";
import type { Clock } from "../../base/io/clock.ts";

const PERIOD_MS = 250;
/** The payloads of grpc-go's and grpc-java's BDP probes. Their keepalive PINGs have different payloads. */
const BDP_PROBE_PAYLOADS: readonly Uint8Array[] = [
  Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7),
  Uint8Array.of(0, 0, 0, 0, 0, 0, 4, 210),
];

/** Whether a PING with this eight-byte payload is a BDP probe rather than a keepalive. */
export function isBdpProbe(opaque: Uint8Array): boolean {
  return BDP_PROBE_PAYLOADS.some((bytes) => equalBytes(bytes, opaque));
}

export interface PingHolder {
  /** Called one to two timer periods after this object was passed to `HeldPings.add`. */
  release(): void;
}

export class HeldPings {
  readonly #clock: Clock;
  #fresh: PingHolder[] = [];
  #due: PingHolder[] = [];
  #armed = false;
  readonly #onTimer: () => void;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#onTimer = () => {
      this.#armed = false;
      const due = this.#due;
      this.#due = this.#fresh;
      this.#fresh = [];
      for (let i = 0; i < due.length; i++) due[i]!.release();
      if (this.#due.length > 0) this.#arm();
    };
  }

  add(holder: PingHolder): void {
    this.#fresh.push(holder);
    if (!this.#armed) this.#arm();
  }

  #arm(): void {
    this.#armed = true;
    this.#clock.setTimer(PERIOD_MS, this.#onTimer);
  }
}

/** The delayed PING acknowledgement of one connection. */
export class HeldPing implements PingHolder {
  readonly #pings: HeldPings;
  readonly #acknowledge: (opaque: Uint8Array) => void;
  #opaque: Uint8Array | undefined;
  #awaitsRelease = false;
  /** True once the acknowledgement has waited long enough to be sent with the next write. */
  mayPiggyback = false;

  constructor(pings: HeldPings, acknowledge: (opaque: Uint8Array) => void) {
    this.#pings = pings;
    this.#acknowledge = acknowledge;
  }

  get isHolding(): boolean {
    return this.#opaque !== undefined;
  }

  hold(opaque: Uint8Array): void {
    this.#opaque = opaque;
    this.#awaitRelease();
  }

  /** Sends the delayed acknowledgement, if there is one. */
  send(): void {
    const opaque = this.#opaque;
    if (opaque === undefined) return;
    this.#opaque = undefined;
    this.mayPiggyback = false;
    this.#acknowledge(opaque);
  }

  release(): void {
    this.#awaitsRelease = false;
    if (this.mayPiggyback) this.send();
    else if (this.#opaque !== undefined) {
      this.mayPiggyback = true;
      this.#awaitRelease();
    }
  }

  /**
   * Registers with the shared timer at most once. A registration left over from an earlier PING serves the next PING.
   */
  #awaitRelease(): void {
    if (this.#awaitsRelease) return;
    this.#awaitsRelease = true;
    this.#pings.add(this);
  }
}
