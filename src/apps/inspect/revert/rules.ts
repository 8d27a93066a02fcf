/** Decides what a revert does with each key that differs. These rules extend those of undelete, and do no I/O. */
import { isDeepStrictEqual } from "node:util";
import type { Entry } from "../source/source.ts";
import { decide, type LiveState, type Verdict, warningsFor } from "../undelete/rules.ts";
import { type StoredObject, skipReason } from "../undelete/stored-object.ts";

export interface RevertItem {
  readonly action: "add" | "change" | "delete" | "skip" | "refuse";
  readonly reason?: string | undefined;
  readonly key: Uint8Array;
  /** The key's current version in the cluster. */
  readonly before: Entry | undefined;
  /** The earlier version to revert to. */
  readonly after: Entry | undefined;
}

export interface Candidates {
  /** Maps each earlier version to the key's current version in the cluster, if any. */
  readonly earlier: ReadonlyMap<StoredObject, StoredObject | undefined>;
  /** Keys that exist in the cluster but not in the earlier state. */
  readonly created: readonly StoredObject[];
  /** The earlier versions and new keys that may not be selected at all, each with the reason. */
  readonly undecided: ReadonlyMap<StoredObject, string>;
}

export interface RevertRules {
  readonly deletesNew: boolean;
  readonly sourceDamage: string | undefined;
}

export const CREATED_SINCE = "it did not exist then";

/** The resources whose objects own others, whether or not those are selected: workloads and custom resources. */
const OWNER_RESOURCE =
  /^(?:deployments|replicasets|replicationcontrollers|statefulsets|daemonsets|cronjobs|jobs)$|\..*$(?<!\.k8s\.io)/;
const OWNER_REASON =
  "it was deleted, and under its old UID the garbage collector would delete its dependents; undelete it";

/** Decides the action for each key. The items are returned in write order, with deletions last. */
export function decideRevert(
  { earlier, created, undecided }: Candidates,
  live: LiveState,
  rules: RevertRules,
): { items: RevertItem[]; warnings: string[] } {
  const vetoes = new Map<StoredObject, string>();
  const owners = new Set([...earlier.keys()].flatMap((each) => each.owners.map(({ uid }) => uid)));
  for (const [object, current] of earlier) {
    const isOwner = object.path !== undefined && (owners.has(object.uid) || OWNER_RESOURCE.test(object.path.resource));
    const refusal = current ? overwriteRefusal({ object, current }) : isOwner ? OWNER_REASON : undefined;
    const reason = undecided.get(object) ?? refusal;
    if (reason !== undefined) vetoes.set(object, reason);
  }
  const decided = decide([...earlier.keys()], { ...live, vetoes, replaced: earlier }, rules.sourceDamage);
  const items = decided.map(({ action, reason, object, value = object.entry.value }): RevertItem => {
    const before = earlier.get(object)?.entry;
    const write = before === undefined ? "add" : "change";
    return {
      action: action === "restore" ? write : action,
      reason,
      key: object.entry.key,
      before,
      after: { ...object.entry, value },
    };
  });
  for (const object of created) {
    const verdict = deletionVerdict(object, rules, undecided.get(object));
    items.push({ ...verdict, key: object.entry.key, before: object.entry, after: undefined });
  }
  const warnings = warningsFor(decided);
  if (decided.some(({ action, object }) => action === "restore" && object.path && earlier.get(object)))
    warnings.push("the objects' status, generation and finalizers go back too, and immutable fields are not checked");
  const leased = items.filter(({ action, before }) => action === "change" && before!.lease !== 0n).length;
  if (leased > 0) warnings.push(`${leased} changed key(s) keep their current lease, and expire with it`);
  return { items, warnings };
}

function overwriteRefusal({ object, current }: Record<"object" | "current", StoredObject>): string | undefined {
  if (current.path === undefined) return undefined;
  const unreadable = current.unreadable ?? (object.path && object.unreadable);
  if (unreadable !== undefined) {
    if (current.entry.createRevision !== object.entry.createRevision)
      return `it was created again, and its UID cannot be compared, as a value is ${unreadable}`;
  } else if (current.isReadable && current.uid !== object.uid) return "it was created again with another UID";
  if (current.isTerminating) return "it is being deleted";
  if (
    unreadable === undefined &&
    current.isReadable &&
    !isDeepStrictEqual(new Set(current.allocations), new Set(object.allocations))
  )
    return "its cluster IP or node ports would change without the allocator's knowledge; use kubectl";
  return undefined;
}

function deletionVerdict(
  object: StoredObject,
  rules: RevertRules,
  doubt: string | undefined,
): Pick<RevertItem, keyof Verdict> {
  if (!rules.deletesNew) return { action: "skip", reason: CREATED_SINCE };
  if (skipReason(object) !== undefined)
    return { action: "skip", reason: "it belongs to a lease, a controller or the API server" };
  if (doubt !== undefined) return { action: "refuse", reason: doubt };
  if (object.path !== undefined || object.isFromApiServer)
    return { action: "refuse", reason: "deleting it here would bypass its finalizers; use kubectl delete" };
  if (rules.sourceDamage !== undefined) return { action: "refuse", reason: rules.sourceDamage };
  if (object.unreadable === undefined) return { action: "delete" };
  return { action: "delete", reason: `not checked for finalizers, as the value is ${object.unreadable}` };
}
