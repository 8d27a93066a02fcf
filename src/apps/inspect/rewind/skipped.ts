/** Counts the skipped keys that describe the present, which often outnumber all other keys of a plan. */
import { PRESENT_REASON, skipReason } from "./present.ts";
import type { PlanItem } from "./wanted.ts";

const NOUNS: ReadonlyMap<string | undefined, string> = new Map([
  ["events", "Event(s)"],
  ["pods", "Pod(s) that their controllers replace"],
]);
const OTHERS = "other object(s) that describe the present";

export class SkippedCounts {
  readonly #counts = new Map([...NOUNS.values(), OTHERS].map((noun) => [noun, 0]));

  /** Returns false if the item needs a line of its own. */
  add({ action, reason, wanted: { object } }: PlanItem): boolean {
    const own = skipReason(object) === undefined ? undefined : NOUNS.get(object.path?.resource);
    const noun = action === "skip" ? (own ?? (reason === PRESENT_REASON ? OTHERS : undefined)) : undefined;
    if (noun !== undefined) this.#counts.set(noun, this.#counts.get(noun)! + 1);
    return noun !== undefined;
  }

  /** One line for all counted items, if there are any. */
  get text(): string | undefined {
    return (
      [...this.#counts].flatMap(([noun, count]) => (count > 0 ? `${count} ${noun}` : [])).join(" and ") || undefined
    );
  }
}
