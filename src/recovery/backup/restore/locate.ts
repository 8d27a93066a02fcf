/**
 * Finds the point in a backup history that corresponds to a time, a revision or a Raft index. It searches the "marks",
 * the timestamped points in segment headers. Needs no private key.
 *
 * A "span" is a part of a restorable period in which the clock never stepped back.
 */

import type { Archive } from "../archive/archive.ts";
import type { History } from "../archive/catalog.ts";
import { monotonicSpans, type Period } from "../archive/coverage.ts";
import { type Mark, ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { comparePositions, isMerged, logFolder, type Point, pointOf } from "../archive/object-names.ts";
import { momentText } from "../moment.ts";

/** The value to search for: a time, a revision or an index. */
export interface Goal {
  readonly axis: keyof Point;
  readonly value: number;
}

export interface Location {
  readonly history: History;
  readonly period: Period;
  readonly point: Point;
  /**
   * For a time goal: `witnessed` if the cluster was recording marks around that time, `silence` if it was not, and
   * `jump` if its clock jumped across that time.
   */
  readonly evidence: "witnessed" | "silence" | "jump";
  readonly warnings: readonly string[];
}

/** Marks further apart than this mean that the cluster was down. A running cluster records a mark every minute. */
const SILENCE_MS_MAX = 5 * 60_000;

/**
 * Returns the locations of the goal; none if the backup history does not cover it. A time can have several locations if
 * the clock stepped back.
 */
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
      // The clock may have been slow from the end of this span until after the goal, so this is a candidate too.
      else if (span.to.timeMs < goal.value && spans.slice(i + 1).some(covers))
        add({ point: span.to, evidence: "jump", warnings: [jumpWarning(span.to, goal)] });
    }
    if (goal.axis !== "timeMs" && found.length > 0) break;
  }
  return found;
}

/**
 * True if a later span ends before the goal time, or an earlier span starts after it. In that case a wrong clock
 * skipped over the goal in this span, and the state there may be days away from the wanted one.
 */
function isContradicted(spans: readonly Period[], span: Period, { value }: Goal): boolean {
  const at = spans.indexOf(span);
  return spans.some(({ from, to }, i) => (i > at && to.timeMs < value) || (i < at && from.timeMs > value));
}

/**
 * True if replay can reach the goal from this base. A base at exactly the wanted revision does not qualify, because it
 * may already hold later changes to leases and users.
 */
export function precedes(base: Point, { axis, value }: Goal): boolean {
  return axis === "revision" ? base.revision < value : base[axis] <= value;
}

/** Returns the last mark at or before a time, or the first mark that includes a revision or an index. */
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
  // If the goal is exactly the end of a segment, do not read the next segment, which may be damaged.
  const endsBefore = (next: Point): boolean => axis === "timeMs" && before.timeMs === value && isPast(next);
  let damage: ObjectError | undefined;
  const query = { history: id, from, untilIndex: span.to.index, isWanted: () => false };
  for await (const { stored, read } of readLog(archive, query)) {
    // Skip a segment after a gap. The marks in between are in a merged segment (many segments in one object) that sorts
    // later.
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
        else return { point: before, ...evidenceBetween(before, mark, goal) };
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

/** Returns the evidence and the warnings for a time between two consecutive marks. */
function evidenceBetween(before: Point, next: Mark, goal: Goal): Pick<Location, "evidence" | "warnings"> {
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
