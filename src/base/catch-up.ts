/** A member that is catching up, as the log, the metrics and doctor describe it. */
import { goDurationTextMs } from "./go/go-duration.ts";
import { humanBytes, progressText } from "./text/human-bytes.ts";

/** The member receives the leader's database, checks and opens it, and then takes the entries that follow it. */
export const CATCH_UP_PHASES = ["database", "installing", "entries"] as const;
export type CatchUpPhase = (typeof CATCH_UP_PHASES)[number];

/** Why a member is not gaining, each with the likely cause and its remedy. */
export const CATCH_UP_PROBLEMS = {
  stalled: "It makes no progress: check its free disk space, whether its disk hangs, and its link to the leader.",
  slow: "Writes arrive faster than it takes them: give it more bandwidth, CPU or a faster disk, or write less until it has caught up.",
  snapshots:
    "It is sent one snapshot after another: read its log for a restart or a failed transfer. Otherwise the leader drops entries before the database has arrived: free disk space on the leader, raise the bandwidth, or write less until it has caught up.",
} as const;
export type CatchUpProblem = keyof typeof CATCH_UP_PROBLEMS;

/** A figure is undefined while it is unknown. */
export interface CatchUp {
  readonly phase: CatchUpPhase;
  readonly entriesBehind?: number | undefined;
  readonly entriesPerSecond?: number | undefined;
  readonly receivedBytes?: number | undefined;
  /** A stock leader does not announce it. */
  readonly totalBytes?: number | undefined;
  readonly bytesPerSecond?: number | undefined;
  /** Until the end of this phase. */
  readonly secondsLeft?: number | undefined;
  readonly problem?: CatchUpProblem | undefined;
}

export interface LogPosition {
  readonly atMs: number;
  /** The member's last entry. */
  readonly index: number;
  /** The cluster's. */
  readonly commitIndex: number;
}

export function entriesBehind({ index, commitIndex }: LogPosition): number {
  return Math.max(0, commitIndex - index);
}

/** The time left follows from how fast the gap shrinks, since the cluster goes on writing. */
export function estimateEntries({ from, to }: Record<"from" | "to", LogPosition>): CatchUp {
  const seconds = (to.atMs - from.atMs) / 1000;
  const gained = entriesBehind(from) - entriesBehind(to);
  return {
    phase: "entries",
    entriesBehind: entriesBehind(to),
    entriesPerSecond: seconds > 0 ? Math.max(0, to.index - from.index) / seconds : undefined,
    secondsLeft: seconds > 0 && gained > 0 ? (entriesBehind(to) * seconds) / gained : undefined,
  };
}

/** "receiving the database, 200 MB of 800 MB (25%), 20 MB/s, about 30s left". */
export function catchUpText(catchUp: CatchUp): string {
  const { phase, entriesPerSecond, receivedBytes, totalBytes, bytesPerSecond, secondsLeft } = catchUp;
  if (phase === "installing") return "installing the database";
  const parts = [phase === "database" ? "receiving the database" : `${catchUp.entriesBehind ?? 0} entries behind`];
  if (receivedBytes !== undefined)
    parts.push(totalBytes === undefined ? humanBytes(receivedBytes) : progressText({ receivedBytes, totalBytes }));
  if (bytesPerSecond !== undefined) parts.push(`${humanBytes(Math.round(bytesPerSecond))}/s`);
  if (entriesPerSecond !== undefined) parts.push(`${Math.ceil(entriesPerSecond)} entries/s`);
  if (secondsLeft !== undefined) parts.push(`about ${goDurationTextMs(Math.ceil(secondsLeft) * 1000)} left`);
  return parts.join(", ");
}
