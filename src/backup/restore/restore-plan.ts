/** Resolves a target to a history, a point in it and the bases to start from, or says why it cannot be restored. */
import type { Archive } from "../archive/archive.ts";
import { type Catalog, type History, listArchive } from "../archive/catalog.ts";
import type { Period } from "../archive/coverage.ts";
import type { BaseManifest } from "../archive/envelope.ts";
import { comparePositions, type Point, pointOf } from "../archive/object-names.ts";
import { momentText } from "../moment.ts";
import { ToolError } from "../tool-environment.ts";

/** At most one of the three coordinates is set. With none, the target is the newest state. */
export interface RestoreTarget {
  readonly timeMs?: number | undefined;
  readonly revision?: number | undefined;
  readonly index?: number | undefined;
  /** A history's ID, or a part of it that no other has. */
  readonly history?: string | undefined;
}

export interface RestorePlan {
  readonly history: History;
  /** Each of these leads to the target. Oldest first. */
  readonly bases: readonly BaseManifest[];
  /** Replay stops at this index, or at `untilRevision` if that comes first. */
  readonly point: Point;
  readonly untilRevision: number | undefined;
  /** Of all histories: clients may have seen any of them. */
  readonly highestRevision: number;
  readonly warnings: readonly string[];
}

/** One coordinate of a point. */
interface Goal {
  readonly axis: keyof Point;
  readonly value: number;
}

/** Members that began two histories of one cluster at once agree on one within this time. */
const HANDOVER_MS = 60_000;

/** Needs no private key. Rejects with ToolError. */
export async function planRestore(archive: Archive, target: RestoreTarget, known?: Catalog): Promise<RestorePlan> {
  const catalog = known ?? (await listArchive(archive));
  const histories = selectHistories(catalog, target.history);
  const axis = (["timeMs", "revision", "index"] as const).find((each) => target[each] !== undefined);
  const goal = axis === undefined ? undefined : { axis, value: target[axis]! };
  const { history, period } = goal === undefined ? newestPeriod(histories) : periodWith(histories, goal);
  const bases = history.bases
    .filter((base) => comparePositions(base, period.from) >= 0 && comparePositions(base, period.to) <= 0)
    .filter((base, i) => i === 0 || goal === undefined || precedes(base, goal));
  const warnings = [...history.problems];
  const point =
    goal === undefined
      ? period.to
      : await locate(archive, history, { from: bases.at(-1)!, to: period.to }, goal, warnings);
  if (goal === undefined && histories.some(({ end }) => end.timeMs > point.timeMs))
    warnings.push(`changes after ${momentText(point.timeMs)} cannot be restored: their base was never completed`);
  const highestRevision = Math.max(...catalog.histories.map(({ end }) => end.revision));
  return { history, bases, point, untilRevision: target.revision, highestRevision, warnings };
}

/** All histories, or the named one. Throws ToolError if there is none. */
export function selectHistories({ histories, problems }: Catalog, name: string | undefined): readonly History[] {
  if (name === undefined && problems.length > 0) throw new ToolError(problems.join("\n"));
  if (histories.length === 0) throw new ToolError("there is no backup at this URL");
  if (name === undefined) return histories;
  const named = histories.filter(({ id }) => id.includes(name));
  if (named.length !== 1) throw choice(`${named.length} histories match ${JSON.stringify(name)}`, histories);
  return named;
}

/** A base at the wanted revision may already hold later changes to leases and users. */
function precedes(base: Point, { axis, value }: Goal): boolean {
  return axis === "revision" ? base.revision < value : base[axis] <= value;
}

function newestPeriod(histories: readonly History[]): { history: History; period: Period } {
  const endMs = (each: History): number => (each.isEndDamaged ? each.end : each.periods.at(-1)!.to).timeMs;
  const others = histories
    .filter((each) => each.periods.length > 0 || each.isEndDamaged)
    .sort((a, b) => endMs(a) - endMs(b));
  const history = others.pop();
  if (history === undefined) throw new ToolError("the archive has no complete base yet");
  if (history.isEndDamaged)
    throw refusal("the newest state", [history], { axis: "timeMs", value: Number.POSITIVE_INFINITY });
  const rivals = others.filter((other) => {
    const overlapMs = endMs(other) - history.periods[0]!.from.timeMs;
    return other.clusterId === history.clusterId
      ? other.kind === history.kind && overlapMs > HANDOVER_MS
      : overlapMs > 0;
  });
  if (rivals.length > 0) throw choice("several histories were written at the same time", [...rivals, history]);
  return { history, period: history.periods.at(-1)! };
}

function periodWith(histories: readonly History[], goal: Goal): { history: History; period: Period } {
  const { axis, value } = goal;
  const found = histories.flatMap((history) => {
    const period = history.periods.find(({ from, to }) => from[axis] <= value && value <= to[axis]);
    return period === undefined ? [] : { history, period };
  });
  const what = axis === "timeMs" ? momentText(value) : `${axis} ${value}`;
  if (found.length === 0) throw refusal(what, histories, goal);
  if (found.length > 1)
    throw choice(
      `several histories cover ${what}`,
      found.map(({ history }) => history),
    );
  return found[0]!;
}

function refusal(what: string, histories: readonly History[], { axis, value }: Goal): ToolError {
  const ends = histories
    .flatMap(({ periods }) => periods.flatMap(({ from, to }) => [from, to]))
    .sort((a, b) => a[axis] - b[axis]);
  const nearest = { before: ends.findLast((end) => end[axis] < value), after: ends.find((end) => end[axis] > value) };
  const hints = Object.entries(nearest).flatMap(([side, point]) =>
    point ? `nearest ${side}: ${pointText(point)}` : [],
  );
  return new ToolError(
    [`${what} cannot be restored`, ...histories.flatMap(({ problems }) => problems), ...hints].join("\n  "),
  );
}

function choice(reason: string, histories: readonly History[]): ToolError {
  const lines = histories.map(({ id, end }) => `${id}, until ${pointText(end)}`);
  return new ToolError([`${reason}; choose one with --history:`, ...lines].join("\n  "));
}

export function pointText({ timeMs, revision }: Point): string {
  return `${momentText(timeMs)} (revision ${revision})`;
}

/** For a time, the last mark at or before it. For a revision or an index, the first mark that includes it. */
async function locate(
  archive: Archive,
  { id }: History,
  { from, to }: Period,
  { axis, value }: Goal,
  warnings: string[],
): Promise<Point> {
  const isPast = (point: Point): boolean => (axis === "timeMs" ? point.timeMs > value : point[axis] >= value);
  let before = pointOf(from);
  if (from[axis] === value) return before;
  for await (const segment of archive.segments(id, from)) {
    if (segment.index > to.index) break;
    // The end of a segment must stay restorable when the next one is damaged.
    if (axis === "timeMs" && before.timeMs === value && isPast(segment)) break;
    const marks = isPast(segment) ? (await archive.readSegment(segment)).header.marks : [pointOf(segment)];
    for (const mark of marks.filter(({ index }) => index >= before.index)) {
      if (!isPast(mark)) before = pointOf(mark);
      else if (axis !== "timeMs") return { ...pointOf(mark), [axis]: value };
      else {
        if ("isLate" in mark)
          warnings.push(
            `the times of the changes after revision ${before.revision} are not known exactly, and some may be older than ${momentText(value)}; use --to-revision to include them`,
          );
        return before;
      }
    }
  }
  return axis === "timeMs" ? before : { ...to, [axis]: value };
}
