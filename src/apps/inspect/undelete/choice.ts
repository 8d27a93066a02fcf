/** A choice is a selection and a revision, which together determine what an undelete covers. */
import { rawBytes } from "../../../base/text/raw-text.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { NAMESPACES } from "../rewind/resources.ts";
import type { Selection } from "../selection/selection.ts";
import type { Deletions } from "./deletions.ts";
import { type Members, membersOf, type Reach } from "./members.ts";
import { commonFolder, type Lifetime } from "./timeline.ts";

export interface Target {
  readonly selection: Selection;
  /** Tests the key alone, without the labels. */
  readonly includes: (key: string) => boolean;
  readonly selects: (lifetime: Lifetime) => boolean;
}

export interface Choice {
  readonly target: Target;
  readonly revision: number;
  readonly members: Members;
}

/** True if the selection is a condition on objects, which is never widened to the rest of a Namespace. */
export function isFilter(selection: Selection): boolean {
  return "objects" in selection && !isNamed(selection);
}

/** True if the selection names single keys or objects, and not all that meet a condition. */
export function isNamed(selection: Selection): boolean {
  if (!("objects" in selection)) return "key" in selection;
  const { names = [], labels } = selection.objects;
  return names.length > 0 && labels === undefined && !names.some((name) => name.includes("*"));
}

/** Returns what a selection covers at a revision that the user has given. */
export function choiceAt(deletions: Deletions, target: Target, revision: number): Choice {
  const widens = isFilter(target.selection) ? "never" : "absent";
  return chosen(deletions, target, { revision, widens });
}

/** Widens a selection of only a missing Namespace to all that was in it, as if `--namespace` had been given. */
export function targetAt({ timeline }: Deletions, target: Target, revision: number): Target {
  const selected = timeline.lifetimes.filter(
    (each) => each.createRevision <= revision && revision < each.end && target.selects(each),
  );
  return selected.length === 1 && !selected[0]!.isBack ? containerTarget(target, selected) : target;
}

/** Returns the narrowest selection of the same form that covers these neighbours. */
export function targetAround(selection: Selection, roots: readonly Lifetime[]): Target {
  const { path } = roots[0]!;
  if (path?.namespace !== undefined && roots.some((each) => each.path!.resource !== path.resource))
    return namespaceTarget(selection, path.root, path.namespace);
  const folder = commonFolder(roots.map(({ key }) => key));
  const includes = (key: string): boolean => key.startsWith(folder);
  const selects = ({ key }: Lifetime): boolean => includes(key);
  if (!("objects" in selection)) return { selection: { prefix: rawBytes(folder) }, includes, selects };
  const namespaces = path!.namespace === undefined ? undefined : [path!.namespace];
  const objects = { ...selection.objects, namespaces, kinds: [path!.resource], names: undefined };
  return { selection: { objects }, includes, selects };
}

/** Widens a key, a prefix or a name to the Namespace with which all of it went. */
export function containerTarget(target: Target, roots: readonly Lifetime[]): Target {
  const { selection } = target;
  const { path, isObserved, isBack } = roots[0]!;
  if (roots.length > 1 || path?.resource !== NAMESPACES || (isBack && !isObserved)) return target;
  if ("objects" in selection ? !isNamed(selection) : "prefix" in selection && target.includes(path.root)) return target;
  return namespaceTarget(selection, path.root, path.name);
}

function namespaceTarget(selection: Selection, root: string, namespace: string): Target {
  const filter = "objects" in selection ? selection.objects : {};
  const ownKey = `${root}namespaces/${namespace}`;
  const includes = (key: string): boolean =>
    key === ownKey || parseObjectKey(key, rootsOfCluster(root))?.namespace === namespace;
  return {
    selection: { objects: { ...filter, namespaces: [namespace], kinds: undefined, names: undefined } },
    includes,
    selects: ({ key }) => includes(key),
  };
}

export function chosen(deletions: Deletions, target: Target, reach: Omit<Reach, "selects">): Choice {
  return { target, revision: reach.revision, members: membersOf(deletions, { ...reach, selects: target.selects }) };
}
