/** Reads the state of the live cluster that checks.ts needs. If a read is denied, the plan fails as a whole. */
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { LiveEncryption } from "../../kubernetes/live-encryption.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { ALL_KEYS, coveredParts, prefixSpan } from "../source/key-span.ts";
import { readKey, type ScanOptions, scan, undefinedOnError } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import type { LiveState } from "./checks.ts";
import { dropsVersion, objectsPrefixOf } from "./definitions.ts";
import { portRecordKeyOf } from "./node-ports.ts";
import { copyOf, readObjects, SINGLE_READS_MAX } from "./read-keys.ts";
import { ALLOCATIONS, containersOf, type StoredObject, storedObject } from "./stored-object.ts";
import { claimKeyOf, volumeKeyOf } from "./volumes.ts";
import type { Wanted } from "./wanted.ts";

const API_SERVICE_PATH = "apiregistration.k8s.io/apiservices/";

export interface LiveOptions extends Omit<ScanOptions, "revision"> {
  readonly roots: readonly string[];
}

/** Reads a cluster, and lists its keys at most once. */
export class LiveReader {
  readonly cluster: Source;
  readonly options: LiveOptions;
  readonly #keys = new Map<string, string[]>();

  constructor(cluster: Source, { roots, signal, onProgress }: LiveOptions) {
    this.cluster = cluster;
    this.options = { roots, signal, onProgress };
  }

  async objects(keys: Iterable<string>): Promise<Map<string, StoredObject>> {
    const all = [...keys];
    // A range between keys that the user may read can contain others.
    const spans = all.length > SINGLE_READS_MAX ? (await this.cluster.view(ALL_KEYS, this.options)).spans : [ALL_KEYS];
    return await readObjects(this.cluster, all, { ...this.options, spans });
  }

  /** Returns the keys of these objects' control planes, as far as the user may read them. */
  async keysAround(objects: readonly StoredObject[]): Promise<string[]> {
    const roots = [...new Set(objects.flatMap(({ path }) => (path ? rootsOfCluster(path.root)[0]! : [])))];
    for (const root of roots.filter((each) => !this.#keys.has(each))) {
      const keys: string[] = [];
      const { spans } = await this.cluster.view(ALL_KEYS, this.options);
      const readable = rootsOfCluster(root).flatMap((each) => coveredParts(prefixSpan(each), spans));
      for await (const { key } of scan(this.cluster, readable, { ...this.options, keysOnly: true }))
        keys.push(rawText(key));
      this.#keys.set(root, keys);
    }
    return roots.flatMap((root) => this.#keys.get(root)!);
  }

  /** `current` has the live versions of the wanted keys. */
  async state(wanted: readonly Wanted[], current: ReadonlyMap<string, StoredObject>): Promise<LiveState> {
    const planned = wanted.filter(({ skip, object }) => skip === undefined && object.path).map(({ object }) => object);
    const containers = new Set(planned.flatMap((object) => [...containersOf(object).values()]));
    const bound = planned.flatMap((each) => volumeKeyOf(each) ?? claimKeyOf(each) ?? []);
    const needed = [...containers, ...bound, ...(await this.#possibleOwners(planned))];
    const objects = new Map([...current, ...(await this.objects(needed.filter((key) => !current.has(key))))]);
    const undefinedKinds = [...containers].filter(
      (key) => key.includes("/customresourcedefinitions/") && !objects.has(key),
    );
    const aggregators = undefinedKinds.map((key) => key.replace(/apiextensions\.k8s\.io\/.*/, API_SERVICE_PATH));
    for (const each of await this.#under(aggregators)) objects.set(each.key, each);
    const allocating = planned.filter(({ path }) => ALLOCATIONS.has(path!.resource));
    const narrowed = planned.filter((each) => dropsVersion(each, current.get(each.key))).map(objectsPrefixOf);
    const holders = await this.#under([...allocating.map(({ path }) => path!.resourcePrefix), ...narrowed]);
    const services = planned.filter(({ path }) => path!.resource === "services");
    let reservesAddresses = true;
    for (const [key, [service]] of Map.groupBy(services, portRecordKeyOf)) {
      const ranges = prefixSpan(`${service!.path!.root}servicecidrs/`);
      if (!(await undefinedOnError("PermissionDenied", this.cluster.count(ranges, this.options))))
        reservesAddresses = false;
      const entry = await undefinedOnError("PermissionDenied", readKey(this.cluster, rawBytes(key), this.options));
      if (entry !== undefined) objects.set(key, storedObject(entry, this.options.roots));
    }
    return { objects, holders, reservesAddresses, encryptions: await this.#encryptions(planned) };
  }

  async #under(prefixes: readonly string[]): Promise<StoredObject[]> {
    const entries = scan(this.cluster, [...new Set(prefixes)].map(prefixSpan), this.options);
    return await Array.fromAsync(entries, (entry) => storedObject(copyOf(entry), this.options.roots));
  }

  /**
   * Finds the keys that may be the objects' owners. An owner reference has a kind but no resource name, so its key is
   * unknown. This matches keys by object name, and the checks compare UIDs.
   */
  async #possibleOwners(objects: readonly StoredObject[]): Promise<string[]> {
    const planned = new Set(objects.map(({ uid }) => uid));
    const names = new Set<string>();
    for (const { owners, path } of objects) {
      for (const { name, uid } of owners)
        if (!planned.has(uid)) names.add(`/${name}`).add(`${path!.namespace ?? ""}/${name}`);
    }
    if (names.size === 0) return [];
    return (await this.keysAround(objects)).filter((key) => {
      const path = parseObjectKey(key, this.options.roots);
      return path !== undefined && names.has(`${path.namespace ?? ""}/${path.name}`);
    });
  }

  async #encryptions(objects: readonly StoredObject[]): Promise<LiveEncryption> {
    const used = new LiveEncryption();
    for (const [prefix, group] of Map.groupBy(objects, ({ path }) => path!.resourcePrefix)) {
      const isClear = group.every(({ encryption }) => encryption === undefined);
      // One clear value shows all that a plan of clear values needs to know.
      for (const limit of isClear ? [1, 0] : [0]) {
        for await (const entry of scan(this.cluster, [prefixSpan(prefix)], { ...this.options, limit }))
          used.add(prefix, entry);
        if (used.storesClear(group[0]!.path!)) break;
      }
    }
    return used;
  }
}
