/**
 * Logs slow operations together with their measured cause, and replaces frequent repeats with a summary.
 *
 * DIVERGES: etcd logs every slow request, which adds to the load, and blames the disk without measuring it.
 */

import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { Timer } from "../../../base/io/clock.ts";
import type { LogFields } from "../../../base/io/logger.ts";
import type { CpuWait } from "../../../base/io/node/cpu-wait.ts";
import type { MetricFamilies } from "../../../base/metric-families.ts";
import type { CpuReading } from "../../state/latency/recent-waits.ts";
import { type RecentWaits, SAMPLE_MS, type SlowCause } from "../../state/latency/recent-waits.ts";
import type { Platform } from "../member-environment.ts";
import type { Job } from "../upkeep/job.ts";

const PERIOD_MS = 60_000;
/** The maximum number of log lines with the same message in one period. */
const LINES_MAX = 20;

export interface SlowEvent {
  readonly tookMs: number;
  /** True if the operation had to wait for other members. */
  readonly needsPeers: boolean;
  /**
   * Builds the log fields. Called only if the line is logged, or if the event is the slowest omitted one of its period
   * so far.
   */
  fields(): LogFields;
}

interface Period {
  readonly endMs: number;
  lines: number;
  readonly omitted: Partial<Record<SlowCause, number>>;
  slowest: { readonly tookMs: number; readonly fields: LogFields } | undefined;
}

type Parts = Pick<Platform, "clock" | "logger" | "cpuWait"> & {
  readonly waits: RecentWaits;
  /** Returns the round-trip time to the slowest peer. */
  roundTripMs(): number;
};

export class SlownessLog implements Job {
  readonly #parts: Parts;
  readonly #periods: Map<string, Period> = new Map();
  #last: CpuWait | undefined = undefined;
  #cpuWaitMs = 0;
  #timer: Timer | undefined = undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  start(): void {
    const { clock, waits } = this.#parts;
    const tick = (): void => {
      waits.sample(clock.now(), this.#readCpuWaitMs());
      this.#endPeriods(clock.now());
    };
    tick();
    this.#timer = clock.setRepeating(SAMPLE_MS, tick);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#endPeriods(Number.POSITIVE_INFINITY);
  }

  /** Logs a slow event, subject to the rate limit. */
  warn(message: string, { tookMs, needsPeers, fields }: SlowEvent): void {
    const { clock, logger, waits } = this.#parts;
    const roundTripMs = needsPeers ? this.#parts.roundTripMs() : 0;
    const now = { atMs: clock.now(), cpuWaitMs: this.#readCpuWaitMs(), roundTripMs };
    const { cause, cpuWaitMs, longestSyncMs } = waits.diagnose(tookMs, now);
    const all = (): LogFields => ({
      ...fields(),
      cause,
      "cpu-wait": cpuWaitMs === undefined ? undefined : durationText(cpuWaitMs),
      "longest-wal-sync": durationText(longestSyncMs),
      "peer-round-trip": roundTripMs === 0 ? undefined : durationText(roundTripMs),
    });
    const period = this.#periods.get(message) ?? {
      endMs: now.atMs + PERIOD_MS,
      lines: 0,
      omitted: {},
      slowest: undefined,
    };
    this.#periods.set(message, period);
    if (++period.lines <= LINES_MAX) {
      logger.warn(message, all());
      return;
    }
    period.omitted[cause] = (period.omitted[cause] ?? 0) + 1;
    if (tookMs > (period.slowest?.tookMs ?? 0)) period.slowest = { tookMs, fields: all() };
  }

  /** Returns how long the process has waited for a CPU and has run, and its limit, if the OS reports them. */
  readCpu(): CpuReading | undefined {
    const waitMs = this.#readCpuWaitMs();
    return waitMs === undefined ? undefined : { waitMs, ranMs: this.#last!.ranMs, limit: this.#last!.readLimit() };
  }

  families(f: MetricFamilies): void {
    const known = (value: number | undefined) => (value === undefined ? [] : [{ labels: {}, value }]);
    f.counter("etcd_ts_cpu_wait_seconds_total", "Time for which the member was ready to run and had no core.", () =>
      known(this.#last && this.#cpuWaitMs / 1000),
    );
    f.counter(
      "etcd_ts_cpu_throttled_seconds_total",
      "Time for which the CPU limit of its control group or an ancestor has stopped the member, summed over cores.",
      () => known(this.#last && this.#last.throttledMs / 1000),
    );
    f.gauge(
      "etcd_ts_cpu_wait_ratio",
      "Share of the last minute in which the member waited for a core. Absent in its first minute.",
      () => known(this.#parts.waits.cpuWaitRatio),
    );
  }

  /**
   * Returns the total time spent waiting for a CPU. Each interval adds the larger of the run-queue wait and the cgroup
   * throttling, since one may include the other.
   */
  #readCpuWaitMs(): number | undefined {
    const now = this.#parts.cpuWait?.();
    if (now === undefined) return undefined;
    const last = this.#last ?? now;
    this.#last = now;
    this.#cpuWaitMs += Math.max(0, now.queuedMs - last.queuedMs, now.throttledMs - last.throttledMs);
    return this.#cpuWaitMs;
  }

  #endPeriods(nowMs: number): void {
    for (const [message, { endMs, lines, omitted, slowest }] of this.#periods) {
      if (endMs > nowMs) continue;
      this.#periods.delete(message);
      if (lines <= LINES_MAX) continue;
      const summary = { repeated: message, omitted: lines - LINES_MAX, causes: omitted, slowest: slowest?.fields };
      this.#parts.logger.warn("left out repeats of a warning in the last minute", summary);
    }
  }
}

function durationText(ms: number): string {
  return goDurationTextMs(Math.round(ms));
}
