/**
 * Reads from a backup archive which revisions were written since a time, and when. It needs no private key.
 *
 * A mark (`recovery/backup/archive/envelope.ts`) says that the revisions after the previous mark, up to its own, were
 * applied at its time. A late mark, a base and the first mark after a gap or a clock jump only say "by that time".
 */
import type { Archive, StoredSegment } from "../../../recovery/backup/archive/archive.ts";
import type { Catalog, History } from "../../../recovery/backup/archive/catalog.ts";
import { type Mark, ObjectError } from "../../../recovery/backup/archive/envelope.ts";
import { readLog } from "../../../recovery/backup/archive/log-reader.ts";
import type { Point } from "../../../recovery/backup/archive/object-names.ts";
import { parentOf } from "../../../recovery/backup/lineage/lineage.ts";
import type { Restore, Stamp, WindowTimes } from "../source/source.ts";
import { ancestorsOf } from "../source/timeline.ts";

/** Reads the times of backup history `id`, and of those that it was restored from. */
export async function windowTimes(
  archive: Archive,
  { histories, lineage }: Catalog,
  { id, sinceMs }: { readonly id: string; readonly sinceMs: number },
): Promise<WindowTimes> {
  let stamps: Stamp[] = [];
  const restores: Restore[] = [];
  let newest: Pick<WindowTimes, "end" | "isEndExact"> | undefined;
  for (const { outline, revisionMax } of ancestorsOf(lineage, id)) {
    const history = histories.find((each) => each.id === outline.id);
    if (history === undefined) continue;
    const { before, own, ...end } = await historyTimes(archive, history, sinceMs);
    newest ??= end;
    const parent = parentOf(outline);
    // A later backup history of the same log may overlap this one, and its first stamp is only a bound.
    const limit = Math.min(revisionMax, stamps[0]?.revision ?? revisionMax);
    const kept = own
      .filter(({ revision }, i) => revision > (parent?.revision ?? 0) && (own[i - 1]?.revision ?? 0) < limit)
      .map((stamp) => (stamp.revision > limit ? { ...stamp, revision: limit } : stamp));
    stamps = kept.concat(stamps);
    if (before !== undefined) return { before: Math.min(before, limit), stamps, restores, ...newest };
    const earlier = lineage.outlines.find((each) => each.id === parent?.history);
    if (parent && earlier) restores.push({ revision: parent.revision, end: earlier.end, start: outline.first });
  }
  const { end } = lineage.outlines.find((each) => each.id === id)!;
  return { before: undefined, stamps, restores, end, isEndExact: false, ...newest };
}

async function historyTimes(
  archive: Archive,
  { id, bases, kind, end: listedEnd }: History,
  sinceMs: number,
): Promise<Pick<WindowTimes, "before" | "end" | "isEndExact"> & { readonly own: readonly Stamp[] }> {
  const own: Stamp[] = [];
  let before: number | undefined;
  let end: Point | undefined;
  let isEndExact = false;
  let isInWindow = false;
  const add = (mark: Mark, isExact: boolean): void => {
    const { revision, timeMs } = mark;
    // Once the window has begun, a clock that goes back does not end it.
    isInWindow ||= timeMs >= sinceMs;
    if (!isInWindow) before = revision;
    else if (revision > (own.at(-1)?.revision ?? before ?? 0)) own.push({ revision, timeMs, isExact });
    end = mark;
    isEndExact = isExact;
  };
  if (kind === "snapshots") for (const base of bases) add(base, false);
  else {
    const inWindow = bases.findIndex(({ timeMs }) => timeMs >= sinceMs);
    const base = bases[(inWindow < 0 ? bases.length : inWindow) - 1];
    if (base !== undefined) add(base, false);
    const isWanted = ({ timeMs }: StoredSegment): boolean => timeMs >= sinceMs;
    const from = { index: base?.index ?? 0, timeMs: 0 };
    for await (const { stored, read } of readLog(archive, {
      history: id,
      from,
      untilIndex: listedEnd.index,
      isWanted,
    })) {
      if (stored.index < (end?.index ?? 0)) continue;
      // The archive may have grown since it was listed.
      if (stored.index > listedEnd.index && end !== undefined && end.index >= listedEnd.index) break;
      if (!isInWindow && !isWanted(stored)) {
        add(stored, true);
        continue;
      }
      const segments = await read();
      // The name of a damaged segment still bounds the times of its revisions.
      if (segments instanceof ObjectError) add(stored, false);
      else
        for (const { afterIndex, header } of segments)
          for (const mark of header.marks) {
            const reached = end?.index ?? -1;
            if (mark.index >= reached && mark.index <= listedEnd.index)
              add(mark, afterIndex <= reached && !mark.isLate && !mark.isAfterJump);
          }
    }
  }
  return { before, own, end: end ?? listedEnd, isEndExact };
}
