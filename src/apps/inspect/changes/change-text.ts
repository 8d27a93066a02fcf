/** How etcdctl and the console show what is known of a change's time and field manager. */
import type { ListedChange } from "./describe-change.ts";

export interface ShownTime {
  /** Empty for an exact time. */
  readonly sign: "" | "~" | "<" | ">";
  readonly timeMs: number;
}

const MEANINGS = {
  "~": "~ the second that the object itself states",
  "<": "< at some time before",
  ">": "> at some time after",
  "?": "? wrote the object in that second, but maybe not this change",
} as const;

export function shownTime({ timeMs, objectTimeMs, timeMsMin, timeMsMax }: ListedChange): ShownTime | undefined {
  if (timeMs !== undefined) return { sign: "", timeMs };
  if (objectTimeMs !== undefined) return { sign: "~", timeMs: objectTimeMs };
  if (timeMsMax !== undefined) return { sign: "<", timeMs: timeMsMax };
  return timeMsMin === undefined ? undefined : { sign: ">", timeMs: timeMsMin };
}

export function managerText({ manager, possibleManagers, hasManager }: ListedChange): string {
  return manager ?? possibleManagers?.map((each) => `${each}?`).join(",") ?? (hasManager ? "unknown" : "-");
}

/** Adds the meaning of each sign that a change is shown with. */
export function addToLegend(legend: Set<string>, change: ListedChange): void {
  const sign = shownTime(change)?.sign;
  if (sign) legend.add(MEANINGS[sign]);
  if (change.possibleManagers !== undefined) legend.add(MEANINGS["?"]);
}
