/** Decides which keys an undelete from one revision covers: the selected ones, and those that deletions tie to them. */

import { isContainer } from "../rewind/resources.ts";
import type { Deletions } from "./deletions.ts";
import type { Lifetime } from "./timeline.ts";

export interface Reach {
  readonly revision: number;
  readonly selects: (lifetime: Lifetime) => boolean;
  /**
   * Whether a selected object brings the other objects of the Namespace or definition that it went with. `absent` means
   * only if that has not been created again.
   */
  readonly widens: "always" | "absent" | "never";
}

export interface Members {
  readonly lifetimes: ReadonlySet<Lifetime>;
  /** The members that are only listed, each with the reason. */
  readonly skips: ReadonlyMap<Lifetime, string>;
  /** The encrypted objects that are no members, but may be dependents of one. A plan lists them as refused. */
  readonly suspects: readonly Lifetime[];
}

export function membersOf(deletions: Deletions, { revision, selects, widens }: Reach): Members {
  const isEligible = (each: Lifetime): boolean =>
    each.createRevision <= revision && revision < each.end && !each.isExcluded;
  const selected = deletions.timeline.lifetimes.filter((each) => isEligible(each) && selects(each));
  const skips = unrelatedTo(deletions, selected, revision);
  const lifetimes = new Set(selected);
  // A set visits what is added while it is iterated. `whole` are the members whose effects are members too.
  const whole = new Set(selected.filter((each) => !skips.has(each)));
  const needed = new Set<Lifetime>();
  for (const member of whole) {
    lifetimes.add(member);
    for (const effect of deletions.effectsOf(member)) if (isEligible(effect)) whole.add(effect);
    if (member.isBack) continue;
    const causes = deletions.causesOf(member);
    for (const holder of new Set([...causes, ...deletions.needsOf(member)])) {
      if (!isEligible(holder)) continue;
      const isCause = causes.includes(holder);
      // An object that differs from an old snapshot's only by its revision may never have been deleted.
      const isCertain = !holder.isBack || (widens === "always" && holder.isObserved);
      if (isContainer(holder) ? isCause && widens !== "never" && isCertain : isCause || !member.isTransient)
        whole.add(holder);
      else if (!member.isTransient) needed.add(holder);
    }
  }
  for (const holder of needed) if (!holder.isBack) lifetimes.add(holder);
  for (const member of whole) skips.delete(member);
  const isLeftOut = (each: Lifetime): boolean => isEligible(each) && !lifetimes.has(each);
  return { lifetimes, skips, suspects: deletions.suspectsOf([...whole], isLeftOut) };
}

/** Returns the selected keys that went for reasons of their own, if others did not. */
function unrelatedTo(deletions: Deletions, selected: readonly Lifetime[], revision: number): Map<Lifetime, string> {
  let last = 0;
  for (const each of selected) {
    const { root, nature } = deletions.of(each);
    if (nature === "deliberate") last = Math.max(last, root.start);
  }
  const skips = new Map<Lifetime, string>();
  if (last <= revision) return skips;
  for (const each of selected) {
    const { root, nature } = deletions.of(each);
    if (root.start <= revision && !isContainer(root)) skips.set(each, "its deletion had begun earlier");
    else if (nature === "routine" && (root.start > last || !root.isObserved))
      skips.set(each, "it went separately, while its controller stayed");
  }
  return skips;
}

/** Returns the members that an undelete would write. */
export function missingOf({ lifetimes, skips }: Members): Lifetime[] {
  return [...lifetimes].filter((each) => !each.isBack && !each.isTransient && !skips.has(each));
}
