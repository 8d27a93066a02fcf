/**
 * Finds which keys were deleted because of which. A deletion is a key that someone deleted, its root, with all that
 * Kubernetes then removed: the contents of a Namespace, the objects of a definition, and dependents, transitively.
 */

import { isContainer, isIrreplaceable, NAMESPACES } from "../rewind/resources.ts";
import { containersOf } from "../rewind/stored-object.ts";
import { areApart, unrelatedWrites } from "./gaps.ts";
import type { Lifetime, Timeline } from "./timeline.ts";

export interface Deletion {
  readonly root: Lifetime;
  /** Includes the root. */
  readonly members: readonly Lifetime[];
  /** The last revision of any member's deletion. */
  readonly end: number;
  /**
   * `routine` is an object that went while its controller stayed, such as an old ReplicaSet. `transient` is a key that
   * is never restored. All others are `deliberate`.
   */
  readonly nature: "deliberate" | "routine" | "transient";
}

export class Deletions {
  readonly timeline: Timeline;
  /** Ordered by their start. */
  readonly all: readonly Deletion[];
  readonly #byKey: ReadonlyMap<string, readonly Lifetime[]>;
  readonly #byUid: ReadonlyMap<string, readonly Lifetime[]>;
  readonly #causes = new Map<Lifetime, Lifetime[]>();
  readonly #effects = new Map<Lifetime, Lifetime[]>();
  readonly #deletionOf = new Map<Lifetime, Deletion>();

  constructor(timeline: Timeline) {
    const lifetimes = withContainerStarts(timeline);
    this.timeline = { ...timeline, lifetimes };
    this.#byKey = Map.groupBy(lifetimes, ({ key }) => key);
    this.#byUid = Map.groupBy(lifetimes, ({ uid }) => uid);
    const claims = Map.groupBy(lifetimes, ({ volumeKey }) => volumeKey);
    for (const each of lifetimes) {
      // Any other volume was deleted for reasons of its own.
      const lostClaims = each.isReclaimed ? (claims.get(each.key) ?? []).filter(({ isMissing }) => isMissing) : [];
      const holders = [...this.#holdersOf(each), ...lostClaims];
      for (const holder of holders) if (isCause(holder, each)) this.#link(holder, each);
    }
    this.#linkHiddenDependents(this.#group());
    this.#suspectHiddenDependents();
    this.all = this.#group();
    for (const deletion of this.all) for (const member of deletion.members) this.#deletionOf.set(member, deletion);
  }

  of(lifetime: Lifetime): Deletion {
    return this.#deletionOf.get(lifetime)!;
  }

  causesOf(lifetime: Lifetime): readonly Lifetime[] {
    return this.#causes.get(lifetime) ?? [];
  }

  effectsOf(lifetime: Lifetime): readonly Lifetime[] {
    return this.#effects.get(lifetime) ?? [];
  }

  /** Returns the deleted objects without which this one cannot stay, whenever they were deleted. */
  needsOf(lifetime: Lifetime): readonly Lifetime[] {
    return [...this.#holdersOf(lifetime), ...(this.#byKey.get(lifetime.volumeKey ?? "") ?? [])];
  }

  /**
   * Returns the other missing encrypted objects that the garbage collector may have deleted because of these members:
   * those that went within its reach, after a member, and not clearly later. Each is `undecided`, which refuses it.
   */
  suspectsOf(members: readonly Lifetime[], isEligible: (lifetime: Lifetime) => boolean): Lifetime[] {
    const hidden = this.timeline.lifetimes.filter(
      (each) => each.isEncrypted && each.isMissing && !each.isTransient && isEligible(each),
    );
    if (hidden.length === 0) return [];
    const owners = Map.groupBy(members.filter(mayOwnHidden), placeOf);
    return hidden.flatMap((each) => {
      if (each.path === undefined || isContainer(each) || this.causesOf(each).some(isContainer)) return [];
      const precedes = (member: Lifetime): boolean =>
        member.start <= each.start && !areApart(this.timeline, { from: this.of(member).end, to: each.start });
      const owner = owners.get(placeOf(each))?.find(precedes) ?? owners.get(each.path.root)?.find(precedes);
      if (owner === undefined) return [];
      const undecided = `it may have gone with ${owner.key}, but encryption hides its owner; give --encryption-provider-config, or go on without it and then undelete it by name`;
      return { ...each, undecided };
    });
  }

  #holdersOf(lifetime: Lifetime): Lifetime[] {
    const { key, path, owners } = lifetime;
    const keys = [...containersOf(lifetime).values()];
    // Endpoints go with their Service, but have no owner reference.
    if (path?.resource === "endpoints") keys.push(key.replace("/services/endpoints/", "/services/specs/"));
    return [
      ...keys.flatMap((each) => this.#byKey.get(each) ?? []),
      ...owners.flatMap(({ uid }) => (uid === "" ? [] : (this.#byUid.get(uid) ?? []))),
    ].filter((holder) => holder !== lifetime);
  }

  #link(cause: Lifetime, effect: Lifetime): void {
    if (this.#causes.get(effect)?.push(cause) === undefined) this.#causes.set(effect, [cause]);
    if (this.#effects.get(cause)?.push(effect) === undefined) this.#effects.set(cause, [effect]);
  }

  /**
   * Encryption hides a Secret's owner. So an encrypted object counts as a dependent of the owner in its namespace
   * during whose deletion, or right after which, it went.
   */
  #linkHiddenDependents(deletions: readonly Deletion[]): void {
    const owners = new Map<string, { owner: Lifetime; end: number }>();
    for (const { root, members, end, nature } of deletions) {
      if (root.path === undefined || root.path.resource === NAMESPACES || !root.isObserved || nature === "transient")
        continue;
      if (root.isEncrypted) {
        const last = owners.get(placeOf(root));
        if (last === undefined || root.createRevision >= last.owner.start || root.start < last.owner.start) continue;
        if (unrelatedWrites(this.timeline, { from: last.end, to: root.start }) === 0) this.#link(last.owner, root);
      } else if (members.length > 1 || root.path.resource.includes(".")) {
        // A definition's objects are in many namespaces. In each, the first to go stands for the deletion.
        const placed = members.filter((each) => each.path?.namespace !== undefined && !each.isTransient);
        for (const owner of placed.sort((a, b) => a.start - b.start).reverse())
          owners.set(placeOf(owner), { owner, end });
      }
    }
  }

  /**
   * A snapshot from before the deletion has no order to go by. There, a missing encrypted object comes with any missing
   * custom resource of its namespace, but does not bring that.
   */
  #suspectHiddenDependents(): void {
    const unobserved = this.timeline.lifetimes.filter((each) => !each.isObserved && each.path?.namespace !== undefined);
    for (const objects of Map.groupBy(
      unobserved,
      ({ path, end }) => `${end} ${path!.root}${path!.namespace}`,
    ).values()) {
      const hidden = objects.filter(({ isEncrypted, isTransient }) => isEncrypted && !isTransient);
      for (const owner of hidden.length > 0 ? objects : []) {
        if (owner.uid !== "" && owner.isMissing && owner.path!.resource.includes("."))
          this.#effects.set(owner, this.effectsOf(owner).concat(hidden));
      }
    }
  }

  #group(): Deletion[] {
    const roots = new Map<Lifetime, Lifetime>();
    // The earliest deletion claims a shared dependent. Objects that own each other come last, as all have a cause.
    const rank = (each: Lifetime): number => Number(this.#causes.has(each));
    const ordered = this.timeline.lifetimes.toSorted((a, b) => rank(a) - rank(b) || a.start - b.start);
    const deletions: Deletion[] = [];
    for (const root of ordered) {
      if (roots.has(root)) continue;
      roots.set(root, root);
      const members = [root];
      for (const member of members) {
        for (const effect of this.effectsOf(member)) {
          if (!roots.has(effect)) members.push(effect);
          roots.set(effect, root);
        }
      }
      const end = members.reduce((last, each) => Math.max(last, each.end), 0);
      deletions.push({ root, members, end, nature: natureOf(root) });
    }
    return deletions.sort((a, b) => a.root.start - b.root.start);
  }
}

/**
 * A Namespace or definition that was deleted in etcd itself never got a `deletionTimestamp`. Its deletion began with
 * the unbroken series of its objects that went before it.
 */
function withContainerStarts(timeline: Timeline): readonly Lifetime[] {
  const isUnmarked = (each: Lifetime): boolean => isContainer(each) && each.isObserved && each.start === each.end;
  if (!timeline.lifetimes.some(isUnmarked)) return timeline.lifetimes;
  const pairs = timeline.lifetimes.flatMap((each) => Array.from(containersOf(each).values(), (key) => ({ key, each })));
  const contents = Map.groupBy(pairs, ({ key }) => key);
  return timeline.lifetimes.map((container) => {
    if (!isUnmarked(container)) return container;
    let { start } = container;
    const starts = (contents.get(container.key) ?? []).map(({ each }) => each.start).sort((a, b) => b - a);
    for (const from of starts) if (from < start && unrelatedWrites(timeline, { from, to: start }) === 0) start = from;
    return { ...container, start };
  });
}

/** An object's namespace in its cluster, or the cluster for a cluster-scoped object. */
function placeOf({ path }: Lifetime): string {
  return path!.root + (path!.namespace ?? "");
}

/**
 * Any kind can be an owner, but these hardly ever are. Suspecting them would refuse a plan whenever a Secret was
 * deleted nearby.
 */
export function mayOwnHidden({ path, isTransient }: Lifetime): boolean {
  return path !== undefined && !isTransient && ![NAMESPACES, "persistentvolumes", "secrets"].includes(path.resource);
}

function isCause(holder: Lifetime, held: Lifetime): boolean {
  if (held.start < holder.start) return false;
  // What was created after its holder was gone belongs to a later holder of the same name or UID.
  return held.createRevision < holder.end && (!isContainer(holder) || !holder.isBack || held.start <= holder.end);
}

function natureOf(root: Lifetime): Deletion["nature"] {
  if (root.isTransient) return "transient";
  const holdsData = isIrreplaceable(root) || root.path?.resource === "configmaps";
  const isManaged = root.owners.some(({ isController }) => isController) && !root.isOrphan;
  return isManaged && !holdsData ? "routine" : "deliberate";
}
