/**
 * Adds to a command's wanted state the live objects that its writes concern: what a deletion may still take while the
 * controllers wind down, and the volumes of claims.
 */
import { listAt, textAt } from "../../kubernetes/document.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { ALL_KEYS } from "../source/key-span.ts";
import { uidsOf } from "./edit-object.ts";
import type { LiveReader } from "./live-state.ts";
import { describesPresent, omissionReason } from "./present.ts";
import { readKeys } from "./read-keys.ts";
import { isContainer, NAMESPACES, VOLUMES } from "./resources.ts";
import { containersOf, documentOf, type StoredObject } from "./stored-object.ts";
import { volumeKeyOf } from "./volumes.ts";
import type { Wanted } from "./wanted.ts";

/** Reads keys as they were before the mistake. */
export type Earlier = (keys: readonly string[]) => Promise<ReadonlyMap<string, StoredObject>>;

export interface SurvivorOptions {
  /** The live versions of the wanted keys. */
  readonly current: ReadonlyMap<string, StoredObject>;
  /** Tells which survivors were terminating before, and so stay that way. Without it, none does. */
  readonly earlier: Earlier | undefined;
}

export async function withSurvivors(
  reader: LiveReader,
  asked: readonly Wanted[],
  { current, earlier }: SurvivorOptions,
): Promise<Wanted[]> {
  const isPlanned = ({ skip, object }: Wanted): boolean => skip === undefined && object.path !== undefined;
  const staying = asked.filter((each) => isPlanned(each) && each.goal !== "absent").map(({ object }) => object);
  const isMarked = ({ key, uid }: StoredObject): boolean =>
    current.get(key)?.isTerminating === true && current.get(key)!.uid === uid;
  const lost = staying.filter((each) => isMarked(each) || current.get(each.key)?.uid !== each.uid);
  const survivors = await findSurvivors(reader, {
    owners: lost,
    containers: lost.filter(isMarked).filter(isContainer),
  });
  const known = new Set(asked.map(({ object }) => object.key));
  const others = survivors.filter((each) => !known.has(each.key) && !isDispensable(each));
  const before = await earlier?.(others.filter((each) => each.isTerminating || hidesMark(each)).map(({ key }) => key));
  const endangered = others.filter(({ key }) => !before?.get(key)?.isTerminating);
  for (const { key } of endangered) known.add(key);
  // A claim brings its volume, whenever that was marked.
  const volumeKeys = [...lost, ...endangered].flatMap((each) => volumeKeyOf(each) ?? []);
  const volumes = await reader.objects(volumeKeys.filter((key) => !known.has(key)));
  const owners = new Set(survivors.flatMap((each) => each.owners.map(({ uid }) => uid)));
  const subjects = new Set([...lost, ...endangered].map(({ uid }) => uid));
  const vetoes = await containerVetoes(reader, asked.filter(isPlanned), known);
  return [
    ...asked.map((each) => ({
      ...each,
      cancels: each.cancels || isMarked(each.object),
      isOwner: owners.has(each.object.uid) || each.isOwner,
      veto: each.veto ?? vetoes.get(each.object.key),
    })),
    // A mark that cannot be seen comes off only with the bytes from before the deletion.
    ...endangered.filter(hidesMark).map((live): Wanted => {
      const object = before?.get(live.key);
      return { object: object?.entry.createRevision === live.entry.createRevision ? object : live, goal: "equal" };
    }),
    ...[...endangered.filter((each) => !hidesMark(each)), ...volumes.values()].map(
      (object): Wanted => ({
        object: { ...object, isTerminating: false },
        goal: "exists",
        cancels: object.isTerminating,
        isOwner: owners.has(object.uid),
        references: structuredClone(
          listAt(documentOf(object), "metadata", "ownerReferences").filter((each) => subjects.has(textAt(each, "uid"))),
        ),
      }),
    ),
  ];
}

function hidesMark({ encryption, isReadable }: StoredObject): boolean {
  return encryption !== undefined && !isReadable;
}

function isDispensable(object: StoredObject): boolean {
  return omissionReason(object) !== undefined || describesPresent(object, false);
}

/** Kubernetes deletes all that is in a Namespace or definition, also what the selection leaves out. */
async function containerVetoes(
  reader: LiveReader,
  planned: readonly Wanted[],
  known: ReadonlySet<string>,
): Promise<Map<string, string>> {
  const containers = planned
    .filter(({ goal }) => goal === "absent")
    .map(({ object }) => object)
    .filter(isContainer);
  const keys = new Set(containers.map(({ key }) => key));
  const vetoes = new Map<string, string>();
  for (const object of await findSurvivors(reader, { owners: [], containers })) {
    if (known.has(object.key) || isDispensable(object)) continue;
    for (const key of containersOf(object).values())
      if (keys.has(key)) vetoes.set(key, `deleting it would also delete ${object.key}, which is not selected`);
  }
  return vetoes;
}

/** Returns the contents of the containers, and the direct and indirect dependents of those and of the owners. */
async function findSurvivors(
  reader: LiveReader,
  { owners, containers }: Record<"owners" | "containers", readonly StoredObject[]>,
): Promise<StoredObject[]> {
  const subjects = [...owners, ...containers].filter(({ uid }) => uid !== "");
  if (subjects.length === 0) return [];
  const { cluster, options } = reader;
  const { spans } = await cluster.view(ALL_KEYS, options);
  const held = new Map<string, { key: string; uid: string }[]>();
  const near = keysNear(subjects, await reader.keysAround(subjects), options.roots);
  // A set visits what is added while it is iterated.
  const holders = new Set([...subjects.map(({ uid }) => uid), ...containers.map(({ key }) => key)]);
  await readKeys(cluster, near, { ...options, spans }, (entry, key) => {
    const [uid = "", ...ownerUids] = uidsOf(entry);
    const within = [...containersOf({ path: parseObjectKey(key, options.roots) }).values()];
    for (const holder of [...ownerUids, ...within.filter((each) => holders.has(each))])
      held.getOrInsert(holder, []).push({ key, uid });
  });
  const keys = new Set<string>();
  for (const holder of holders) {
    for (const { key, uid } of held.get(holder) ?? []) {
      keys.add(key);
      holders.add(uid);
    }
  }
  return [...(await reader.objects(keys)).values()];
}

/**
 * An object has its dependents in its own namespace, unless it is cluster-scoped. A Namespace or volume has them in no
 * other namespace, which spares reading the whole cluster.
 */
export function keysNear(
  subjects: readonly StoredObject[],
  keys: Iterable<string>,
  roots: readonly string[],
): string[] {
  const paths = subjects.map(({ path }) => path!);
  const cluster = new Set(paths.flatMap(({ root }) => rootsOfCluster(root)));
  const namespaces = new Set(paths.map((path) => (path.resource === NAMESPACES ? path.name : path.namespace)));
  const isGlobal = paths.some(
    ({ resource, namespace }) => namespace === undefined && resource !== NAMESPACES && resource !== VOLUMES,
  );
  return [...keys].filter((key) => {
    const path = parseObjectKey(key, roots);
    if (path === undefined || path.resource === "events" || !cluster.has(path.root)) return false;
    return isGlobal || namespaces.has(path.namespace);
  });
}
