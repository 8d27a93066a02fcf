/** Finds the live objects that a deletion concerns: those that it may still take, and those that name a deleted UID. */
import { listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import type { Source } from "../source/source.ts";
import { type ObjectsOptions, readKeys, readObjects } from "./read-keys.ts";
import { containersOf, type StoredObject } from "./stored-object.ts";
import { NAMESPACES } from "./timeline.ts";
import { uidsIn } from "./uids.ts";

export interface Survivors {
  /** The contents of a marked Namespace or definition, and the direct and indirect dependents of the subjects. */
  readonly endangered: readonly StoredObject[];
  /** The objects that name a deleted or marked object by its UID, each with those UIDs. */
  readonly referrers: ReadonlyMap<StoredObject, readonly string[]>;
}

type Subject = Pick<StoredObject, "key" | "path" | "uid">;

export interface Subjects {
  /** The deleted objects, whether or not their keys exist again. */
  readonly gone: readonly Subject[];
  /** The live objects that have a `deletionTimestamp`. */
  readonly marked: readonly Subject[];
}

/** `keys` are all keys of the cluster. Only those near the subjects are read. */
export async function findSurvivors(
  cluster: Source | undefined,
  keys: Iterable<string>,
  { gone, marked }: Subjects,
  options: ObjectsOptions,
): Promise<Survivors> {
  const subjects = [...gone, ...marked].filter(({ path, uid }) => path !== undefined && uid !== "");
  if (cluster === undefined || subjects.length === 0) return { endangered: [], referrers: new Map() };
  const uids = new Set(subjects.map(({ uid }) => uid));
  const containers = new Set(marked.map(({ key }) => key));
  const named = new Map<string, string[]>();
  const facts: { key: string; uid: string; holders: string[] }[] = [];
  await readKeys(cluster, keysNear(subjects, keys, options.roots), options, (entry, key) => {
    const { object } = decodeStored(entry);
    const metadata = valueAt(object, "metadata");
    // Copies, because a part of a string keeps the whole decoded text in memory.
    const [uid, owners, found] = structuredClone([
      textAt(metadata, "uid"),
      listAt(metadata, "ownerReferences").map((each) => textAt(each, "uid")),
      uidsIn(object ?? null, uids),
    ] as const);
    const within = [...containersOf({ path: parseObjectKey(key, options.roots) }).values()];
    const holders = [...owners, ...within.filter((each) => containers.has(each))];
    if (holders.length > 0) facts.push({ key, uid, holders });
    if (found.some((each) => each !== uid)) named.set(key, found);
  });
  const held = Map.groupBy(
    facts.flatMap((each) => each.holders.map((holder) => ({ holder, each }))),
    ({ holder }) => holder,
  );
  const endangered = new Set<string>();
  // A set visits what is added while it is iterated.
  const holders = new Set([...uids, ...containers]);
  for (const holder of holders) {
    for (const { each } of held.get(holder) ?? []) {
      endangered.add(each.key);
      holders.add(each.uid);
    }
  }
  const objects = [...(await readObjects(cluster, [...endangered, ...named.keys()], options)).values()];
  return {
    endangered: objects.filter(({ key }) => endangered.has(key)),
    referrers: new Map(objects.filter(({ key }) => named.has(key)).map((each) => [each, named.get(each.key)!])),
  };
}

/**
 * Objects refer to others in their own namespace, or to cluster-scoped ones. A Namespace or volume has its dependents
 * in no other namespace, which spares reading the whole cluster.
 */
export function keysNear(subjects: readonly Subject[], keys: Iterable<string>, roots: readonly string[]): string[] {
  const paths = subjects.map(({ path }) => path!);
  const cluster = new Set(paths.flatMap(({ root }) => rootsOfCluster(root)));
  const namespaces = new Set(paths.map((path) => (path.resource === NAMESPACES ? path.name : path.namespace)));
  const isGlobal = paths.some(
    ({ resource, namespace }) => namespace === undefined && resource !== NAMESPACES && resource !== "persistentvolumes",
  );
  return [...keys].filter((key) => {
    const path = parseObjectKey(key, roots);
    if (path === undefined || path.resource === "events" || !cluster.has(path.root)) return false;
    return isGlobal || path.namespace === undefined || namespaces.has(path.namespace);
  });
}
