/**
 * Infers which backup history supersedes which when no lineage note records it: for histories written by earlier
 * releases, and for the log and the scheduled snapshots of one cluster ("twins"). `lineage.ts` defines claims.
 * Timestamps can rule out a claim, but never make one certain. These functions are pure.
 */
import { CLOCK_TOLERANCE_MS, comparePositions, type Point } from "../archive/object-names.ts";
import type { Claim } from "./note.ts";
import type { Outline } from "./outline.ts";

interface Pair {
  readonly claimant: Outline;
  readonly target: Outline;
}

/** If members start two backup histories for one cluster at once, they settle on one of them within this time. */
const HANDOVER_MS = 60_000;
/** If a cluster is backed up from its first start, its backup history starts at or before this Raft index. */
const FIRST_ENTRIES = 64;
/** Half of the amount by which a restore raises the revision by default. */
const REVISION_BUMP_MIN = 5e8;

/**
 * True if the revision is too high for the Raft index, which indicates a restore. An entry adds at most one revision,
 * and a cluster's first entries add none, whereas a restore keeps the revision and starts a new Raft log.
 */
export function looksRestored({ index, revision }: Pick<Point, "index" | "revision">): boolean {
  return revision > 1 && revision >= index - 2;
}

export function beganEmpty({ notes, kind, first, startIndex }: Outline): boolean {
  const origin = notes.find((note) => note.kind === "origin");
  if (origin !== undefined) return origin.beganEmpty === true;
  return !looksRestored(first) && (first.revision <= 1 || kind === "snapshots" || startIndex <= FIRST_ENTRIES);
}

/**
 * Assumes that a backup history written by an earlier release supersedes the histories that had ended when it started.
 * This does not apply to later releases: they omit the note only if the archive looked empty, as with a missing mount,
 * and such a history supersedes nothing.
 */
export function inferredSuccession({ claimant, target }: Pair): Claim | undefined {
  if (!claimant.isLegacy || claimant.id < target.id) return undefined;
  if (claimant.notes.some(({ kind }) => kind === "origin" || kind === "damaged")) return undefined;
  const isSameCluster = claimant.clusterId === target.clusterId;
  if (isSameCluster && claimant.kind !== target.kind) return undefined;
  const overlapMs = target.end.timeMs - claimant.first.timeMs;
  if (overlapMs > (isSameCluster ? HANDOVER_MS : 0) || target.end.timeMs > claimant.end.timeMs) return undefined;
  // If the target's revision is this much higher, the target was restored from the claimant or from one of its
  // successors, whatever the clocks say.
  if (target.first.revision > claimant.end.revision + REVISION_BUMP_MIN) return undefined;
  const continuesLog = isSameCluster && claimant.startIndex > target.startIndex && isAhead(claimant.first, target.end);
  if (beganEmpty(claimant) && !continuesLog) return undefined;
  return { history: target.id, relation: "ancestor", end: target.end, lapsesOn: "object", isUncertain: true };
}

/**
 * Of a cluster's log history and its scheduled snapshots, the one that is further ahead holds the newest state and
 * supersedes the other.
 */
export function inferredTwin({ claimant, target }: Pair): Claim | undefined {
  if (claimant.clusterId !== target.clusterId || claimant.kind === target.kind) return undefined;
  const order = comparePositions(claimant.end, target.end);
  if (order < 0 || (order === 0 && claimant.kind !== "log") || !isAhead(claimant.end, target.end)) return undefined;
  if (beganBelow(claimant, target) || beganBelow(target, claimant)) return undefined;
  return { history: target.id, relation: "twin", end: target.end, lapsesOn: "object" };
}

/**
 * True if the first backup history started later than a point of `other`, but at a lower revision. That indicates a
 * cluster that restarted without data under the same cluster ID.
 */
function beganBelow({ first }: Outline, other: Outline): boolean {
  return [other.first, other.end].some(
    ({ timeMs, revision }) => first.timeMs > timeMs + CLOCK_TOLERANCE_MS && first.revision < revision,
  );
}

export function isAhead(point: Pick<Point, "index" | "revision">, of: Point): boolean {
  return point.index >= of.index && point.revision >= of.revision;
}
