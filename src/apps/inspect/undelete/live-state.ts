/**
 * Reads the state of the live cluster that rules.ts needs to decide which deleted keys may be restored. If a read is
 * denied, planning the undelete fails as a whole.
 */
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { configuredKeys, LiveEncryption } from "../../kubernetes/live-encryption.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { prefixSpan } from "../source/key-span.ts";
import { readKey, type ScanOptions, scan } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import type { LiveState } from "./rules.ts";
import { containersOf, type StoredObject, storedObject } from "./stored-object.ts";

const API_SERVICE_PATH = "apiregistration.k8s.io/apiservices/";

export interface LiveOptions extends ScanOptions {
  readonly roots: readonly string[];
}

export async function readLiveState(
  cluster: Source,
  candidates: readonly StoredObject[],
  options: LiveOptions,
): Promise<LiveState> {
  const { roots } = options;
  const wanted = candidates.filter((each) => each.path);
  const containers = wanted.flatMap((object) => [...containersOf(object).values()]);
  const objects = new Map<string, StoredObject>();
  for (const key of new Set([...containers, ...(await possibleOwners(cluster, wanted, options))])) {
    const entry = await readKey(cluster, rawBytes(key), options);
    if (entry !== undefined) objects.set(key, storedObject(entry, roots));
  }
  const undefinedKinds = containers.filter((key) => key.includes("/customresourcedefinitions/") && !objects.has(key));
  const aggregators = new Set(undefinedKinds.map((key) => key.replace(/apiextensions\.k8s\.io\/.*/, API_SERVICE_PATH)));
  for await (const entry of scan(cluster, [...aggregators].map(prefixSpan), options))
    objects.set(rawText(entry.key), storedObject(entry, roots));
  const services: StoredObject[] = [];
  const prefixes = resourcePrefixes(wanted.filter(({ path }) => path!.resource === "services"));
  for await (const entry of scan(cluster, prefixes.map(prefixSpan), options)) services.push(storedObject(entry, roots));
  return { objects, services, encryptions: await encryptionsInUse(cluster, wanted, options) };
}

/**
 * Finds the keys that may be the objects' owners. An owner reference has a kind but no resource name, so its key is
 * unknown. This matches keys by object name, and the caller compares UIDs later.
 */
async function possibleOwners(
  cluster: Source,
  objects: readonly StoredObject[],
  options: LiveOptions,
): Promise<string[]> {
  const planned = new Set(objects.map(({ uid }) => uid));
  const names = new Set<string>();
  for (const { owners, path } of objects) {
    for (const { name, uid } of owners)
      if (!planned.has(uid)) names.add(`/${name}`).add(`${path!.namespace ?? ""}/${name}`);
  }
  if (names.size === 0) return [];
  const spans = [...new Set(objects.flatMap(({ path }) => rootsOfCluster(path!.root)))].map(prefixSpan);
  const keys: string[] = [];
  for await (const entry of scan(cluster, spans, { ...options, keysOnly: true })) {
    const key = rawText(entry.key);
    const path = parseObjectKey(key, options.roots);
    if (path !== undefined && names.has(`${path.namespace ?? ""}/${path.name}`)) keys.push(key);
  }
  return keys;
}

async function encryptionsInUse(
  cluster: Source,
  objects: readonly StoredObject[],
  options: ScanOptions,
): Promise<LiveEncryption> {
  const used = new LiveEncryption();
  const encrypted = objects.filter(({ encryption, path }) => encryption ?? configuredKeys(path!.resource).length > 0);
  for (const prefix of resourcePrefixes(encrypted)) {
    for await (const entry of scan(cluster, [prefixSpan(prefix)], options)) used.add(prefix, entry);
  }
  return used;
}

function resourcePrefixes(objects: readonly StoredObject[]): string[] {
  return [...new Set(objects.map(({ path }) => path!.resourcePrefix))];
}
