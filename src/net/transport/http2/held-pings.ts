/**
 * PINGs whose acknowledgement can wait. Clients of Go and Java measure the path to learn how large their windows should
 * be: they send a PING when DATA arrives and none is under way. Acknowledged at once, that is one for nearly every
 * small reply, and it costs both sides more than the reply's own DATA. As long as it is held they send no other, and
 * small replies need no larger windows. Nothing in them waits for it.
 *
 * After one to two periods the acknowledgement may leave with the next reply, and after as long again it leaves alone.
 * The measurements are in docs/adr/0007.
 */
import { equalBytes } from "../../../base/bytes.ts";
import type { Clock } from "../../../io/clock.ts";

const PERIOD_MS = 250;
/** What grpc-go and grpc-java send to measure. Their keepalive has other bytes. */
const MEASURING: readonly Uint8Array[] = [
  Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7),
  Uint8Array.of(0, 0, 0, 0, 0, 0, 4, 210),
];

/** Whether a PING with these eight bytes asks for the path, and not whether we live. */
export function measuresPath(opaque: Uint8Array): boolean {
  return MEASURING.some((bytes) => equalBytes(bytes, opaque));
}

export interface PingHolder {
  /** One to two periods have passed. */
  release(): void;
}

export class HeldPings {
  readonly #clock: Clock;
  #fresh: PingHolder[];
  #due: PingHolder[];
  #armed: boolean;
  readonly #onTimer: () => void;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#fresh = [];
    this.#due = [];
    this.#armed = false;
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

/** The PING of one connection. */
export class HeldPing implements PingHolder {
  readonly #pings: HeldPings;
  readonly #acknowledge: (opaque: Uint8Array) => void;
  #opaque: Uint8Array | undefined;
  #awaitsRelease: boolean;
  /** It was held for long enough: what leaves next should take it along. */
  mayGo: boolean;

  constructor(pings: HeldPings, acknowledge: (opaque: Uint8Array) => void) {
    this.#pings = pings;
    this.#acknowledge = acknowledge;
    this.#opaque = undefined;
    this.#awaitsRelease = false;
    this.mayGo = false;
  }

  get isHolding(): boolean {
    return this.#opaque !== undefined;
  }

  hold(opaque: Uint8Array): void {
    this.#opaque = opaque;
    this.#awaitRelease();
  }

  /** Acknowledges what is held, if anything. */
  send(): void {
    const opaque = this.#opaque;
    if (opaque === undefined) return;
    this.#opaque = undefined;
    this.mayGo = false;
    this.#acknowledge(opaque);
  }

  release(): void {
    this.#awaitsRelease = false;
    if (this.mayGo) this.send();
    else if (this.#opaque !== undefined) {
      this.mayGo = true;
      this.#awaitRelease();
    }
  }

  /** Once at a time: a release that an earlier PING left behind serves the next. */
  #awaitRelease(): void {
    if (this.#awaitsRelease) return;
    this.#awaitsRelease = true;
    this.#pings.add(this);
  }
}
