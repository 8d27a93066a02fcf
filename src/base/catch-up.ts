/**
 * The progress of a lagging member that is catching up, as shown in log messages, in metrics and by `etcdctl doctor`.
 */
import { goDurationTextMs } from "./go/go-duration.ts";
import { humanBytes, progressText } from "./text/human-bytes.ts";

/**
 * The phases in order: the member receives the leader's database, verifies and opens it, and then receives the entries
 * that follow it.
 */
export const CATCH_UP_PHASES = ["database", "installing", "entries"] as const;
export type CatchUpPhase = (typeof CATCH_UP_PHASES)[number];

/** The reasons why a member may fail to catch up, each with advice on the likely cause and its remedy. */
export const CATCH_UP_PROBLEMS = {
  stalled: "It makes no progress: check its free disk space, whether its disk hangs, and its link to the leader.",
  slow: "Writes arrive faster than it takes them: give it more bandwidth, CPU or a faster disk, or write less until it has caught up.",
  snapshots:
    "It is sent one snapshot after another: read its log for a restart or a failed transfer. Otherwise the leader drops entries before the database has arrived: free disk space on the leader, raise the bandwidth, or write less until it has caught up.",
} as const;
export type CatchUpProblem = keyof typeof CATCH_UP_PROBLEMS;

/** The progress of a catch-up. Each number is undefined while it is unknown. */
export interface CatchUp {
  readonly phase: CatchUpPhase;
  readonly entriesBehind?: number | undefined;
  readonly entriesPerSecond?: number | undefined;
  readonly receivedBytes?: number | undefined;
  /** The size of the database being transferred. Unknown if the leader is stock etcd, which does not announce it. */
  readonly totalBytes?: number | undefined;
  readonly bytesPerSecond?: number | undefined;
  /** The estimated time until the current phase is complete. */
  readonly secondsLeft?: number | undefined;
  readonly problem?: CatchUpProblem | undefined;
}

export interface LogPosition {
  readonly atMs: number;
  /** The index of the member's last entry. */
  readonly index: number;
  /** The cluster's commit index. */
  readonly commitIndex: number;
}

export function entriesBehind({ index, commitIndex }: LogPosition): number {
  return Math.max(0, commitIndex - index);
}

/**
 * Estimates the progress from two samples. The time left is based on how fast the gap shrinks, because the cluster
 * keeps writing.
 */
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

/** Formats the progress, for example "receiving the database, 200 MB of 800 MB (25%), 20 MB/s, about 30s left". */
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
