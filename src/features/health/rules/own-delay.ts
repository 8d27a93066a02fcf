/**
 * A late event loop or a wait for the CPU makes everything else look slow: a finished write is noticed late, and so is
 * a peer's response. So a member subtracts its own delay from any time that could make it sick. A time that could show
 * it to be better than another member is reported as measured.
 */

/** Over the last few sample periods. */
export interface OwnDelay {
  /** By how much the samples were late, in total. */
  readonly lateMs: number;
  /** How long the process waited for the CPU, in total. */
  readonly waitMs: number;
  /** The largest share of one period that it waited. */
  readonly waitShareMax: number;
}

/**
 * Returns the part of a recent duration that the process cannot have caused itself. A timer is late by half of an
 * iteration on average, hence the factor. Lateness alone does not show a CPU limit: the timer falls into step with the
 * limit's period, and is then punctual in a process that is stopped nine tenths of the time.
 */
export function netMs(durationMs: number, { lateMs, waitMs, waitShareMax }: OwnDelay): number {
  return Math.max(0, durationMs - Math.max(2 * lateMs, Math.min(waitMs, waitShareMax * durationMs)));
}
