/** Finds the point of a history that a time, a revision or an index names. Needs no private key. */

import type { Archive } from "../archive/archive.ts";
import type { History } from "../archive/catalog.ts";
import { monotonicSpans, type Period } from "../archive/coverage.ts";
import { type Mark, ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { comparePositions, isMerged, logFolder, type Point, pointOf } from "../archive/object-names.ts";
import { momentText } from "../moment.ts";

/** One coordinate of a point. */
export interface Goal {
  readonly axis: keyof Point;
  readonly value: number;
}

export interface Location {
  readonly history: History;
  readonly period: Period;
  readonly point: Point;
  /** For a time: whether the cluster was seen running then, was silent, or its clock only jumped across it. */
  readonly evidence: "witnessed" | "silence" | "jump";
  readonly warnings: readonly string[];
}

/** A running cluster leaves a mark every minute. */
const SILENCE_MS_MAX = 5 * 60_000;

/** Empty if the history does not cover the goal. A time can have several locations if the clock went back. */
export async function locations(archive: Archive, history: History, goal: Goal): Promise<Location[]> {
  const found: Location[] = [];
  const covers = ({ from, to }: Period): boolean => from[goal.axis] <= goal.value && goal.value <= to[goal.axis];
  const periods = history.periods.map((period) => ({
    period,
    spans: goal.axis === "timeMs" ? monotonicSpans(period, history.clockSteps) : [period],
  }));
  const allSpans = periods.flatMap(({ spans }) => spans);
  for (const { period, spans } of periods) {
    for (const [i, span] of spans.entries()) {
      const add = (location: Omit<Location, "history" | "period">): void => {
        if (location.evidence === "witnessed" || !isContradicted(allSpans, span, goal))
          found.push({ history, period, ...location });
      };
      if (covers(span)) add(await locate(archive, history, span, goal));
      // The clock may have been behind from here until after the goal.
      else if (span.to.timeMs < goal.value && spans.slice(i + 1).some(covers))
        add({ point: span.to, evidence: "jump", warnings: [jumpWarning(span.to, goal)] });
    }
    if (goal.axis !== "timeMs" && found.length > 0) break;
  }
  return found;
}

/**
 * Whether a later span ends before the time, or an earlier one begins after it. A wrong clock has then skipped the time
 * in this span, and the state at that place may be days away from the wanted one.
 */
function isContradicted(spans: readonly Period[], span: Period, { value }: Goal): boolean {
  const at = spans.indexOf(span);
  return spans.some(({ from, to }, i) => (i > at && to.timeMs < value) || (i < at && from.timeMs > value));
}

/** A base at the wanted revision may already hold later changes to leases and users. */
export function precedes(base: Point, { axis, value }: Goal): boolean {
  return axis === "revision" ? base.revision < value : base[axis] <= value;
}

/** For a time, the last mark at or before it. For a revision or an index, the first mark that includes it. */
async function locate(
  archive: Archive,
  { id, bases }: History,
  span: Period,
  goal: Goal,
): Promise<Omit<Location, "history" | "period">> {
  const { axis, value } = goal;
  const exactly = (point: Point) => ({ point, evidence: "witnessed" as const, warnings: [] });
  const isPast = (point: Point): boolean => (axis === "timeMs" ? point.timeMs > value : point[axis] >= value);
  const isInSpan = (base: Point): boolean =>
    comparePositions(base, span.from) >= 0 && comparePositions(base, span.to) <= 0 && base[axis] >= span.from[axis];
  const from = bases.findLast((base) => isInSpan(base) && precedes(base, goal)) ?? span.from;
  let before = pointOf(from);
  if (from[axis] === value) return exactly(before);
  // The end of a segment must stay restorable when the next one is damaged.
  const endsBefore = (next: Point): boolean => axis === "timeMs" && before.timeMs === value && isPast(next);
  let damage: ObjectError | undefined;
  const query = { history: id, from, untilIndex: span.to.index, isWanted: () => false };
  for await (const { stored, read } of readLog(archive, query)) {
    // A merged segment, later in key order, has the marks before this one.
    if (stored.afterIndex > before.index) continue;
    if (stored.index > span.to.index && !isMerged(stored)) break;
    if (endsBefore(stored) && !isMerged(stored)) return exactly(before);
    const segments = isPast(stored) || stored.index > span.to.index ? await read() : undefined;
    if (segments instanceof ObjectError) {
      if (endsBefore(stored)) return exactly(before);
      damage ??= segments;
      continue;
    }
    for (const segment of segments ?? [{ ...stored, header: { marks: [pointOf(stored)] } }]) {
      if (comparePositions(segment, from) < 0 || segment.index > span.to.index) continue;
      if (endsBefore(segment)) return exactly(before);
      for (const mark of segment.header.marks.filter(({ index }) => index >= before.index)) {
        if (!isPast(mark)) before = pointOf(mark);
        else if (axis !== "timeMs") return exactly({ ...pointOf(mark), [axis]: value });
        else return { point: before, ...judged(before, mark, goal) };
      }
    }
  }
  if (damage !== undefined) throw damage;
  if (before.index < span.to.index)
    throw new ObjectError(
      logFolder(id),
      `missing log segment with entry ${before.index + 1}; it may have expired meanwhile`,
    );
  return exactly(axis === "timeMs" ? before : { ...span.to, [axis]: value });
}

/** For a time between two neighbouring marks. */
function judged(before: Point, next: Mark, goal: Goal): Pick<Location, "evidence" | "warnings"> {
  if (next.isAfterJump) return { evidence: "jump", warnings: [jumpWarning(before, goal)] };
  if (!next.isLate)
    return { evidence: next.timeMs - before.timeMs > SILENCE_MS_MAX ? "silence" : "witnessed", warnings: [] };
  return {
    evidence: "silence",
    warnings: [
      `the times of the changes after revision ${before.revision} are not known exactly, and some may be older than ${momentText(goal.value)}; use --to-revision to include them`,
    ],
  };
}

function jumpWarning({ revision }: Point, { value }: Goal): string {
  return `the clock jumped after revision ${revision}, so later changes may be older than ${momentText(value)}; use --to-revision to include them`;
}
