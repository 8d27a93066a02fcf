/** Turns the keys in which the cluster differs from an earlier state or a file into a wanted state. It does no I/O. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { ObjectKey } from "../../kubernetes/object-key.ts";
import { describesPresent, isGenerated, PRESENT_REASON, skipReason } from "./present.ts";
import { copyOf, requirePlanSize } from "./read-keys.ts";
import type { StoredObject } from "./stored-object.ts";
import type { Wanted } from "./wanted.ts";

export const CREATED_SINCE = "it did not exist then";

export interface Difference {
  /** The version to go back to. Undefined if the key did not exist. */
  readonly earlier: StoredObject | undefined;
  readonly live: StoredObject | undefined;
  /** Why it is unknown whether the key is selected. */
  readonly veto?: string | undefined;
}

export interface DifferenceRules {
  readonly deletesNew: boolean;
  /** True if the user has asked for this resource in particular. */
  readonly isAsked: (path: ObjectKey) => boolean;
}

export class WantedState {
  readonly #rules: DifferenceRules;
  readonly #wanted: Wanted[] = [];
  /** The missing and newer objects that belong to a Pod, such as its ephemeral claims. */
  readonly #ofPods = new Set<Wanted>();
  #bytes = 0;

  constructor(rules: DifferenceRules) {
    this.#rules = rules;
  }

  /** Throws ToolError beyond the size of a plan. */
  add(difference: Difference): void {
    const { earlier, live, veto } = difference;
    const skip = this.#skipReason(difference);
    const found = earlier ?? live!;
    // Heartbeats, Events and Pods can be most of the differences, and their values are not needed.
    const object = {
      ...found,
      entry: copyOf(skip === undefined ? found.entry : { ...found.entry, value: EMPTY_BYTES }),
    };
    const wanted: Wanted = { object, goal: earlier === undefined ? "absent" : "equal", skip, veto };
    this.#wanted.push(wanted);
    if (skip === undefined && !(earlier && live) && object.owners.some(({ kind }) => kind === "Pod"))
      this.#ofPods.add(wanted);
    this.#bytes += object.entry.value.length + (skip === undefined ? (live?.entry.value.length ?? 0) : 0);
    requirePlanSize({ keys: this.#wanted.length, bytes: this.#bytes });
  }

  all(): Wanted[] {
    const planned = new Set(this.#wanted.filter(({ skip }) => skip === undefined).map(({ object }) => object.uid));
    const followsPresent = (each: Wanted): boolean =>
      this.#ofPods.has(each) &&
      !this.#rules.isAsked(each.object.path!) &&
      !each.object.owners.some(({ uid }) => planned.has(uid));
    return this.#wanted.map((each) => (followsPresent(each) ? { ...each, skip: PRESENT_REASON } : each));
  }

  #skipReason({ earlier, live }: Difference): string | undefined {
    const object = earlier ?? live!;
    const { path } = object;
    const isEvent = path?.resource === "events";
    const never = skipReason(isEvent && this.#rules.isAsked(path) ? { ...object, path: undefined } : object);
    if (path === undefined) return earlier === undefined && !this.#rules.deletesNew ? CREATED_SINCE : never;
    const isAutomatic = [earlier, live].every((each) => each === undefined || isGenerated(each));
    if (
      never !== undefined ||
      isAutomatic ||
      (describesPresent(object, live !== undefined) && !this.#rules.isAsked(path))
    )
      return PRESENT_REASON;
    if (earlier?.isTerminating) return "it was being deleted then";
    return earlier === undefined && !this.#rules.deletesNew ? CREATED_SINCE : undefined;
  }
}
