/**
 * The rule by which a leader waits one more election timeout for a quorum. Overloaded members are silent for a second
 * now and then, and a new leader would be as overloaded.
 * DIVERGES: etcd's leader steps down after one election timeout without a quorum (ADR 0032).
 */
import type { Vitals } from "./health-report.ts";

/** A member that waits for a CPU for more than this share of its time may be silent for an election timeout. */
const OVERLOADED_WAIT_SHARE = 0.5;
/** Raft notices the silence within two election timeouts, so a report from just before it is younger than three. */
const REPORT_TIMEOUTS_MAX = 3;

export interface SilentQuorum {
  /** The latest vitals of the leader, and of each other voter that has ever reported. */
  readonly reports: readonly { readonly vitals: Pick<Vitals, "cpuWaitShare">; readonly ageMs: number }[];
  /** The ticks since the leader last postponed Raft's quorum check. */
  readonly ticksSincePostponed: number;
  readonly electionTicks: number;
  readonly tickMs: number;
}

/** True if the silent followers may only be short of CPU, and the leader has not just waited for them. */
export function mayWaitForQuorum({ reports, ticksSincePostponed, electionTicks, tickMs }: SilentQuorum): boolean {
  const ageMsMax = REPORT_TIMEOUTS_MAX * electionTicks * tickMs;
  return (
    ticksSincePostponed >= electionTicks &&
    reports.some(({ vitals, ageMs }) => ageMs <= ageMsMax && vitals.cpuWaitShare > OVERLOADED_WAIT_SHARE)
  );
}
