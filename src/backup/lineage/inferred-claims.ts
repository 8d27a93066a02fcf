/**
 * Relates histories for which no note does: those of earlier releases, and the two kinds of backup of one cluster.
 * Pure. Here a time can rule a claim out, but never makes one certain.
 */
import { CLOCK_TOLERANCE_MS, comparePositions, type Point } from "../archive/object-names.ts";
import type { Claim } from "./note.ts";
import type { Outline } from "./outline.ts";

interface Pair {
  readonly claimant: Outline;
  readonly target: Outline;
}

/** Members that began two histories of one cluster at once agree on one within this time. */
const HANDOVER_MS = 60_000;
/** A cluster that ships from its first start has done so by this index. */
const FIRST_ENTRIES = 64;
/** Half of what a restore adds to the revision by default. */
const REVISION_BUMP_MIN = 5e8;

/**
 * An entry adds at most one revision, and a cluster's first entries add none. A restore keeps the revision and begins
 * a new log, so a revision that the log cannot explain came from elsewhere.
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
 * A history of an earlier release is taken for the successor of those that had ended when it began. A later one without
 * a note began in an empty archive, as under a missing mount, and succeeds nothing.
 */
export function inferredSuccession({ claimant, target }: Pair): Claim | undefined {
  if (!claimant.isLegacy || claimant.id < target.id) return undefined;
  if (claimant.notes.some(({ kind }) => kind === "origin" || kind === "damaged")) return undefined;
  const isSameCluster = claimant.clusterId === target.clusterId;
  if (isSameCluster && claimant.kind !== target.kind) return undefined;
  const overlapMs = target.end.timeMs - claimant.first.timeMs;
  if (overlapMs > (isSameCluster ? HANDOVER_MS : 0) || target.end.timeMs > claimant.end.timeMs) return undefined;
  // The target was restored from the claimant's line, whatever the clocks said.
  if (target.first.revision > claimant.end.revision + REVISION_BUMP_MIN) return undefined;
  const continuesLog = isSameCluster && claimant.startIndex > target.startIndex && isAhead(claimant.first, target.end);
  if (beganEmpty(claimant) && !continuesLog) return undefined;
  return { history: target.id, relation: "ancestor", end: target.end, lapsesOn: "object", isUncertain: true };
}

/** Of a cluster's log and its scheduled snapshots, the one that has come further holds the newest state. */
export function inferredTwin({ claimant, target }: Pair): Claim | undefined {
  if (claimant.clusterId !== target.clusterId || claimant.kind === target.kind) return undefined;
  const order = comparePositions(claimant.end, target.end);
  if (order < 0 || (order === 0 && claimant.kind !== "log") || !isAhead(claimant.end, target.end)) return undefined;
  if (beganBelow(claimant, target) || beganBelow(target, claimant)) return undefined;
  return { history: target.id, relation: "twin", end: target.end, lapsesOn: "object" };
}

/** An empty restart repeats the cluster ID, but begins below a revision that the other history had before. */
function beganBelow({ first }: Outline, other: Outline): boolean {
  return [other.first, other.end].some(
    ({ timeMs, revision }) => first.timeMs > timeMs + CLOCK_TOLERANCE_MS && first.revision < revision,
  );
}

export function isAhead(point: Pick<Point, "index" | "revision">, of: Point): boolean {
  return point.index >= of.index && point.revision >= of.revision;
}
