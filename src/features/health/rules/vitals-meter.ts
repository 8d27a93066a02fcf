/** Turns one reading per sample period into a member's {@link Vitals}. */
import type { CpuReading } from "../../../etcd/state/latency/recent-waits.ts";
import type { Vitals } from "./health-report.ts";
import { netMs, type OwnDelay } from "./own-delay.ts";
import { Samples } from "./samples.ts";

export interface Reading {
  readonly nowMs: number;
  /** Undefined if the OS does not report it. */
  readonly cpu: CpuReading | undefined;
  readonly logStallMs: number;
  /** The longest WAL fsync that has finished since the previous reading. */
  readonly logSyncMs: number;
  readonly databaseStallMs: number;
}

/** The CPU shares cover this many sample periods. */
const CPU_PERIODS = 10;
/** The shortest time in which a process can be found starved. A slow round trip is counted within this time too. */
const RECENT_PERIODS = 4;
/** Waking up takes this share of the time even on a machine with CPU to spare. */
export const WAKE_SHARE = 0.02;
/** One reading stands for at most this many periods, so that a single pause never looks like a lasting shortage. */
const PERIODS_PER_READING_MAX = 3;
/** A process is starved if it waits nine times as long as it runs. */
const STARVED_WAIT_RATIO = 9;
/**
 * If the scheduler reports this ratio, a single reading counts in full. With 2% of a core, one iteration of the event
 * loop soon takes a second, so there is no time to wait for more readings.
 */
const SEVERE_WAIT_RATIO = 19;
export const LOG_SAMPLES = 30;
export const PEAK_SAMPLES = 70;

export class VitalsMeter {
  readonly #periodMs: number;
  readonly #lateMs: Samples = new Samples(RECENT_PERIODS);
  readonly #waitMs: Samples = new Samples(RECENT_PERIODS);
  readonly #recentWait: Samples = new Samples(RECENT_PERIODS);
  readonly #recentUse: Samples = new Samples(RECENT_PERIODS);
  readonly #lag: Samples = new Samples(CPU_PERIODS);
  readonly #starved: Samples = new Samples(CPU_PERIODS);
  readonly #cpuWait: Samples = new Samples(CPU_PERIODS);
  readonly #cpuUse: Samples = new Samples(CPU_PERIODS);
  readonly #netLogMs: Samples = new Samples(LOG_SAMPLES);
  readonly #logMs: Samples = new Samples(LOG_SAMPLES);
  readonly #logPeakMs: Samples = new Samples(PEAK_SAMPLES);
  readonly #databaseMs: Samples = new Samples(PEAK_SAMPLES);
  #queuedMs = 0;
  #last: Reading | undefined = undefined;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  get ownDelay(): OwnDelay {
    return { lateMs: this.#lateMs.sum, waitMs: this.#waitMs.sum, waitShareMax: this.#recentWait.max };
  }

  sample(reading: Reading): Vitals {
    if (this.#last !== undefined) this.#sampleLoop(this.#last, reading);
    this.#last = reading;
    const { ownDelay } = this;
    const logMs = Math.max(reading.logStallMs, reading.logSyncMs);
    this.#netLogMs.add(netMs(logMs, ownDelay));
    this.#logMs.add(logMs);
    this.#logPeakMs.add(logMs);
    this.#databaseMs.add(reading.databaseStallMs);
    const use = this.#recentUse.mean;
    const wait = this.#recentWait.mean - WAKE_SHARE;
    return {
      logStallMs: netMs(reading.logStallMs, ownDelay),
      logUsualMs: this.#netLogMs.lowerQuartile,
      logMeanMs: this.#logMs.mean,
      logPeakMs: this.#logPeakMs.max,
      databaseStallMs: netMs(reading.databaseStallMs, ownDelay),
      databasePeakMs: this.#databaseMs.max,
      lagShare: this.#lag.mean,
      starvedShare: Math.min(1, this.#starved.mean),
      queuedMs: this.#queuedMs,
      cpuWaitShare: this.#cpuWait.mean,
      cpuUseShare: this.#cpuUse.mean,
      cpuSupplyShare: Math.min(reading.cpu?.limit ?? 1, wait > 0 ? use / (use + wait) : 1),
    };
  }

  #sampleLoop(last: Reading, now: Reading): void {
    const tookMs = Math.max(this.#periodMs, now.nowMs - last.nowMs);
    const lateMs = tookMs - this.#periodMs;
    this.#lateMs.add(lateMs);
    let ranMs = 0;
    let queuedMs = 0;
    let waitMs = 0;
    if (now.cpu !== undefined && last.cpu !== undefined) {
      ranMs = Math.min(tookMs, Math.max(0, now.cpu.ranMs - last.cpu.ranMs));
      queuedMs = Math.min(tookMs - ranMs, now.cpu.waitMs - last.cpu.waitMs);
      // The scheduler does not count a frozen process or a paused VM as waiting. But a process whose timer is overdue
      // wants to run.
      waitMs = lateMs >= this.#periodMs ? tookMs - ranMs : queuedMs;
    }
    this.#waitMs.add(waitMs);
    const isStarved = waitMs >= Math.max(tookMs / 2, STARVED_WAIT_RATIO * ranMs);
    const isSevere = queuedMs >= Math.max(tookMs / 2, SEVERE_WAIT_RATIO * ranMs);
    this.#queuedMs = queuedMs >= Math.max(tookMs / 2, STARVED_WAIT_RATIO * ranMs) ? this.#queuedMs + queuedMs : 0;
    const periods = Math.min(isSevere ? CPU_PERIODS : PERIODS_PER_READING_MAX, Math.round(tookMs / this.#periodMs));
    for (let i = 0; i < periods; i++) {
      this.#lag.add(lateMs / tookMs);
      this.#starved.add(Number(isStarved) + Number(isSevere));
      this.#cpuWait.add(waitMs / tookMs);
      this.#cpuUse.add(ranMs / tookMs);
      this.#recentWait.add(waitMs / tookMs);
      this.#recentUse.add(ranMs / tookMs);
    }
  }
}
