/**
 * Decides which restorable point in time ("moment") the Backups view selects for a time.
 * `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments.
 */
import { parseMoment } from "../../recovery/backup/moment.ts";
import type { BackupHistory } from "./protocol.ts";

type Covering = Pick<BackupHistory, "id" | "periods">;

export interface BackupMoment {
  readonly history: string;
  readonly timeMs: number;
  /** False if the time is not restorable, and this is the last moment before it. */
  readonly isExact: boolean;
}

/** The first and the last millisecond that a typed time stands for. */
export interface TypedTime {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Parses what `--at` takes. A time without a fraction stands for its whole second. Throws ToolError. */
export function parseTypedTime(text: string, nowMs: number): TypedTime {
  const fromMs = parseMoment(text, nowMs);
  return { fromMs, toMs: fromMs % 1000 !== 0 || /[.,]\d/.test(text) ? fromMs : fromMs + 999 };
}

/**
 * Returns the last moment of a typed time, so that it has whatever the page has shown with that time: a write, a
 * snapshot or the end of a period. Of several histories that have the time, the first wins.
 */
export function typedMoment(histories: readonly Covering[], { fromMs, toMs }: TypedTime): BackupMoment | undefined {
  const moments = histories.flatMap((history) => {
    const moment = momentAt(history, toMs);
    return moment ? { ...moment, isExact: moment.timeMs >= fromMs } : [];
  });
  return moments.find(({ isExact }) => isExact) ?? moments.sort((a, b) => b.timeMs - a.timeMs)[0];
}

/** Returns the newest restorable moment at or before `timeMs`. */
export function momentAt({ id, periods }: Covering, timeMs: number): BackupMoment | undefined {
  const period = periods.findLast(({ from }) => from.timeMs <= timeMs);
  return period && { history: id, timeMs: Math.min(timeMs, period.to.timeMs), isExact: timeMs <= period.to.timeMs };
}

/**
 * Formats a time by the local clock, such as `2027-01-31 14:05:00.250`, so that {@link parseTypedTime} reads it back.
 * That clock shows an hour twice when daylight saving time ends, so the second one gets its offset.
 */
export function localTimeText(timeMs: number, unit: "second" | "millisecond"): string {
  const offsetMs = -60_000 * new Date(timeMs).getTimezoneOffset();
  const local = new Date(timeMs + offsetMs);
  if (Number.isNaN(local.getTime())) return "an invalid time";
  const text = local.toISOString().slice(0, -1);
  const isRepeated = Date.parse(text) < Math.floor(timeMs);
  const offset = ` ${offsetMs < 0 ? "-" : "+"}${new Date(Math.abs(offsetMs)).toISOString().slice(11, 16)}`;
  return text.slice(0, unit === "second" ? -4 : undefined).replace("T", " ") + (isRepeated ? offset : "");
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
