/** Reads the values of a choice's members (choice.ts), and checks them against the live cluster. */
import { isDeepStrictEqual } from "node:util";
import { ToolError } from "../../base/errors/tool-error.ts";
import { decodeValue } from "../../kubernetes/decode.ts";
import { valueAt, without } from "../../kubernetes/document.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import type { Entry, Source } from "../source/source.ts";
import { type Choice, isNamed } from "./choice.ts";
import { readLiveState } from "./live-state.ts";
import { missingOf } from "./members.ts";
import { readKeys } from "./read-keys.ts";
import { omissionReason } from "./remade.ts";
import { BEGUN_REASON, decide, type PlanItem } from "./rules.ts";
import type { Search, SearchOptions } from "./search.ts";
import { type StoredObject, storedObject } from "./stored-object.ts";
import { isContainer, isIrreplaceable, type Lifetime } from "./timeline.ts";
import { bindingOf, lostStorageReason, type VolumeBinding, volumeKeyOf } from "./volumes.ts";

/** Size limits for a plan, which is held in memory. */
export const PLAN_KEYS_MAX = 500_000;
export const PLAN_BYTES_MAX: number = 1 << 30;

const REPLACED_REASON = "it was created again with other contents; delete the new object to get the old one back";

export interface PlannedItems {
  readonly items: readonly PlanItem[];
  readonly volumes: readonly VolumeBinding[];
  readonly existing: number;
  readonly warnings: readonly string[];
}

export async function planItems(options: SearchOptions, search: Search, choice: Choice): Promise<PlannedItems> {
  const { source, cluster, roots, signal, onProgress } = options;
  const { spans, current } = search;
  const members = new Map([...choice.members.lifetimes, ...choice.members.suspects].map((each) => [each.key, each]));
  const exists = (key: string): boolean => cluster !== undefined && current.has(key);
  const read = (
    from: Source | undefined,
    keys: readonly string[],
    revision?: number,
  ): Promise<Map<string, StoredObject>> => readObjects(from, keys, { spans, roots, revision, signal });
  const hadBegun = (each: Lifetime): boolean => isContainer(each) && each.isBack && each.start <= choice.revision;
  // If nothing is missing, the user may have come for the old contents of what was created again.
  const isAllBack = missingOf(choice.members).length === 0;
  const wanted = [...members.values()].filter(
    (each) => !exists(each.key) || isIrreplaceable(each) || hadBegun(each) || (isAllBack && !each.isTransient),
  );
  const deleted = await read(
    source,
    wanted.map(({ key }) => key),
    choice.revision,
  );
  const absent = [...deleted.values()].filter(({ key }) => !exists(key));
  const { existing, terminating } = await readSurvivors(options, search, choice);
  const counterparts = [...deleted.values()].flatMap((each) => [each.key, volumeKeyOf(each) ?? ""]);
  const live = await read(cluster, counterparts.filter(exists));

  const vetoes = new Map<StoredObject, string>();
  const volumes: VolumeBinding[] = [];
  const replaced: string[] = [];
  const omits = omissionsOf(absent, (key) => choice.members.skips.get(members.get(key)!));
  for (const object of deleted.values()) {
    if (!exists(object.key) && omits(object) !== undefined) continue;
    const now = live.get(object.key);
    if (now?.isTerminating) continue;
    const binding = bindingOf({ deleted: object, current: now, volume: live.get(volumeKeyOf(object) ?? "") });
    if (typeof binding === "object") volumes.push(binding);
    const member = members.get(object.key)!;
    const loss = typeof binding === "string" ? binding : lossReason(object, now);
    const veto = member.undecided ?? (hadBegun(member) ? BEGUN_REASON : loss);
    if (veto !== undefined) vetoes.set(object, veto);
    else if (isAllBack && now !== undefined && isReplaced(object, now)) {
      if (isNamed(choice.target.selection) && choice.target.selects(member)) vetoes.set(object, REPLACED_REASON);
      else replaced.push(object.key);
    }
  }
  const state =
    cluster &&
    (await readLiveState(
      cluster,
      absent.filter((each) => omits(each) === undefined),
      { signal, onProgress, roots },
    ));
  const decided = decide(absent, state, source.damage, { omits, vetoes, followsOwners: true });
  const blocked = [
    ...[...vetoes].filter(([{ key }]) => exists(key)),
    ...terminating.map((object) => [object, "it is still being deleted; wait until it is gone"] as const),
  ].map(
    ([object, reason]): PlanItem => ({ action: "refuse", reason, object, hasTakenAllocation: false, exists: true }),
  );
  const items = decided.map((item): PlanItem => (vetoes.has(item.object) ? { ...item, isLost: true } : item));
  const refused = new Set(items.filter(({ action }) => action === "refuse").map(({ object }) => object.key));
  return {
    items: [...items, ...blocked],
    // The export makes a refused claim too, so its volume stays listed.
    volumes: volumes.map((each) => (refused.has(each.claimKey) ? { ...each, value: undefined } : each)),
    existing: existing - blocked.length,
    warnings: [
      ...recreationWarnings([...members.values()], items),
      ...(replaced.length > 0
        ? [`${replaced.length} object(s) were created again with other contents, such as ${replaced[0]}`]
        : []),
    ],
  };
}

async function readObjects(
  source: Source | undefined,
  keys: readonly string[],
  options: Parameters<typeof readKeys>[2] & Pick<SearchOptions, "roots">,
): Promise<Map<string, StoredObject>> {
  const objects: StoredObject[] = [];
  let bytes = 0;
  const visit = (entry: Entry): void => {
    bytes += entry.value.length;
    if (objects.length >= PLAN_KEYS_MAX || bytes > PLAN_BYTES_MAX)
      throw new ToolError(`more than ${PLAN_KEYS_MAX} keys or 1 GiB to restore; select fewer, or restore a backup`);
    objects.push(storedObject(copyOf(entry), options.roots));
  };
  if (source !== undefined) await readKeys(source, keys, options, visit);
  return new Map(objects.sort((a, b) => (a.key < b.key ? -1 : 1)).map((each) => [each.key, each]));
}

/** A subarray would keep the whole response buffer in memory. */
function copyOf(entry: Entry): Entry {
  return { ...entry, key: Buffer.from(entry.key), value: Buffer.from(entry.value) };
}

/** Counts the covered keys that the cluster has, and returns those of them that it is about to lose. */
async function readSurvivors(
  { cluster, roots, signal }: SearchOptions,
  { spans, current, scope }: Search,
  { target, revision, members }: Choice,
): Promise<{ existing: number; terminating: StoredObject[] }> {
  const terminating: StoredObject[] = [];
  if (cluster === undefined) return { existing: 0, terminating };
  const covered = new Set(Array.from(members.lifetimes, ({ key }) => key));
  const hasLabels =
    "objects" in target.selection &&
    (target.selection.objects.labels ?? target.selection.objects.excludedLabels) !== undefined;
  const doubtful: string[] = [];
  let existing = 0;
  for (const [key, { createRevision, modRevision }] of current) {
    if (!covered.has(key) && (createRevision > revision || !target.includes(key))) continue;
    existing++;
    const mayHaveChanged = covered.has(key) || modRevision > revision;
    if (hasLabels || (mayHaveChanged && parseObjectKey(key, roots) !== undefined)) doubtful.push(key);
  }
  await readKeys(cluster, doubtful, { spans, signal }, (entry, key) => {
    if (!covered.has(key) && scope.matches(entry) !== true) existing--;
    else {
      const object = storedObject(copyOf(entry), roots);
      if (object.isTerminating && omissionReason(object) === undefined) terminating.push(object);
    }
  });
  return { existing, terminating };
}

/** A Pod that owns a Secret or a claim is restored after all, because the garbage collector would take those. */
function omissionsOf(
  absent: readonly StoredObject[],
  skipped: (key: string) => string | undefined,
): (object: StoredObject) => string | undefined {
  const kept = absent.filter((each) => isIrreplaceable(each) && skipped(each.key) === undefined);
  const owners = new Set(kept.flatMap((each) => each.owners.map(({ uid }) => uid)));
  const reasons = new Map(
    absent.map((each) => [each, owners.has(each.uid) ? undefined : (omissionReason(each) ?? skipped(each.key))]),
  );
  return (object) => reasons.get(object);
}

/** True if the live object is another one, and differs in more than what Kubernetes fills in. */
function isReplaced(deleted: StoredObject, now: StoredObject): boolean {
  if (now.uid === deleted.uid || !deleted.isReadable || !now.isReadable || isIrreplaceable(deleted)) return false;
  const [before, after] = [deleted, now].map(({ entry }) =>
    without(without(decodeValue(entry.value).object!, ["metadata"]), ["status"]),
  );
  return !isDeepStrictEqual(before, after);
}

/** Returns why an object's data does not come back, although its key does or has. */
function lossReason(deleted: StoredObject, now: StoredObject | undefined): string | undefined {
  if (now === undefined) return lostStorageReason(deleted);
  if (deleted.path?.resource !== "secrets" || now.uid === deleted.uid) return undefined;
  const [before, after] = [deleted, now].map(({ entry }) => valueAt(decodeValue(entry.value).object, "data"));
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
  const owner = again.find(({ path }) => path?.namespace !== undefined && path.resource.includes("."));
  if (owner !== undefined && items.some(({ action, object }) => action === "restore" && object.encryption))
    warnings.push(
      `${owner.key} exists again; if that is with a new UID, the garbage collector deletes the encrypted objects that it owned`,
    );
  return warnings;
}
