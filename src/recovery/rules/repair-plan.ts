/**
 * The policy for repairing a member with damaged files: which sources it tries, how often, and when it may stop serving
 * for a repair (ADR 0060).
 */
import { quorumOf } from "../../etcd/state/membership/reconfig-check.ts";

/**
 * Where a replacement database comes from.
 * - `outdated`: the member's own database, which is intact but older than the newest snapshot.
 * - `log`: an empty database, if the WAL still starts with the first entry.
 * - `peer`: another voter's database.
 * - `previous-transaction`: the tree of the older meta page in the member's own database.
 * - `backup`: the newest state of the backup archive.
 */
export type DatabaseSource = "outdated" | "log" | "peer" | "previous-transaction" | "backup";

/**
 * How a member was repaired: with a replacement database, or in one of these ways.
 * - `memory`: the running member rewrote the damaged part from memory.
 * - `rejoin`, `restore`: all files were moved aside, and the member has a new ID.
 * - `first-start`: there was no data yet.
 */
export type RepairMethod = DatabaseSource | "memory" | "rejoin" | "restore" | "first-start";

export interface Repair {
  /** The Unix time of the repair. */
  readonly timeMs: number;
  readonly method: RepairMethod;
}

const REPAIRS_MAX = 3;
const WINDOW_MS = 24 * 3_600_000;
/**
 * How long a repair waits for another member that is disconnected or is a learner. After this, that member is no longer
 * assumed to be repairing itself.
 */
const ABSENCE_MS_MAX = 120_000;
const TURN_MS = 2000;
/** A voter that has been connected for this long without serving is taken to be stuck in its start. */
const START_MS_MAX = 10_000;

/**
 * Returns the sources to try, in order. The backup archive comes last, because it may be slow. `own` is the state of
 * the member's own database: `unusable` if it is missing or in use, and `outvoted` if its data differs from the
 * majority's.
 */
export function databaseSources(own: "outdated" | "damaged" | "unusable" | "outvoted"): DatabaseSource[] {
  // After a start from a copy, the member's own log may be what differs.
  if (own === "outvoted") return ["peer", "log", "backup"];
  if (own === "outdated") return ["outdated", "log", "peer", "backup"];
  return own === "damaged" ? ["log", "peer", "previous-transaction", "backup"] : ["log", "peer", "backup"];
}

/**
 * Returns the repairs within 24 hours of now. If the clock jumps further than that in either direction, earlier repairs
 * no longer count.
 */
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
  /** How long the member has been continuously connected, or undefined if it is not connected. */
  readonly connectedMs: number | undefined;
  /**
   * False if the member's data files have vanished, or it has not reported on them yet. Without its files a member
   * stays connected, but acknowledges nothing.
   */
  readonly keepsFiles: boolean;
  /** False if the member reports that it serves no clients, as during its start. */
  readonly isServing: boolean;
}

export interface StopRequest {
  readonly memberId: bigint;
  readonly isLearner: boolean;
  readonly others: readonly OtherMember[];
  /** The time since the damage was found. */
  readonly waitedMs: number;
  /** True if the member keeps its ID and its WAL, so that it needs no quorum to come back. */
  readonly keepsId: boolean;
}

/**
 * Returns the reason why a running member must not stop for its repair now, or undefined if it may. Members that are
 * damaged at the same time take turns in ID order: a later member sees that an earlier one has disconnected, and waits
 * for it to return.
 */
export function stopRefusal({ memberId, isLearner, others, waitedMs, keepsId }: StopRequest): string | undefined {
  const voters = others.filter((other) => !other.isLearner);
  if (voters.length === 0) return keepsId ? undefined : "it is the only voter, and holds the last copy";
  if (isLearner) return undefined;
  const turnMs = TURN_MS * voters.filter(({ id }) => id < memberId).length;
  const connected = voters.filter(({ connectedMs }) => connectedMs !== undefined && connectedMs >= turnMs + TURN_MS);
  // A voter's proof of its state may need this member's hash, which needs the repair (ADR 0067). If no other voter
  // serves, there is no service that waiting would protect.
  const present = voters.filter(({ connectedMs }) => connectedMs !== undefined);
  const areAllStuck = present.every(
    ({ isServing, connectedMs }) => !isServing && connectedMs! >= START_MS_MAX + turnMs,
  );
  if (keepsId && present.length > 0 && areAllStuck) return undefined;
  // With two voters, stopping one always pauses writes. Allow it if the member keeps its ID.
  const needed = Math.min(quorumOf(voters.length + 1), keepsId ? voters.length : Number.POSITIVE_INFINITY);
  // A member that gives up its ID discards its data for good, and can rejoin only through a quorum that can write. So
  // count only voters that have their files.
  const counted = keepsId ? connected : connected.filter(({ keepsFiles }) => keepsFiles);
  if (counted.length < needed) return "the other voters would have no quorum";
  if (connected.length < others.length && waitedMs < ABSENCE_MS_MAX) return "another member may be repairing itself";
  return waitedMs < turnMs ? "members with a lower ID go first" : undefined;
}
