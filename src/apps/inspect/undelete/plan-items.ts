/** Reads the values of a choice's members (choice.ts), and finds the live objects that the same deletion has marked. */
import { isDeepStrictEqual } from "node:util";
import { valueAt, without } from "../../kubernetes/document.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import type { Source } from "../source/source.ts";
import { type Choice, isNamed } from "./choice.ts";
import { missingOf } from "./members.ts";
import { type PlannedWrites, planWrites } from "./plan-writes.ts";
import { copyOf, readKeys, readObjects } from "./read-keys.ts";
import { findReleased } from "./released.ts";
import { omissionReason } from "./remade.ts";
import { hasRestartedSince } from "./restart.ts";
import { BEGUN_REASON, type PlanItem } from "./rules.ts";
import type { Search, SearchOptions } from "./search.ts";
import { stallWarnings } from "./stalled.ts";
import { type StoredObject, storedObject } from "./stored-object.ts";
import { findSurvivors } from "./survivors.ts";
import { isContainer, isIrreplaceable, type Lifetime, NAMESPACES } from "./timeline.ts";
import { reclaimWarnings, volumeKeyOf } from "./volumes.ts";

export { PLAN_BYTES_MAX, PLAN_KEYS_MAX } from "./read-keys.ts";

const REPLACED_REASON = "it was created again with other contents; delete the new object to get the old one back";
const LEAVING_REASON = "it was created again, and the new one is being deleted; wait until that is gone";

export interface PlannedItems extends PlannedWrites {
  readonly existing: number;
  readonly warnings: readonly string[];
}

export interface ItemOptions extends SearchOptions {
  /** True if the user says that the controller manager has restarted since the deletion. */
  readonly isRestarted?: boolean | undefined;
}

export async function planItems(options: ItemOptions, search: Search, choice: Choice): Promise<PlannedItems> {
  const { source, cluster, roots, signal, onProgress } = options;
  const { spans, current } = search;
  const { revision, target } = choice;
  const members = new Map([...choice.members.lifetimes, ...choice.members.suspects].map((each) => [each.key, each]));
  const exists = (key: string): boolean => cluster !== undefined && current.has(key);
  const place = { spans, roots, signal };
  const read = (from: Source | undefined, keys: Iterable<string>, at?: number): Promise<Map<string, StoredObject>> =>
    readObjects(from, [...keys], { ...place, revision: at });
  const hadBegun = (each: Lifetime): boolean => isContainer(each) && each.isBack && each.start <= revision;
  // If nothing is missing, the user may have come for the old contents of what was created again.
  const isAllBack = missingOf(choice.members).length === 0;
  const wanted = [...members.values()].filter((each) => !exists(each.key) || (each.isBack && !each.isTransient));
  const deleted = await read(
    source,
    wanted.map(({ key }) => key),
    revision,
  );
  const absent = [...deleted.values()].filter(({ key }) => !exists(key));
  const live = await read(cluster, deleted.keys().filter(exists));
  const { existing, terminating } = await readExisting(options, search, choice);

  const losses = new Map<string, string>();
  const newClaims = new Map<StoredObject, StoredObject>();
  const successors = new Map<string, string>();
  const replaced: string[] = [];
  for (const object of deleted.values()) {
    const now = live.get(object.key);
    if (now?.isTerminating) continue;
    if (now !== undefined && volumeKeyOf(object) !== undefined) newClaims.set(object, now);
    if (object.uid !== "" && now?.uid && now.uid !== object.uid) successors.set(object.uid, now.uid);
    const member = members.get(object.key)!;
    const isAtStake = now === undefined || isAllBack || isIrreplaceable(object);
    const loss =
      (isAtStake ? member.undecided : undefined) ?? (hadBegun(member) ? BEGUN_REASON : now && lossReason(object, now));
    if (loss !== undefined) losses.set(object.key, loss);
    else if (isAllBack && now !== undefined && isReplaced(object, now)) {
      if (isNamed(target.selection) && target.selects(member)) losses.set(object.key, REPLACED_REASON);
      else replaced.push(object.key);
    }
  }

  // What was terminating before the deletion began stays so, unless it is what the user asks for.
  const isLeaving = ({ key }: StoredObject): boolean => members.get(key)?.isBack === true;
  const skipped = (key: string): string | undefined => choice.members.skips.get(members.get(key)!);
  const warnings: string[] = [];
  const markedOf = async (objects: readonly StoredObject[], isAsked: boolean): Promise<StoredObject[]> => {
    const before = await read(
      source,
      objects.map(({ key }) => key),
      revision,
    );
    return objects.filter((each) => {
      if (!before.get(each.key)?.isTerminating) return true;
      if (isAsked && isContainer(each))
        warnings.push(
          `${each.key} was terminating before revision ${revision}; what it had lost by then needs an earlier revision or a backup`,
        );
      return members.size === 0 || (isAsked && (isContainer(each) || isNamed(target.selection)));
    });
  };
  const marked = await markedOf(
    terminating.filter((each) => !isLeaving(each)),
    true,
  );
  const gone = [...deleted.values()].filter(({ key, uid }) => !exists(key) || successors.has(uid));
  const survivors = await findSurvivors(cluster, current.keys(), { gone, marked }, place);
  const seen = new Set(terminating.map(({ key }) => key));
  const others = await markedOf(
    survivors.endangered.filter((each) => each.isTerminating && !seen.has(each.key)),
    false,
  );

  // Where history lacks the deletion, a user may have removed the reference.
  const owners = [...absent, ...marked].filter(({ key }) => members.get(key)?.isObserved);
  const released = await findReleased(owners, { ...place, source, cluster, current, revision });

  // A garbage collector that has started since learns of a deleted owner from a dependent that is left.
  const absentUids = new Set(absent.map(({ uid }) => uid));
  const isCollecting = survivors.endangered.some(({ owners }) => owners.some(({ uid }) => absentUids.has(uid)));
  const planned = await planWrites({
    ...place,
    onProgress,
    cluster,
    absent,
    marked: [...marked, ...others],
    newClaims,
    successors,
    survivors,
    released,
    losses,
    skipped,
    sourceDamage: source.damage,
    isRestarted: async () =>
      options.isRestarted === true ||
      (!isCollecting && (await hasRestartedSince([...members.values()], { ...place, source, cluster: cluster! }))),
  });
  const blocked = [
    ...Array.from(losses, ([key, reason]) => [deleted.get(key)!, reason] as const).filter(
      ([object]) => exists(object.key) && !newClaims.has(object),
    ),
    ...terminating
      .filter((each) => isLeaving(each) && !omissionReason(each))
      .map((each) => [each, LEAVING_REASON] as const),
  ].map(
    ([object, reason]): PlanItem => ({ action: "refuse", reason, object, hasTakenAllocation: false, exists: true }),
  );
  const items = [...planned.items, ...blocked];
  for (const { object } of items) existing.delete(object.key);
  if (replaced.length > 0)
    warnings.push(`${replaced.length} object(s) were created again with other contents, such as ${replaced[0]}`);
  if (marked.some(({ path }) => path?.resource === NAMESPACES)) warnings.push(...stallWarnings(survivors.endangered));
  warnings.push(...reclaimWarnings(planned.volumes.filter(({ claimKey }) => !exists(claimKey))));
  return {
    ...planned,
    items,
    existing: existing.size,
    warnings: [...recreationWarnings([...members.values()], items), ...warnings],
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
      if (object.isTerminating) terminating.push(object);
    }
  });
  return { existing, terminating: terminating.sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

/** True if the live object is another one, and differs in more than what Kubernetes fills in. */
function isReplaced(deleted: StoredObject, now: StoredObject): boolean {
  if (now.uid === deleted.uid || !deleted.isReadable || !now.isReadable || isIrreplaceable(deleted)) return false;
  const [before, after] = [deleted, now].map(({ entry }) =>
    without(without(decodeStored(entry).object!, ["metadata"]), ["status"]),
  );
  return !isDeepStrictEqual(before, after);
}

/** Returns why a Secret's data is not back, although its key is. */
function lossReason(deleted: StoredObject, now: StoredObject): string | undefined {
  if (deleted.path?.resource !== "secrets" || now.uid === deleted.uid) return undefined;
  const [before, after] = [deleted, now].map(({ entry }) => valueAt(decodeStored(entry).object, "data"));
  return isDeepStrictEqual(before, after)
    ? undefined
    : "it was created again with other data; delete the new Secret to get the old one back";
}

/**
 * Warns of the objects that were created again, and of what encryption keeps from being compared with or tied to them.
 */
function recreationWarnings(members: readonly Lifetime[], items: readonly PlanItem[]): string[] {
  const warnings: string[] = [];
  const again = members.filter(({ isBack }) => isBack);
  const objects = again.filter(({ path, isTransient, isObserved }) => path !== undefined && !isTransient && isObserved);
  if (objects.length > 0 && items.some(({ action }) => action === "restore"))
    warnings.push(
      `${objects.length} object(s) were created again and are left as they are, such as ${objects[0]!.key}`,
    );
  const hidden = again.filter(({ isEncrypted }) => isEncrypted);
  if (hidden.length > 0)
    warnings.push(
      `${hidden.length} encrypted object(s) exist again, perhaps with other data, such as ${hidden[0]!.key}`,
    );
  return warnings;
}
