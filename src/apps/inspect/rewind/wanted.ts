/**
 * The input and the output of a plan (plan.ts). A command says what it wants of each key, and the plan says what is
 * written for that.
 */
import type { Document } from "../../kubernetes/document.ts";
import type { Entry } from "../source/source.ts";
import type { StoredObject } from "./stored-object.ts";

export interface Wanted {
  /** The version to have. If the goal is `absent`, the version to delete. */
  readonly object: StoredObject;
  /**
   * With `exists`, the key gets this version only if it is missing; a live object keeps its contents, unless it is
   * a placeholder (effects.ts), and loses its deletion mark. With `equal`, it gets these contents in any case.
   */
  readonly goal: "exists" | "equal" | "absent";
  /** Why the key is only listed. */
  readonly skip?: string | undefined;
  /** Why the command refuses the key. */
  readonly veto?: string | undefined;
  /** Whether the object has had dependents. Undefined if the command cannot tell. */
  readonly isOwner?: boolean | undefined;
  /** Set if the live object was terminating when the first plan was made. */
  readonly cancels?: boolean | undefined;
  /** The owner references that the live object gets back, if the garbage collector has removed them. */
  readonly references?: readonly Document[] | undefined;
  /** Set if no control plane uses the key's prefix, so that there is nothing to check the object against. */
  readonly isCopy?: boolean | undefined;
}

export const ACTIONS = ["add", "change", "delete", "skip", "refuse"] as const;
/** `skip` means that the key does not need writing. `refuse` means that writing it is unsafe. */
export type Action = (typeof ACTIONS)[number];

export interface PlanItem {
  readonly action: Action;
  readonly key: Uint8Array;
  readonly wanted: Wanted;
  /** Why the key is skipped or refused. For a write, lists any checks that could not run. */
  readonly reason?: string | undefined;
  /** Tells the user how the write differs from a plain copy. */
  readonly note?: string | undefined;
  /** The key's current version in the cluster. */
  readonly before: Entry | undefined;
  /** The version to write. A deletion has one if the object is only marked, for its controllers to finalize. */
  readonly after: Entry | undefined;
  /** Returns the value for a newer version of the same object. Without it, a newer version needs a new plan. */
  readonly rewrite?: ((live: Entry) => Uint8Array | undefined) | undefined;
  /** True if the write brings back an object that was deleted, or that controllers have seen marked. */
  readonly revives?: boolean | undefined;
  /** True if another object holds this one's address, port or disk. */
  readonly hasTakenAllocation?: boolean | undefined;
  /** True for a claim whose volume is gone. */
  readonly isUnbound?: boolean | undefined;
  /** True for a refused key that kubectl cannot bring back either, such as a volume whose storage was deleted. */
  readonly isLost?: boolean | undefined;
  /** For a volume whose `claimRef` gets another UID, the key of that claim. */
  readonly claimKey?: string | undefined;
}

export function isWritten({ action }: Pick<PlanItem, "action">): boolean {
  return action !== "skip" && action !== "refuse";
}

export function countsOf(items: Iterable<Pick<PlanItem, "action">>): Record<Action, number> {
  const counts = { add: 0, change: 0, delete: 0, skip: 0, refuse: 0 };
  for (const { action } of items) counts[action]++;
  return counts;
}
