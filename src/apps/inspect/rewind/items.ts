/** Turns the decisions of checks.ts into the items of a plan, with the values to write. It does no I/O. */
import { textAt, valueAt } from "../../kubernetes/document.ts";
import type { Entry } from "../source/source.ts";
import { type CheckOptions, type Decision, decide, type LiveState } from "./checks.ts";
import { dropsVersion } from "./definitions.ts";
import { isSuccessor, type ObjectEdit, valueFor } from "./effects.ts";
import { reservationsOf } from "./node-ports.ts";
import { restarted, unallocated, unbound, withNewOwners, withOwners, withValue } from "./revival.ts";
import { containersOf, documentOf } from "./stored-object.ts";
import { claimKeyOf, claimUidOf, volumeKeyOf } from "./volumes.ts";
import type { PlanItem, Wanted } from "./wanted.ts";

export interface ItemOptions extends CheckOptions {
  readonly nowMs: number;
}

/** Returns an item for each key that does not have its wanted state, in write order. */
export function itemsOf(wanted: readonly Wanted[], live: LiveState | undefined, options: ItemOptions): PlanItem[] {
  const decisions = decide(wanted, live, options);
  const granted = decisions.filter(({ objection, wanted: { goal } }) => objection === undefined && goal !== "absent");
  const claims = new Map(granted.map((each) => [volumeKeyOf(each.wanted.object), each]));
  const items = decisions.flatMap(
    (each) => itemOf(each, { ...options, state: live, claim: claims.get(each.wanted.object.key) }) ?? [],
  );
  const services = granted
    .filter(({ effect, wanted: { isCopy } }) => effect !== "keep" && !isCopy)
    .map((each) => each.wanted.object);
  const reservations = reservationsOf(
    services.filter(({ path }) => path?.resource === "services"),
    live?.objects ?? new Map(),
  );
  return [...reservations, ...items];
}

interface Context extends ItemOptions {
  readonly state: LiveState | undefined;
  /** For a volume, the wanted claim that is bound to it. */
  readonly claim: Decision | undefined;
}

function itemOf(decision: Decision, { state, claim, nowMs }: Context): PlanItem | undefined {
  const { wanted, live, effect, objection, revives, hasTakenAllocation, isUnbound } = decision;
  const { entry, path } = wanted.object;
  const before = live?.entry;
  const facts = { key: entry.key, wanted, before, revives, hasTakenAllocation, isUnbound };
  if (objection !== undefined) return { ...facts, ...objection, after: wanted.goal === "absent" ? undefined : entry };
  if (wanted.goal === "absent" && effect === "keep") return undefined;
  const volume = live ?? wanted.object;
  const isRebound =
    claim !== undefined &&
    claimKeyOf(volume) === claim.wanted.object.key &&
    !["", claim.uid].includes(claimUidOf(volume));
  const edits = wanted.isCopy || path === undefined ? [] : editsOf(decision);
  if (isRebound) edits.push((old) => withValue(old, ["spec", "claimRef", "uid"], claim.uid));
  const rewrite = (current: Entry | undefined): Uint8Array | undefined => {
    const value = valueFor(decision, current, { edits, nowMs });
    if (
      value === undefined ||
      path === undefined ||
      effect === "keep" ||
      effect === "remove" ||
      value === current?.value
    )
      return value;
    const storable = state?.encryptions.storable({ key: entry.key, value }, { path, current });
    return storable instanceof Uint8Array ? storable : value;
  };
  const value = rewrite(before);
  if (value !== undefined && value === before?.value) return undefined;
  return {
    ...facts,
    action: effect === "remove" ? "delete" : effect === "create" ? "add" : "change",
    reason: uncheckedReason(decision, state),
    note: isRebound ? `it is bound to ${claim.wanted.object.key} again` : noteOf(decision, value),
    after: value && { ...entry, value },
    rewrite: path !== undefined && live !== undefined ? rewrite : undefined,
    claimKey: isRebound && live !== undefined ? claim.wanted.object.key : undefined,
  };
}

function editsOf({ wanted, live, effect, uid, revives, ownerUids, isUnbound }: Decision): ObjectEdit[] {
  const { object, references = [] } = wanted;
  const { resource } = object.path!;
  const isCopied = effect === "create" || effect === "replace";
  const edits: ObjectEdit[] = [];
  if (resource === "pods" && revives && uid !== live?.uid) edits.push((old) => restarted(old, uid));
  if (resource === "resourceclaims" && isCopied) edits.push(unallocated);
  // The live status lists the dropped version as stored.
  if (effect === "update" && dropsVersion(object, live))
    edits.push((old) => withValue(old, ["status"], valueAt(documentOf(object), "status")));
  if (isUnbound) edits.push(unbound);
  const moved = new Map(ownerUids.entries().filter(([from, to]) => from !== to));
  if (moved.size > 0) edits.push((old) => withNewOwners(old, moved));
  // A reference to an owner that stays missing would get the object deleted.
  const regained = references.flatMap((each) => {
    const to = ownerUids.get(textAt(each, "uid"));
    return to === undefined ? [] : [withValue(each, ["uid"], to)];
  });
  if (regained.length > 0 && live?.uid === object.uid) edits.push((old) => withOwners(old, regained));
  return edits;
}

function noteOf(
  { wanted, live, effect, ownerUids, isUnbound }: Decision,
  value: Uint8Array | undefined,
): string | undefined {
  if (effect === "remove") return value && "it is marked, and goes when its controllers have finalized it";
  if (wanted.cancels && live !== undefined) return "its deletion is cancelled";
  if (isUnbound) return "without its volume, which is gone; it gets a new, empty one";
  if (effect === "keep") return "it exists, and gets its owner back";
  if (live !== undefined && wanted.object.path !== undefined && !wanted.isCopy && isSuccessor(live, wanted.object))
    return effect === "replace"
      ? "it replaces a newer object of its name"
      : "it was created again, and keeps its new UID";
  return ownerUids.entries().some(([from, to]) => from !== to) ? "with the UID of its new owner" : undefined;
}

/** Lists the checks that could not run because a value is unreadable, so that none passes silently. */
function uncheckedReason(
  { wanted: { object, isCopy }, live, effect }: Decision,
  state: LiveState | undefined,
): string | undefined {
  if (isCopy) return undefined;
  const questions = [
    {
      question: effect === "remove" ? "for finalizers" : "for owners or a deletionTimestamp",
      of: object,
      subject: "the value",
    },
    {
      question: "whether it is being deleted",
      of: effect === "replace" ? live : undefined,
      subject: "the current value",
    },
    ...Array.from(containersOf(object), ([name, key]) => ({
      question: `whether its ${name} is being deleted`,
      of: state?.objects.get(key),
      subject: "that object",
    })),
  ];
  const unchecked = questions.flatMap(({ question, of, subject }) =>
    of?.unreadable === undefined ? [] : `not checked ${question}, as ${subject} is ${of.unreadable}`,
  );
  return unchecked.join("; ") || undefined;
}
