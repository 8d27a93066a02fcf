/** What a member with damaged files tries, how often, and when it may stop for that (ADR 0060). */
import { quorumOf } from "../membership/reconfig-check.ts";

/**
 * - `outdated`: its own database, which is intact but older than the newest snapshot.
 * - `log`: an empty database, if the WAL still begins with the first entry.
 * - `peer`: another voter's database.
 * - `previous-transaction`: the tree of its own database's older meta page.
 * - `backup`: the newest state of the archive.
 */
export type DatabaseSource = "outdated" | "log" | "peer" | "previous-transaction" | "backup";

/**
 * - `memory`: a running member has written the damaged part again.
 * - `rejoin`, `restore`: all files were set aside, and the member has a new ID.
 * - `first-start`: there was no data yet.
 */
export type RepairMethod = DatabaseSource | "memory" | "rejoin" | "restore" | "first-start";

export interface Repair {
  /** Unix time. */
  readonly timeMs: number;
  readonly method: RepairMethod;
}

export const REPAIRS_MAX = 3;
const WINDOW_MS = 24 * 3_600_000;
/** A member that stays away or stays a learner for this long is not in the middle of a repair. */
const ABSENCE_MS_MAX = 120_000;
const TURN_MS = 2000;

/**
 * Local sources come before the archive, which may be slow. `own` is `unusable` if it is absent, in use or outvoted.
 */
export function databaseSources(own: "outdated" | "damaged" | "unusable"): DatabaseSource[] {
  if (own === "outdated") return ["outdated", "log", "peer", "backup"];
  return own === "damaged" ? ["log", "peer", "previous-transaction", "backup"] : ["log", "peer", "backup"];
}

/** Those of the last 24 hours. A clock that has jumped further, in either direction, forgets them. */
export function recentRepairs(repairs: readonly Repair[], nowMs: number): Repair[] {
  return repairs.filter(({ timeMs }) => Math.abs(nowMs - timeMs) < WINDOW_MS);
}

export function repeatRefusal(repairs: readonly Repair[], nowMs: number): string | undefined {
  const { length } = recentRepairs(repairs, nowMs);
  return length < REPAIRS_MAX ? undefined : `it was repaired ${length} times within 24 hours: replace the disk`;
}

export interface OtherMember {
  readonly id: bigint;
  readonly isLearner: boolean;
  /** For how long it has been connected without a break; undefined if it is not. */
  readonly connectedMs: number | undefined;
  /**
   * False if its files have vanished, or it has yet to say. Without them it stays connected, but acknowledges nothing.
   */
  readonly keepsFiles: boolean;
}

export interface StopRequest {
  readonly memberId: bigint;
  readonly isLearner: boolean;
  readonly others: readonly OtherMember[];
  /** Since the damage was found. */
  readonly waitedMs: number;
  /** It comes back with its WAL and needs no quorum for that. */
  readonly keepsId: boolean;
}

/**
 * Why a running member must not stop for its repair now. Members that are damaged together take turns in the order of
 * their IDs: the later one sees that the earlier one has gone, and waits for its return.
 */
export function stopRefusal({ memberId, isLearner, others, waitedMs, keepsId }: StopRequest): string | undefined {
  const voters = others.filter((other) => !other.isLearner);
  if (voters.length === 0) return keepsId ? undefined : "it is the only voter, and holds the last copy";
  if (isLearner) return undefined;
  const turnMs = TURN_MS * voters.filter(({ id }) => id < memberId).length;
  const connected = voters.filter(({ connectedMs }) => connectedMs !== undefined && connectedMs >= turnMs + TURN_MS);
  // One of two voters can never stop without a pause in the writes.
  const needed = Math.min(quorumOf(voters.length + 1), keepsId ? voters.length : Number.POSITIVE_INFINITY);
  // A member that gives up its ID closes its copy for good, and comes back only through a quorum that takes writes.
  const counted = keepsId ? connected : connected.filter(({ keepsFiles }) => keepsFiles);
  if (counted.length < needed) return "the other voters would have no quorum";
  if (connected.length < others.length && waitedMs < ABSENCE_MS_MAX) return "another member may be repairing itself";
  return waitedMs < turnMs ? "members with a lower ID go first" : undefined;
}
