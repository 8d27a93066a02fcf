/** Counts a plan's skipped Events and Pods, which often outnumber all its other keys. */
import type { PlanItem } from "./rules.ts";
import { skipReason } from "./stored-object.ts";

const NOUNS: ReadonlyMap<string | undefined, string> = new Map([
  ["events", "Event(s)"],
  ["pods", "Pod(s) that their controllers replace"],
]);

/** Returns the items that get a line each, and one line for the others, if there are any. */
export function listedItems(items: readonly PlanItem[]): { listed: PlanItem[]; counted: string | undefined } {
  const groups = Map.groupBy(items, ({ action, object }) =>
    action === "skip" && skipReason(object) !== undefined ? NOUNS.get(object.path?.resource) : undefined,
  );
  const counts = [...NOUNS.values()].flatMap((noun) => (groups.has(noun) ? `${groups.get(noun)!.length} ${noun}` : []));
  return { listed: groups.get(undefined) ?? [], counted: counts.join(" and ") || undefined };
}
