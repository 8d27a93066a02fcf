/** Decides what kind of write gives a key its wanted state, and makes the value to write. It does no I/O. */
import { isDeepStrictEqual } from "node:util";
import { type Document, textAt, valueAt, without } from "../../kubernetes/document.ts";
import type { StoredValue } from "../../kubernetes/keyring.ts";
import { decodeStored, haveSameContents } from "../../kubernetes/stored-value.ts";
import { editedValue } from "./edit-object.ts";
import { isGenerated, withoutBookkeeping, withPresent } from "./present.ts";
import { inNextGeneration, marked, unmarked } from "./revival.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";
import type { Wanted } from "./wanted.ts";

/**
 * | effect | the key gets |
 * | --- | --- |
 * | `create` | the wanted bytes, and is missing |
 * | `replace` | the wanted bytes, over a plain value, an unreadable one, or another object of the same name |
 * | `update` | the wanted contents, with the live object's identity and what describes the present |
 * | `keep` | its live contents, with at most the changes that undo a deletion |
 * | `remove` | deleted, or marked for deletion |
 */
export type Effect = "create" | "replace" | "update" | "keep" | "remove";

export interface Step {
  readonly wanted: Wanted;
  readonly live: StoredObject | undefined;
  readonly effect: Effect;
}

export type ObjectEdit = (object: Document) => Document;

/** With `deletesNew`, an object that was created again gives way to the earlier one, unless it must be finalized. */
export function effectOf(wanted: Wanted, live: StoredObject | undefined, deletesNew: boolean): Effect {
  const { object, goal, isCopy } = wanted;
  if (goal === "absent") return live === undefined || live.isTerminating ? "keep" : "remove";
  if (live === undefined) return "create";
  if (isPlaceholder(live, object) && goal === "exists") return "update";
  if (goal === "exists" || haveSameContents(live.entry, object.entry)) return "keep";
  if (isCopy || object.path === undefined || !object.isReadable || !live.isReadable) return "replace";
  const [earlier, now] = [documentOf(object)!, documentOf(live)!];
  if (isSuccessor(live, object)) return deletesNew && marked(now, 0) === undefined ? "replace" : "update";
  return isEquivalent(withPresent(earlier, { live: now, resource: object.path.resource }), now) ? "keep" : "update";
}

/** True if the live object was created under the other's name. A Pod that was restored differs only in its UID. */
export function isSuccessor(live: StoredObject, object: StoredObject): boolean {
  if (live.uid === object.uid || !live.isReadable || !object.isReadable) return false;
  const createdAt = (each: StoredObject): string => textAt(documentOf(each), "metadata", "creationTimestamp");
  return object.path?.resource !== "pods" || createdAt(live) !== createdAt(object);
}

/** True if Kubernetes has put a blank object in the place of one that users had edited, such as a ServiceAccount. */
export function isPlaceholder(live: StoredObject, object: StoredObject): boolean {
  return isSuccessor(live, object) && isGenerated(live) && !isGenerated(object);
}

/** True if both Secrets have the same data. */
export function haveSameData(a: StoredObject, b: StoredObject): boolean {
  return isDeepStrictEqual(valueAt(documentOf(a), "data"), valueAt(documentOf(b), "data"));
}

/**
 * Returns the value that a step writes over `live`, which may be newer than the step's own. It is the live value if
 * there is nothing to change, and undefined if the key is deleted.
 */
export function valueFor(
  { wanted, effect }: Step,
  live: StoredValue | undefined,
  { edits, nowMs }: { readonly edits: readonly ObjectEdit[]; readonly nowMs: number },
): Uint8Array | undefined {
  const { entry, path } = wanted.object;
  const edit: ObjectEdit = (object) => edits.reduce((result, each) => each(result), object);
  const revive: ObjectEdit = (object) => (wanted.cancels ? unmarked(object) : object);
  if (live === undefined || effect === "replace")
    return edits.length === 0 && !wanted.cancels ? entry.value : editedValue(entry, (old) => edit(revive(old)));
  if (effect === "remove") {
    if (path === undefined) return undefined;
    const value = editedValue(live, (old) => inNextGeneration(marked(old, nowMs) ?? old));
    return textAt(decodeStored({ key: live.key, value }).object, "metadata", "deletionTimestamp") ? value : undefined;
  }
  if (path === undefined) return live.value;
  // The live object loses its mark first, so that an update takes whole fields from it.
  const base = { key: live.key, value: wanted.cancels ? editedValue(live, unmarked) : live.value };
  const { resource } = path;
  const value =
    effect === "update"
      ? editedValue(entry, (earlier, now) => edit(withPresent(earlier, { live: now, resource })), base)
      : editedValue(base, edit);
  const result = { key: live.key, value };
  if (value === live.value) return value;
  const [after, now] = [result, live].map((each) => decodeStored(each).object!) as [Document, Document];
  if (isEquivalent(after, now)) return live.value;
  const isRelabelled =
    base.value === live.value && isEquivalent(without(after, ["metadata"]), without(now, ["metadata"]));
  return isRelabelled ? value : editedValue(result, inNextGeneration);
}

function isEquivalent(a: Document, b: Document): boolean {
  return isDeepStrictEqual(withoutBookkeeping(a), withoutBookkeeping(b));
}
