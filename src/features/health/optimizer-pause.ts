/**
 * Pauses V8's optimizing compilers while the member is starved of CPU. In a young process their threads take about 40%
 * of what little it gets, for code that pays off only minutes later.
 */

import type { Clock } from "../../base/io/clock.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import type { HealthMonitor } from "./health-monitor.ts";
import { hasTrouble } from "./rules/sickness.ts";

/** A starved member has good moments, so a shortage ends only after this long without it. */
const RECOVERY_MS = 5000;
/** A longer shortage may be permanent, such as a low CPU limit, and then optimized code is worth its price. */
const PAUSE_MS_MAX = 60_000;

interface Host {
  readonly clock: Pick<Clock, "now">;
  readonly health: Pick<HealthMonitor, "cluster" | "onSample" | "own">;
}

export function optimizerPauseJob({ clock, health }: Host, pauseOptimizer: (isPaused: boolean) => void): Job {
  let isPaused = false;
  let firstStarvedMs = Number.NEGATIVE_INFINITY;
  let lastStarvedMs = Number.NEGATIVE_INFINITY;
  const set = (shouldPause: boolean): void => {
    if (shouldPause !== isPaused) pauseOptimizer(shouldPause);
    isPaused = shouldPause;
  };
  const check = (): void => {
    const nowMs = clock.now();
    if (hasTrouble(health.own, "cpu-starved", health.cluster)) {
      if (nowMs - lastStarvedMs >= RECOVERY_MS) firstStarvedMs = nowMs;
      lastStarvedMs = nowMs;
    }
    set(nowMs - lastStarvedMs < RECOVERY_MS && nowMs - firstStarvedMs < PAUSE_MS_MAX);
  };
  return {
    start: () => void health.onSample.add(check),
    stop() {
      health.onSample.delete(check);
      set(false);
    },
  };
}
