/** Measures a download, and tells the time spent waiting for the link from the time lost on this side. */
import type { Transfer } from "../base/transfer-speed.ts";
import type { Clock, Timer } from "./clock.ts";

/** Shorter than the 100 ms in which a container's CPU limit stops and continues a process. */
const TICK_MS = 20;
/** If a tick takes longer, this process was busy or did not run. */
const TICK_MS_MAX = 50;

export class TransferMeter {
  readonly #clock: Clock;
  readonly #ticks: Timer;
  readonly #sofar: { -readonly [K in keyof Transfer]: number };
  #countedMs: number;
  #silentMs = 0;
  #isBusy = false;

  /** It must be stopped. */
  constructor(clock: Clock, totalBytes: number) {
    this.#clock = clock;
    this.#sofar = { totalBytes, receivedBytes: 0, elapsedMs: 0, linkMs: 0, pauseMsMax: 0, freezeMsMax: 0 };
    this.#countedMs = clock.now();
    this.#ticks = clock.setRepeating(TICK_MS, () => this.#count());
  }

  get transfer(): Transfer {
    this.#count();
    return { ...this.#sofar };
  }

  /** The time since the last bytes arrived. */
  get silentMs(): number {
    this.#count();
    return this.#silentMs;
  }

  received(bytes: number): void {
    this.#count();
    this.#sofar.receivedBytes += bytes;
    this.#silentMs = 0;
  }

  /** While the receiver is busy, it takes no data. */
  setBusy(isBusy: boolean): void {
    this.#count();
    this.#isBusy = isBusy;
  }

  stop(): Transfer {
    this.#ticks.cancel();
    return this.transfer;
  }

  /** The only reading of the clock, so that a freeze is seen wherever it strikes. */
  #count(): void {
    const sofar = this.#sofar;
    const nowMs = this.#clock.now();
    const ms = nowMs - this.#countedMs;
    this.#countedMs = nowMs;
    this.#silentMs += ms;
    sofar.elapsedMs += ms;
    sofar.pauseMsMax = Math.max(sofar.pauseMsMax, this.#silentMs);
    if (ms > TICK_MS_MAX) sofar.freezeMsMax = Math.max(sofar.freezeMsMax, ms);
    else if (!this.#isBusy) sofar.linkMs += ms;
  }
}
