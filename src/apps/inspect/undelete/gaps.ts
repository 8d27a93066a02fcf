/**
 * Judges whether consecutive deletions were one act, such as a loop or `kubectl delete --all`. etcd records neither a
 * client nor a time, so the evidence is what else was written in between, the order of the keys, and the times that a
 * backup or Kubernetes' leases give. Without clear evidence, a gap is `unclear`, and the user chooses.
 */
import { rankOf } from "../rank.ts";
import { folderOf } from "../rewind/read-keys.ts";
import { isContainer } from "../rewind/resources.ts";
import { commonFolder, type Lifetime, type Period, type Timeline } from "./timeline.ts";

/** The roots of the deletions that began at one revision. */
export interface Step {
  readonly revision: number;
  readonly roots: readonly Lifetime[];
  /** How this step relates to the one before it. The first is `apart`. */
  readonly gap: "together" | "unclear" | "apart";
  /** The number of unrelated writes since the step before it. */
  readonly distance: number;
}

/** A loop that starts a program for each key takes well under this for one. */
const PAUSE_MS = 4000;
export const APART_MS: number = 10 * 60_000;
/** So many background writes weigh as much as one write by a user. */
const BACKGROUND_WRITES = 50;
/** A loop on a busy cluster: its gaps may differ by this factor, and have this many unrelated writes. */
const SWEEP = { factor: 4, distanceMax: 200, sample: 4 };
/** Controllers update a status or two while kubectl deletes a list. */
const STATUS_WRITES = 2;

/** Groups roots that are ordered by their start. Edits of the keys that `isNear` accepts interrupt an act. */
export function stepsOf(timeline: Timeline, roots: readonly Lifetime[], isNear: (key: string) => boolean): Step[] {
  const groups = [...Map.groupBy(roots, ({ start }) => start)];
  const steps = groups.map(
    ([revision, each], i): Step => ({
      revision,
      roots: each,
      gap: "apart",
      distance: i === 0 ? 0 : unrelatedWrites(timeline, { from: groups[i - 1]![0], to: revision }),
    }),
  );
  return steps.map((step, i) => (i === 0 ? step : { ...step, gap: gapBefore(timeline, { steps, i, isNear }) }));
}

/** Splits steps into the series that were certainly one act each. */
export function seriesOf(steps: readonly Step[]): Step[][] {
  const series: Step[][] = [];
  for (const step of steps) {
    if (step.gap === "together") series.at(-1)!.push(step);
    else series.push([step]);
  }
  return series;
}

/** Counts the writes strictly between two revisions that are not part of any deletion. */
export function unrelatedWrites({ deleting, background }: Timeline, { from, to }: Period): number {
  if (to <= from + 1) return 0;
  const count = (revisions: readonly number[]): number =>
    rankOf(revisions, (each) => each >= to) - rankOf(revisions, (each) => each > from);
  const quiet = count(background);
  return to - from - 1 - count(deleting) - quiet + Math.floor(quiet / BACKGROUND_WRITES);
}

/** True if so much time is known to lie between two revisions that they belong to separate acts. */
export function areApart(timeline: Timeline, period: Period): boolean {
  return elapsedMs(timeline, period) > APART_MS;
}

/** True if a deletion at the end of this period cannot be `together` with one before its start. */
export function isBreak(timeline: Timeline, period: Period): boolean {
  return elapsedMs(timeline, period) > PAUSE_MS || unrelatedWrites(timeline, period) > SWEEP.distanceMax;
}

interface Position {
  readonly steps: readonly Step[];
  readonly i: number;
  readonly isNear: (key: string) => boolean;
}

function gapBefore(timeline: Timeline, position: Position): Step["gap"] {
  const { steps, i, isNear } = position;
  const [earlier, step] = [steps[i - 1]!, steps[i]!];
  const between = { from: earlier.revision, to: step.revision };
  const ended = earlier.roots.reduce((last, { end }) => Math.max(last, end), 0);
  if (areApart(timeline, { from: ended, to: step.revision })) return "apart";
  const { edits } = timeline;
  let isEdited = false;
  for (let at = rankOf(edits, ({ revision }) => revision > between.from); !isEdited && at < edits.length; at++) {
    if (edits[at]!.revision >= between.to) break;
    isEdited = isNear(edits[at]!.key);
  }
  const isPaused = isEdited || elapsedMs(timeline, between) > PAUSE_MS;
  const isAdjacent = !isPaused && step.distance === 0;
  if (step.roots.every(hasOwnStart)) {
    // Only a series that runs up to it suggests one act, as when a manifest lists the Namespace last.
    const isSeries = earlier.roots.length > 1 || (i > 1 && earlier.distance === 0);
    if (!step.roots[0]!.isObserved || !earlier.roots.every(isContainer))
      return isAdjacent && isSeries ? "unclear" : "apart";
  }
  // A range deletion would have taken the single key that went before it, so that was no part of the same sweep.
  if (earlier.roots.length === 1 && step.roots.length > 1) {
    const folder = commonFolder(step.roots.map(({ key }) => key));
    if (earlier.roots[0]!.key.startsWith(folder)) return isAdjacent ? "unclear" : "apart";
  }
  if (isAdjacent || (!isPaused && isSweep(position))) return "together";
  return "unclear";
}

/** True if the start of this deletion is known without its neighbours, or is where the source's history ends. */
function hasOwnStart(root: Lifetime): boolean {
  return !root.isObserved || (isContainer(root) && root.start < root.end);
}

/** True if keys went in the order in which they are listed, at a steady pace. */
function isSweep({ steps, i }: Position): boolean {
  const ascends = (at: number): boolean => at > 0 && steps[at - 1]!.roots.at(-1)!.key < steps[at]!.roots[0]!.key;
  const { distance, roots } = steps[i]!;
  if (!ascends(i) || distance > SWEEP.distanceMax) return false;
  const isOneList = roots[0]!.path !== undefined && folderOf(roots[0]!.key) === folderOf(steps[i - 1]!.roots[0]!.key);
  if (isOneList && distance <= STATUS_WRITES) return true;
  // Compare with the following gaps, so that slow earlier deletions do not vouch for each other's link to a fast loop.
  const direction = i + 1 < steps.length ? 1 : -1;
  const pace: number[] = [];
  for (let at = i + direction; at < steps.length && ascends(at) && pace.length < SWEEP.sample; at += direction)
    pace.push(steps[at]!.distance);
  return distance <= SWEEP.factor * (pace.sort((a, b) => a - b)[(pace.length - 1) >> 1] ?? 0);
}

/** Returns the time that has at least passed between two revisions. */
function elapsedMs({ clock }: Timeline, { from, to }: Period): number {
  const first = rankOf(clock, ({ revision }) => revision >= from);
  const last = rankOf(clock, ({ revision }) => revision > to) - 1;
  return first < last ? clock[last]!.timeMs - clock[first]!.timeMs : 0;
}

export function rootsOf(steps: readonly Step[]): Lifetime[] {
  return steps.flatMap(({ roots }) => roots);
}
