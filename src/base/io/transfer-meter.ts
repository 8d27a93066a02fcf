/** Measures a download, and separates the time spent waiting for the network from the time lost in this process. */
import type { Transfer } from "../transfer-speed.ts";
import type { Clock, Timer } from "./clock.ts";

/**
 * The sampling interval. It is shorter than the 100 ms period in which a container's CPU limit throttles and resumes a
 * process.
 */
const TICK_MS = 20;
/** A longer gap between samples means that this process was busy or not scheduled. */
const TICK_MS_MAX = 50;

export class TransferMeter {
  readonly #clock: Clock;
  readonly #ticks: Timer;
  readonly #sofar: { -readonly [K in keyof Transfer]: number };
  #countedMs: number;
  #silentMs = 0;
  #isBusy = false;

  /** Starts a repeating timer, so the caller must call `stop`. */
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

  /**
   * Marks the receiver as busy or idle. Busy time does not count as waiting for the network, because a busy receiver
   * reads no data.
   */
  setBusy(isBusy: boolean): void {
    this.#count();
    this.#isBusy = isBusy;
  }

  stop(): Transfer {
    this.#ticks.cancel();
    return this.transfer;
  }

  /**
   * Accounts for the time since the last call. All measurements read the clock here, so a process freeze is detected
   * wherever it occurs.
   */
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
