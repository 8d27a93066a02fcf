/**
 * The wanted state of an undelete: the members of a choice (choice.ts) as they were before the deletion, and the live
 * objects that the same deletion has marked or released.
 */
import { isDeepStrictEqual } from "node:util";
import { without } from "../../kubernetes/document.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import { isPlaceholder, isSuccessor } from "../rewind/effects.ts";
import { type Plan, planWanted } from "../rewind/plan.ts";
import { omissionReason, PRESENT_REASON } from "../rewind/present.ts";
import { copyOf, readKeys, readObjects } from "../rewind/read-keys.ts";
import { isContainer, isIrreplaceable, NAMESPACES } from "../rewind/resources.ts";
import { hasNamespaceFinalizer } from "../rewind/revival.ts";
import { documentOf, type StoredObject, storedObject } from "../rewind/stored-object.ts";
import { isWritten, type Wanted } from "../rewind/wanted.ts";
import { pinnedSource } from "../source/pinned-source.ts";
import type { Source } from "../source/source.ts";
import { type Choice, isNamed } from "./choice.ts";
import { mayOwnHidden } from "./deletions.ts";
import { missingOf } from "./members.ts";
import { findReleased } from "./released.ts";
import type { Search, SearchOptions } from "./search.ts";
import type { Lifetime } from "./timeline.ts";

export const BEGUN_REASON: string =
  "its deletion had begun at this revision, so some of its objects may be gone already; choose an earlier revision";
const REPLACED_REASON = "it was created again with other contents; delete the new object to get the old one back";

export interface PlannedItems extends Plan {
  readonly existing: number;
}

export interface ItemOptions extends SearchOptions {
  readonly isRestarted?: boolean | undefined;
}

export async function planItems(options: ItemOptions, search: Search, choice: Choice): Promise<PlannedItems> {
  const { source, roots, signal, onProgress, isRestarted } = options;
  const { spans, current, currentRevision } = search;
  const cluster = options.cluster && pinnedSource(options.cluster, currentRevision);
  const { revision, target } = choice;
  const members = new Map([...choice.members.lifetimes, ...choice.members.suspects].map((each) => [each.key, each]));
  const exists = (key: string): boolean => cluster !== undefined && current.has(key);
  const place = { spans, roots, signal };
  const read = (from: Source | undefined, keys: Iterable<string>, at?: number): Promise<Map<string, StoredObject>> =>
    readObjects(from, [...keys], { ...place, revision: at });
  const gone = members.values().filter((each) => !exists(each.key) || (each.isBack && !each.isTransient));
  const deleted = await read(
    source,
    gone.map(({ key }) => key),
    revision,
  );
  const live = await read(cluster, deleted.keys().filter(exists));
  const { existing, terminating } = await readExisting({ ...options, cluster }, search, choice);
  const warnings: string[] = [];

  // If nothing is missing, the user may have come for the old contents of what was created again.
  const isAllBack = missingOf(choice.members).length === 0;
  const replaced: string[] = [];
  const vetoOf = (object: StoredObject): string | undefined => {
    const [member, now] = [members.get(object.key)!, live.get(object.key)];
    if (member.undecided !== undefined && (now === undefined || isAllBack || isIrreplaceable(object)))
      return member.undecided;
    if (isContainer(member) && member.isBack && member.start <= revision) return BEGUN_REASON;
    if (!isAllBack || now === undefined || now.isTerminating || !isReplaced(object, now)) return undefined;
    if (isNamed(target.selection) && target.selects(member)) return REPLACED_REASON;
    replaced.push(object.key);
    return undefined;
  };

  // What was terminating before the deletion began stays so, unless it is what the user asks for.
  const unlisted = terminating.filter(({ key }) => !deleted.has(key));
  const before = await read(
    source,
    unlisted.map(({ key }) => key),
    revision,
  );
  const marked = unlisted.filter((each) => {
    // An interrupted undelete has taken the mark off, and the namespace controller has finished its pass.
    if (!each.isTerminating) return before.has(each.key) && hasNamespaceFinalizer(documentOf(before.get(each.key)!));
    if (!before.get(each.key)?.isTerminating) return true;
    if (isContainer(each))
      warnings.push(
        `${each.key} was terminating before revision ${revision}; what it had lost by then needs an earlier revision or a backup`,
      );
    return members.size === 0 || isContainer(each) || isNamed(target.selection);
  });

  const objects = [...deleted.values(), ...marked.map((each) => ({ ...each, isTerminating: false }))];
  const cancelled = new Set(marked.map(({ key }) => key));
  const skipOf = omissionsOf(objects, choice, members);
  const isOwner = ownershipOf(search.lifetimes);
  const wanted = objects.map((object): Wanted => {
    const member = members.get(object.key);
    const veto = deleted.has(object.key) ? vetoOf(object) : undefined;
    return {
      object,
      goal: "exists",
      skip: skipOf(object),
      veto,
      cancels: cancelled.has(object.key),
      isOwner: member && isOwner(member),
    };
  });
  // Where history lacks the deletion, a user may have removed the reference.
  const owners = objects.filter(({ key }) => members.get(key)?.isObserved && !live.has(key));
  const released = await findReleased(owners, { ...place, source, cluster, current, revision });
  const byKey = new Map(wanted.map((each) => [each.object.key, each]));
  for (const [object, references] of released)
    byKey.set(object.key, { ...(byKey.get(object.key) ?? { object, goal: "exists" }), references });

  const plan = await planWanted([...byKey.values()], {
    ...{ roots, signal, onProgress, isRestarted },
    cluster: options.cluster,
    clusterRevision: currentRevision,
    sourceDamage: source.damage,
    earlier: members.size === 0 ? undefined : (keys) => read(source, keys, revision),
  });
  for (const {
    wanted: { object },
  } of plan.items)
    existing.delete(object.key);
  if (replaced.length > 0)
    warnings.push(`${replaced.length} object(s) were created again with other contents, such as ${replaced[0]}`);
  const successors = [...live.values()].filter((each) => each.uid !== deleted.get(each.key)!.uid || !each.isReadable);
  const again = successors
    .filter((each) => !isPlaceholder(each, deleted.get(each.key)!))
    .map(({ key }) => members.get(key)!);
  return {
    ...plan,
    existing: existing.size,
    warnings: [...recreationWarnings(again, plan), ...warnings, ...plan.warnings],
  };
}

/**
 * Returns why an object is only listed. A Pod or the default ServiceAccount is restored after all if a Secret or claim
 * belongs to it, because Kubernetes would delete those.
 */
function omissionsOf(
  objects: readonly StoredObject[],
  { members: { skips }, target }: Choice,
  members: ReadonlyMap<string, Lifetime>,
): (object: StoredObject) => string | undefined {
  const skipped = ({ key }: StoredObject): string | undefined => skips.get(members.get(key)!);
  const kept = objects.filter((each) => isIrreplaceable(each) && skipped(each) === undefined);
  const owners = new Set(kept.flatMap((each) => each.owners.map(({ uid }) => uid)));
  return (object) => {
    if (owners.has(object.uid)) return undefined;
    const isHeartbeat = object.path?.resource === "leases" && !isNamed(target.selection);
    return omissionReason(object) ?? (isHeartbeat ? PRESENT_REASON : skipped(object));
  };
}

/** History shows each dependent that has gone, unless it lacks the deletion. An encrypted one may be anyone's. */
function ownershipOf(lifetimes: readonly Lifetime[]): (member: Lifetime) => boolean | undefined {
  const owners = new Set(lifetimes.flatMap((each) => each.owners.map(({ uid }) => uid)));
  const lastHidden = new Map<string | undefined, number>();
  for (const { isEncrypted, isTransient, path, start } of lifetimes) {
    if (!isEncrypted || isTransient) continue;
    for (const place of [path?.namespace, undefined])
      lastHidden.set(place, Math.max(start, lastHidden.get(place) ?? 0));
  }
  return (member) => {
    const { uid, path, start, isObserved } = member;
    if (owners.has(uid) || (mayOwnHidden(member) && (lastHidden.get(path?.namespace) ?? 0) >= start)) return true;
    return isObserved ? false : undefined;
  };
}

/**
 * An object may hang in its deletion for longer than history reaches. Returns the plan to cancel that, if the object is
 * named or is a Namespace or definition. Other objects that hang in a selection may have been deleted on purpose.
 */
export async function planCancellation(
  options: ItemOptions,
  search: Search,
): Promise<(PlannedItems & { readonly outcome: "found" }) | undefined> {
  const { target, newestRevision: revision, current } = search;
  const isAsked = (key: string): boolean =>
    target.includes(key) && (isNamed(target.selection) || isContainer({ path: parseObjectKey(key, options.roots) }));
  const asked = await readObjects(options.cluster, [...current.keys()].filter(isAsked), {
    spans: search.spans,
    roots: options.roots,
    signal: options.signal,
  });
  const marked = new Set(
    asked
      .values()
      .filter((each) => each.isTerminating && !omissionReason(each))
      .map(({ key }) => key),
  );
  if (options.revision !== undefined || marked.size === 0) return undefined;
  const members = { lifetimes: new Set<Lifetime>(), skips: new Map<Lifetime, string>(), suspects: [] };
  const planned = await planItems(options, search, {
    target: { ...target, includes: (key) => marked.has(key) },
    revision,
    members,
  });
  return planned.items.length === 0 ? undefined : { ...planned, outcome: "found" };
}

/** Returns the covered keys that the cluster has, and those of their objects that it is about to lose. */
async function readExisting(
  { cluster, roots, signal }: SearchOptions,
  { spans, current, scope }: Search,
  { target, revision, members }: Choice,
): Promise<{ existing: Set<string>; terminating: StoredObject[] }> {
  const terminating: StoredObject[] = [];
  const existing = new Set<string>();
  if (cluster === undefined) return { existing, terminating };
  const covered = new Set(Array.from(members.lifetimes, ({ key }) => key));
  const hasLabels =
    "objects" in target.selection &&
    (target.selection.objects.labels ?? target.selection.objects.excludedLabels) !== undefined;
  const doubtful: string[] = [];
  for (const [key, { createRevision, modRevision }] of current) {
    if (!covered.has(key) && (createRevision > revision || !target.includes(key))) continue;
    existing.add(key);
    const path = parseObjectKey(key, roots);
    const mayBeMarked = covered.size === 0 || covered.has(key) || modRevision > revision || isContainer({ path });
    if (hasLabels || (mayBeMarked && path !== undefined)) doubtful.push(key);
  }
  await readKeys(cluster, doubtful, { spans, signal }, (entry, key) => {
    if (!covered.has(key) && hasLabels && scope.matches(entry) !== true) existing.delete(key);
    else {
      const object = storedObject(copyOf(entry), roots);
      const isFinalized = object.path?.resource === NAMESPACES && !hasNamespaceFinalizer(documentOf(object));
      if (object.isTerminating || isFinalized) terminating.push(object);
    }
  });
  return { existing, terminating: terminating.sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

/** True if the live object is another one, and differs in more than what Kubernetes fills in. */
function isReplaced(deleted: StoredObject, now: StoredObject): boolean {
  if (!isSuccessor(now, deleted) || isIrreplaceable(deleted) || isPlaceholder(now, deleted)) return false;
  const [before, after] = [deleted, now].map((each) => without(without(documentOf(each)!, ["metadata"]), ["status"]));
  return !isDeepStrictEqual(before, after);
}

/**
 * Warns of the objects that were created again, and of what encryption keeps from being compared with or tied to them.
 */
function recreationWarnings(again: readonly Lifetime[], { items }: Plan): string[] {
  const warnings: string[] = [];
  const objects = again.filter(({ path, isTransient, isObserved }) => path !== undefined && !isTransient && isObserved);
  if (objects.length > 0 && items.some(isWritten))
    warnings.push(
      `${objects.length} object(s) were created again and are left as they are, such as ${objects[0]!.key}`,
    );
  const hidden = again.filter(({ isEncrypted }) => isEncrypted);
  if (hidden.length > 0)
    warnings.push(
      `${hidden.length} encrypted object(s) exist again, perhaps with other data or marked for deletion, such as ${hidden[0]!.key}`,
    );
  return warnings;
}
