/**
 * Finds what Kubernetes has deleted since an undelete was planned. Its controllers finish the work that they began
 * before a deletion was cancelled, so they may take objects that had survived, or that were just restored.
 */
import { equalBytes } from "../../../base/bytes.ts";
import type { Cancellable, Entry, Source } from "../source/source.ts";
import { editedValue } from "./edit-object.ts";
import { type PlannedWrites, planWrites, type Race } from "./plan-writes.ts";
import { readObjects } from "./read-keys.ts";
import { currentKeys } from "./read-timeline.ts";
import { omissionReason } from "./remade.ts";
import { unmarked } from "./revival.ts";
import type { PlanItem } from "./rules.ts";
import { wakeUpsOf } from "./stalled.ts";
import { type StoredObject, storedObject } from "./stored-object.ts";
import { findSurvivors } from "./survivors.ts";
import { NAMESPACES } from "./timeline.ts";
import { reclaimsStorage } from "./volumes.ts";

export class Rematch {
  readonly #cluster: Source;
  readonly #options: Race & Cancellable;
  /** The objects that must stay, by key. */
  readonly #expected: Map<string, StoredObject>;
  readonly #cancelled = new Set<string>();

  constructor(cluster: Source, race: Race, { signal }: Cancellable) {
    this.#cluster = cluster;
    this.#options = { ...race, signal };
    this.#expected = new Map(race.endangered.map((each) => [each.key, each]));
  }

  expect(entry: Entry, { object, edits }: PlanItem): void {
    if (object.path !== undefined) this.#expected.set(object.key, storedObject(entry, this.#options.roots));
    if (edits?.includes(unmarked)) this.#cancelled.add(object.key);
  }

  /** Plans the writes that bring the expected objects back. What it refuses is no longer expected. */
  async plan(): Promise<PlannedWrites> {
    const [cluster, options] = [this.#cluster, this.#options];
    const live = await readObjects(cluster, [...this.#expected.keys()], options);
    const absent = [...this.#expected.values()].filter(({ key }) => !live.has(key));
    const marked = [...live.values()].filter((each) => each.isTerminating || this.#lacksFinalizer(each));
    for (const each of live.values()) if (!each.isTerminating) this.#expected.set(each.key, each);
    const taken = [...absent, ...marked];
    if (taken.every((each) => omissionReason(each) !== undefined))
      return { items: [], volumes: [], uids: new Map(), race: undefined };
    const keys = (await currentKeys(cluster, options.spans, options)).keys();
    const planned = await planWrites({
      ...options,
      cluster,
      absent,
      marked,
      newClaims: new Map(),
      successors: new Map(),
      survivors: await findSurvivors(cluster, keys, { gone: absent, marked }, options),
      released: new Map(),
      // A provisioner deletes a volume's storage first, and its object afterwards.
      losses: new Map(taken.filter(reclaimsStorage).map((each) => [each.key, "its storage has been deleted"])),
      skipped: () => undefined,
      sourceDamage: undefined,
      isRestarted: async () => false,
    });
    for (const { action, object } of planned.items) if (action === "refuse") this.#expected.delete(object.key);
    return planned;
  }

  /** Plans the writes that make the controllers in cancelled namespaces work again. */
  async wakeUps(): Promise<Pick<PlannedWrites, "items" | "uids">> {
    const [cluster, options] = [this.#cluster, this.#options];
    const marked = [...this.#cancelled]
      .flatMap((key) => this.#expected.get(key) ?? [])
      .filter(({ path }) => path!.resource === NAMESPACES);
    if (marked.length === 0) return wakeUpsOf([]);
    const keys = (await currentKeys(cluster, options.spans, options)).keys();
    return wakeUpsOf((await findSurvivors(cluster, keys, { gone: [], marked }, options)).endangered);
  }

  /** At the end of its pass, the namespace controller removes its finalizer even from a Namespace that is active. */
  #lacksFinalizer({ key, path, entry }: StoredObject): boolean {
    return (
      path?.resource === NAMESPACES &&
      this.#cancelled.has(key) &&
      !equalBytes(editedValue(entry, unmarked), entry.value)
    );
  }
}
