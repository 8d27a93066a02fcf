/**
 * Decides which restorable point in time ("moment") the Backups view selects for a time. `backup/archive/catalog.ts`
 * defines backup histories, bases and segments.
 */
import type { BackupHistory } from "./protocol.ts";

type Covering = Pick<BackupHistory, "id" | "periods">;

export interface BackupMoment {
  readonly history: string;
  readonly timeMs: number;
  /** False if the time is not restorable, and this is the last moment before it. */
  readonly isExact: boolean;
}

/**
 * Returns the moment for a typed time. The page shows times to the second, so a time that it shows for a snapshot or
 * for either end of a period selects that very point. Of several histories that have the time, the first wins.
 */
export function typedMoment(histories: readonly Covering[], timeMs: number): BackupMoment | undefined {
  const moments = histories.flatMap((history) => {
    const ends = history.periods.flatMap(({ from, to }) => [from.timeMs, to.timeMs]);
    return momentAt(history, ends.findLast((ms) => localSecond(ms) === localSecond(timeMs)) ?? timeMs) ?? [];
  });
  return moments.find(({ isExact }) => isExact) ?? moments.sort((a, b) => b.timeMs - a.timeMs)[0];
}

/** Returns the newest restorable moment at or before `timeMs`. */
export function momentAt({ id, periods }: Covering, timeMs: number): BackupMoment | undefined {
  const period = periods.findLast(({ from }) => from.timeMs <= timeMs);
  return period && { history: id, timeMs: Math.min(timeMs, period.to.timeMs), isExact: timeMs <= period.to.timeMs };
}

/** Compares by the local clock, which shows an hour twice when daylight saving time ends. */
function localSecond(timeMs: number): number {
  return Math.floor(timeMs / 1000) - 60 * new Date(timeMs).getTimezoneOffset();
}

/**
 * Returns the histories in which a typed time is looked up: `shown`, and then its lineage, newest first. If the newest
 * state continues `shown`, that lineage reaches up to it.
 */
export function searchedHistories<History extends Pick<BackupHistory, "id" | "lineage">>(
  { histories, heads }: { readonly histories: readonly History[]; readonly heads: readonly string[] },
  shown: History,
): History[] {
  const head = heads.length === 1 ? histories.find(({ id }) => id === heads[0]) : undefined;
  const { lineage } = head?.lineage.includes(shown.id) ? head : shown;
  return [shown, ...histories.filter(({ id }) => id !== shown.id && lineage.includes(id)).reverse()];
}
