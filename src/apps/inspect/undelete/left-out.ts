/**
 * Accounts for the keys of a restored Namespace or definition that a choice (choice.ts) does not cover. It does no I/O.
 */
import { rawBytes } from "../../../base/text/raw-text.ts";
import { isContainer, NAMESPACES } from "../rewind/resources.ts";
import { containersOf } from "../rewind/stored-object.ts";
import type { Selection } from "../selection/selection.ts";
import type { Choice } from "./choice.ts";
import type { Deletions } from "./deletions.ts";
import { type Lifetime, readableRevision } from "./timeline.ts";

/** Keys that stay missing for one reason, and the undelete that gets them afterwards. */
export interface LeftOut {
  /** Counts the keys, and names one of them. */
  readonly text: string;
  readonly selection: Selection;
  readonly revision: number;
  /** How many of the keys existed at that revision. Its plan accounts for any others. */
  readonly count: number;
}

const REASONS = {
  unselected: "are outside the selection",
  earlier: "were deleted earlier",
  later: "were created later",
} as const;

export function leftOutOf(deletions: Deletions, choice: Choice): LeftOut[] {
  const reasonOf = ({ createRevision, start }: Lifetime): keyof typeof REASONS =>
    createRevision > choice.revision ? "later" : start <= choice.revision ? "earlier" : "unselected";
  return [...uncoveredContents(deletions, choice)].flatMap(([container, contents]) =>
    Array.from(Map.groupBy(contents, reasonOf), ([reason, keys]): LeftOut => {
      const first = keys.reduce((least, each) => (each.start < least.start ? each : least));
      const revision =
        reason === "unselected" ? choice.revision : readableRevision(deletions.timeline, first.start - 1)!;
      const { resource, name } = container.path!;
      const isNamespace = resource === NAMESPACES;
      const whose = isNamespace ? `namespace ${name}` : name;
      return {
        text: `${keys.length} key(s) of ${whose} ${REASONS[reason]} and are left out, such as ${first.key}`,
        selection: isNamespace ? { objects: { namespaces: [name] } } : { prefix: rawBytes(first.path!.resourcePrefix) },
        revision,
        count: keys.filter(({ createRevision }) => createRevision <= revision).length,
      };
    }),
  );
}

/** Returns the missing keys that were in each container of a choice, and that the choice does not cover. */
export function uncoveredContents(deletions: Deletions, { members, revision }: Choice): Map<Lifetime, Lifetime[]> {
  const containers = new Map([...members.lifetimes].filter(isContainer).map((each) => [each.key, each]));
  const contents = new Map<Lifetime, Lifetime[]>();
  if (containers.size === 0) return contents;
  const covered = new Set(Array.from(members.lifetimes, ({ key }) => key));
  for (const each of deletions.timeline.lifetimes) {
    if (!each.isMissing || each.isTransient || covered.has(each.key)) continue;
    const container = [...containersOf(each).values()].flatMap((key) => containers.get(key) ?? [])[0];
    if (container === undefined || each.end < container.createRevision || each.createRevision > container.end) continue;
    // What a controller had removed before, such as an old ReplicaSet, was no longer part of it.
    if (each.start <= revision && deletions.of(each).nature !== "deliberate") continue;
    if (readableRevision(deletions.timeline, each.start - 1) === undefined) continue;
    if (contents.get(container)?.push(each) === undefined) contents.set(container, [each]);
  }
  return contents;
}
