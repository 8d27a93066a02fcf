/**
 * Splits the objects to restore into waves, between which Kubernetes needs time to see the earlier ones. Its garbage
 * collector sees the objects of one transaction in any order, and deletes restored objects in two cases:
 *
 * - It asks for an owner whose definition the API server does not serve yet, and takes the 404 for a deletion.
 * - It sees a dependent before its owner, and so examines that owner. It still remembers the UID of the owner's own
 *   owner as deleted, and does not ask again. So in `Database → Deployment → ReplicaSet`, the ReplicaSet must wait.
 *
 * A Secret or claim cannot wait, as its owner's controller would create an empty one meanwhile. It is written early
 * without its owner references, and gets them in its own wave.
 */
import type { StoredObject } from "./stored-object.ts";
import { DEFINITIONS, isIrreplaceable } from "./timeline.ts";

export interface Wave<T> {
  readonly creates: T[];
  /** Those of `creates` that are written without their owner references. */
  readonly unowned: Set<T>;
  /** The items of an earlier wave's `unowned` that get their owner references. */
  readonly adopts: T[];
}

/** `items` must have owners before their dependents. Each wave keeps that order, and none is empty. */
export function wavesOf<T extends { readonly object: StoredObject }>(items: readonly T[]): Wave<T>[] {
  const isDefinition = ({ object }: T): boolean => object.path?.resource === DEFINITIONS;
  const waitsForDefinitions = items.some(({ object }) => object.owners.length > 0);
  const depths = new Map<string, number>();
  const waves: Wave<T>[] = [];
  const waveAt = (index: number): Wave<T> => (waves[index] ??= { creates: [], unowned: new Set(), adopts: [] });
  for (const item of items) {
    const { uid, owners } = item.object;
    const depth = 1 + Math.max(-1, ...owners.map((owner) => depths.get(owner.uid) ?? -1));
    depths.set(uid, depth);
    const index = waitsForDefinitions && isDefinition(item) && depth === 0 ? 0 : Math.max(1, depth);
    const isEarly = index > 1 && isIrreplaceable(item.object);
    waveAt(isEarly ? 1 : index).creates.push(item);
    if (!isEarly) continue;
    waveAt(1).unowned.add(item);
    waveAt(index).adopts.push(item);
  }
  return waves.filter(Boolean);
}
