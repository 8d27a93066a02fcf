/**
 * The clock of one simulated process. It drifts, its wall clock jumps, and the process can be paused and resumed
 * (SIGSTOP). After the process exits, none of its callbacks run. On a busy machine, time passes while the process
 * works.
 *
 * Invariant: callbacks run in the order of the shared queue. Those that become due while the process is paused or busy
 * run in order when it resumes.
 */
import type { Clock, Timer } from "../../src/base/io/clock.ts";
import type { CpuWait } from "../../src/base/io/node/cpu-wait.ts";
import type { SimulatedClock } from "./clock.ts";

export interface ProcessClockOptions {
  /** This clock's seconds per simulated second. Default 1. */
  readonly rate?: number;
  /** How far its wall clock is off, milliseconds. Default 0. */
  readonly wallOffsetMs?: number;
  /**
   * Called at each clock read. Returns the time that the process has spent computing since the last one. Default: none.
   */
  readonly workMs?: () => number;
}

export class ProcessClock implements Clock {
  readonly #world: SimulatedClock;
  readonly #rate: number;
  readonly #startMs: number;
  #wallOffsetMs: number;
  readonly #workMs: (() => number) | undefined;
  /** The simulated time at which the process finishes its current event-loop iteration. */
  #freeMs: number;
  #alive: boolean;
  #stopped: boolean;
  /** The simulated time at which the process was last paused. */
  #stoppedAtMs = 0;
  #stoppedTotalMs = 0;
  #isQueued = false;
  #queuedMs = 0;
  /** The limit that the process reads from its control group, in cores. The test enforces it with {@link stop}. */
  cpuLimit: number = Number.POSITIVE_INFINITY;
  /** Callbacks that became due while the process was paused or busy. */
  readonly #held: (() => void)[];
  /** The timer that runs the first held callback. */
  #next: Timer | undefined;

  constructor(world: SimulatedClock, options: ProcessClockOptions = {}) {
    this.#world = world;
    this.#rate = options.rate ?? 1;
    this.#startMs = world.now();
    this.#wallOffsetMs = options.wallOffsetMs ?? 0;
    this.#workMs = options.workMs;
    this.#freeMs = 0;
    this.#alive = true;
    this.#stopped = false;
    this.#held = [];
    this.#next = undefined;
  }

  get alive(): boolean {
    return this.#alive;
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  now(): number {
    let nowMs = Math.max(this.#world.now(), this.#freeMs);
    if (this.#workMs !== undefined) {
      nowMs += this.#workMs();
      this.#freeMs = nowMs;
    }
    return (nowMs - this.#startMs) * this.#rate;
  }

  wallNow(): number {
    return Math.floor(this.#world.wallNow() + this.#wallOffsetMs);
  }

  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    let cancelled = false;
    const run = (): void => {
      if (!cancelled) callback();
    };
    const timer = this.#world.setTimer(delayMs / this.#rate, () => this.#due(run));
    return {
      cancel() {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  setRepeating(periodMs: number, callback: () => void): Timer {
    let cancelled = false;
    let timer: Timer;
    const tick = (): void => {
      timer = this.setTimer(periodMs, tick);
      if (!cancelled) callback();
    };
    timer = this.setTimer(periodMs, tick);
    return {
      cancel() {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  nextTurn(callback: () => void): void {
    this.setTimer(0, callback);
  }

  ioEvents(): number {
    return this.#world.ioEvents();
  }

  #due(run: () => void): void {
    if (!this.#alive) return;
    if (!this.#stopped && this.#held.length === 0 && this.#freeMs <= this.#world.now()) {
      run();
      return;
    }
    this.#held.push(run);
    if (this.#held.length === 1) this.#goOn();
  }

  /** Runs one held callback per event-loop iteration. */
  #goOn(): void {
    if (this.#stopped || this.#held.length === 0) return;
    this.#next = this.#world.setTimer(this.#freeMs - this.#world.now(), () => {
      // The promise jobs of the previous iteration may have taken time too.
      if (this.#freeMs <= this.#world.now()) this.#held.shift()!();
      this.#goOn();
    });
  }

  /** SIGSTOP, or with `isQueued` a wait for a CPU. */
  stop({ isQueued = false }: { isQueued?: boolean } = {}): void {
    this.#isQueued = isQueued;
    if (!this.#stopped) this.#stoppedAtMs = this.#world.now();
    this.#stopped = true;
    this.#next?.cancel();
  }

  /** SIGCONT. */
  continue(): void {
    if (!this.#stopped) return;
    this.#stopped = false;
    if (this.#isQueued) this.#queuedMs += this.#world.now() - this.#stoppedAtMs;
    this.#stoppedTotalMs += this.#world.now() - this.#stoppedAtMs;
    this.#goOn();
  }

  /** Keeps the event loop busy for that long, as a garbage collection does. */
  work(durationMs: number): void {
    this.#freeMs = Math.max(this.#freeMs, this.#world.now()) + durationMs;
  }

  /** The process counts as running whenever it is not stopped. */
  cpuWait(): CpuWait {
    return {
      queuedMs: this.#queuedMs,
      throttledMs: 0,
      readLimit: () => this.cpuLimit,
      ranMs: Math.max(this.#world.now(), this.#freeMs) - this.#startMs - this.#stoppedTotalMs,
    };
  }

  /** Kills the process: none of its callbacks run any more. */
  kill(): void {
    this.#alive = false;
    this.#next?.cancel();
    this.#held.length = 0;
  }
}
