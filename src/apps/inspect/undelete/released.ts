/**
 * Finds the live objects from which the garbage collector has removed an owner reference. It does that instead of
 * deleting them if they have another owner, or if the deletion orphaned them.
 */
import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { type ObjectsOptions, readKeys, readObjects } from "../rewind/read-keys.ts";
import type { StoredObject } from "../rewind/stored-object.ts";
import { keysNear } from "../rewind/survivors.ts";
import type { Source } from "../source/source.ts";
import type { CurrentKeys } from "./read-timeline.ts";

/** Each object with the owner references that it has lost. */
export type Released = ReadonlyMap<StoredObject, readonly Document[]>;

export interface ReleasedOptions extends ObjectsOptions {
  readonly source: Source;
  readonly cluster: Source | undefined;
  readonly current: CurrentKeys;
  /** The source's last revision before the owners' deletion. */
  readonly revision: number;
}

export async function findReleased(owners: readonly StoredObject[], options: ReleasedOptions): Promise<Released> {
  const { source, cluster, current, revision, roots } = options;
  const readable = owners.filter(({ path, uid }) => path !== undefined && uid !== "");
  if (cluster === undefined || readable.length === 0) return new Map();
  const uids = new Set(readable.map(({ uid }) => uid));
  const changed = current
    .entries()
    .filter(([, { createRevision, modRevision }]) => createRevision <= revision && revision < modRevision)
    .map(([key]) => key);
  const before = new Map<string, { uid: string; references: Document[] }>();
  await readKeys(source, keysNear(readable, changed, roots), options, (entry, key) => {
    const metadata = valueAt(decodeStored(entry).object, "metadata");
    const references = listAt(metadata, "ownerReferences").filter((each) => uids.has(textAt(each, "uid")));
    // A copy, because a part of a string keeps the whole decoded text in memory.
    if (references.length > 0) before.set(key, structuredClone({ uid: textAt(metadata, "uid"), references }));
  });
  const live = await readObjects(cluster, [...before.keys()], { ...options, revision: undefined });
  return new Map(
    live.values().flatMap((object) => {
      const { uid, references } = before.get(object.key)!;
      const lost = references.filter((each) => !object.owners.some((owner) => owner.uid === textAt(each, "uid")));
      return object.uid === uid && !object.isTerminating && lost.length > 0 ? [[object, lost] as const] : [];
    }),
  );
}
