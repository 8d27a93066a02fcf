/** The interface of a member's background jobs, and factories for the usual kinds. */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";

export interface Job {
  /** Called once, before Raft starts ticking. The member has no leader yet. */
  start(): void;
  /**
   * Called once when the member stops, even if `start()` was never called. Raft stops right after the call. The WAL and
   * the database stay open until the returned promise settles.
   */
  stop(): void | Promise<void>;
}

/** Calls `tick` every `periodMs`, and with `runsAtStart` also at once. */
export function timerJob(clock: Clock, options: { periodMs: number; runsAtStart?: boolean }, tick: () => void): Job {
  let timer: Timer | undefined;
  return {
    start() {
      if (options.runsAtStart === true) tick();
      timer = clock.setRepeating(options.periodMs, tick);
    },
    stop: () => timer?.cancel(),
  };
}

/**
 * Calls `run` every `periodMs`, unless the previous run is still going. A rejection is logged as `failureMessage`.
 * Stopping does not wait for a run.
 */
export function periodicJob(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  options: { periodMs: number; runsAtStart?: boolean; failureMessage: string },
  run: () => Promise<void>,
): Job {
  let isRunning = false;
  let isStopped = false;
  const timer = timerJob(clock, options, () => {
    if (isRunning) return;
    isRunning = true;
    run()
      .catch((error: unknown) => {
        if (!isStopped) logger.warn(options.failureMessage, { error: reasonOf(error) });
      })
      .finally(() => {
        isRunning = false;
      });
  });
  return {
    start: () => timer.start(),
    stop() {
      isStopped = true;
      return timer.stop();
    },
  };
}

/** Several jobs as one. `undefined` stands for a job that is switched off. */
export function jobGroup(...jobs: readonly (Job | undefined)[]): Job {
  const present = jobs.filter((job) => job !== undefined);
  return {
    start() {
      for (const job of present) job.start();
    },
    stop: () => stopAll(present),
  };
}

/** Stops the jobs concurrently. Settles only when all have stopped, and rejects with the reasons of all failures. */
export async function stopAll(jobs: readonly Job[]): Promise<void> {
  const results = await Promise.allSettled(jobs.map(async (job) => job.stop()));
  const errors = results.flatMap((result): unknown[] => (result.status === "rejected" ? [result.reason] : []));
  if (errors.length > 0) throw new AggregateError(errors, errors.map(reasonOf).join("; "));
}
