/** Formats numbers, times and names for display. */
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { localTimeText } from "../backup-moment.ts";
import { nameText } from "../key-names.ts";
import type { Member, Moment } from "../protocol.ts";

const NUMBER = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });

export function numberText(value: number): string {
  return NUMBER.format(value);
}

export function bytesText(bytes: number): string {
  return humanBytes(Math.round(bytes));
}

export function percentText(fraction: number): string {
  return fraction < 0.01 ? "<1%" : `${Math.floor(100 * fraction)}%`;
}

export function counted(count: number, noun: string): string {
  return `${numberText(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** Formats a timestamp in local time, such as `2027-01-31 14:05:00`. */
export function dateTimeText(timeMs: number): string {
  return localTimeText(timeMs, "second");
}

/** For a write or a moment of the backup, which the milliseconds tell from the others of its second. */
export function exactTimeText(timeMs: number): string {
  return localTimeText(timeMs, "millisecond");
}

export function timeText(timeMs: number): string {
  return dateTimeText(timeMs).slice(11);
}

export function momentText({ revision, timeMs }: Moment): string {
  if (timeMs === undefined) return revision === undefined ? "the latest revision" : `revision ${revision}`;
  return `the backup of ${exactTimeText(timeMs)}${revision === undefined ? "" : ` at revision ${revision}`}`;
}

export function durationText(seconds: number): string {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${numberText(seconds / 3600)} h` : `${numberText(seconds / 86_400)} days`;
}

export function memberName({ name, id }: Member): string {
  return nameText(name) || id;
}
