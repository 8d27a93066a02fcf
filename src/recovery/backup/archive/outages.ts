/**
 * Finds the outages in the backup of a standby. An outage is an interval in which it was not copying. The standby
 * caught up later, so those revisions are restorable, but the archive does not know when the source wrote them. Segment
 * names show where an outage may start (`announcesOutage`).
 *
 * Segments contain "marks", which give the time at which an index was reached. A mark has `isLate` if the standby was
 * catching up.
 */
import type { Archive } from "./archive.ts";
import type { History } from "./catalog.ts";
import type { Period } from "./coverage.ts";
import { ObjectError } from "./envelope.ts";
import { readLog } from "./log-reader.ts";
import { comparePositions, type Point, pointOf } from "./object-names.ts";

/**
 * A backup history whose restorable periods are split at each outage, for users who pick a time. Do not use it to plan
 * a restore.
 */
export type TimedHistory = Omit<History, "outageStarts"> & { readonly outages?: readonly Period[] };

/** Splits the periods of a backup history at its outages. Needs no private key. */
export async function withOutages(archive: Archive, { outageStarts = [], ...history }: History): Promise<TimedHistory> {
  const periods: Period[] = [];
  const outages: Period[] = [];
  for (const period of history.periods) {
    let { from } = period;
    for (const start of outageStarts) {
      if (comparePositions(start, from) < 0 || comparePositions(start, period.to) >= 0) continue;
      const end = await lastLateMark(archive, history.id, { from: start, to: period.to });
      if (end === undefined) continue;
      const earlier = outages.at(-1);
      // Several segments may announce the same outage. Extend that outage instead of adding another.
      if (earlier?.to === from && start.index === from.index) outages[outages.length - 1] = { ...earlier, to: end };
      else {
        periods.push({ from, to: start });
        outages.push({ from: start, to: end });
      }
      from = end;
    }
    const last = outages.at(-1);
    // True if the archived log ends before the standby had copied anything after the outage.
    const isCutShort = last?.to === from && from.index === period.to.index && from.revision === last.from.revision;
    if (!isCutShort || period.to.timeMs > from.timeMs) periods.push({ from, to: period.to });
  }
  return outages.length === 0 ? history : { ...history, periods, outages };
}

/**
 * Returns the last of the consecutive marks with `isLate` that directly follow `from`. The search stops at a damaged
 * segment, which `backup verify` reports.
 */
async function lastLateMark(archive: Archive, history: string, { from, to }: Period): Promise<Point | undefined> {
  let last: Point | undefined;
  for await (const { stored, read } of readLog(archive, {
    history,
    from,
    untilIndex: to.index,
    isWanted: () => false,
  })) {
    if (stored.afterIndex >= to.index) break;
    if (stored.index <= (last ?? from).index) continue;
    const segments = await read();
    if (segments instanceof ObjectError) break;
    for (const mark of segments.flatMap(({ header }) => header.marks)) {
      if (mark.index <= (last ?? from).index) continue;
      if (mark.isLate !== true) return last;
      last = pointOf(mark);
    }
  }
  return last;
}
