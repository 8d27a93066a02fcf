/**
 * Counts what each resource (`resource-prefix.ts`) holds in the store. The store reports every put, deletion and
 * compacted entry, so the counts equal a scan of the `key` bucket. Bytes are those of the stored KeyValue messages.
 *
 * Nothing is kept per key, and a put to a known resource allocates nothing. At most {@link RESOURCES_MAX} resources of
 * Kubernetes and as many others are tracked; further ones count as {@link ResourceUsage.other}. A resource is forgotten
 * with its last entry.
 */
import { isInnermost, isKubernetesPrefix, prefixText, resourcePrefixLength } from "./resource-prefix.ts";

export const RESOURCES_MAX = 2048;
export const OTHER_RESOURCES = "(other)";
const UNTRACKED_BUCKETS = 1024;

export class Resource {
  /** Undefined for the sum of the untracked resources. */
  readonly prefix: string | undefined;
  readonly isInnermost: boolean;
  liveKeys = 0;
  liveBytes = 0;
  /** Revisions and tombstones, live ones included. */
  storedEntries = 0;
  storedBytes = 0;
  /** By puts since the store was opened. */
  writtenBytes = 0;
  /** The next resource with the same hash. */
  next: Resource | undefined = undefined;

  constructor(prefix: string | undefined) {
    this.prefix = prefix;
    this.isInnermost = prefix !== undefined && isInnermost(prefix);
  }

  get historyBytes(): number {
    return this.storedBytes - this.liveBytes;
  }

  get name(): string {
    return this.prefix === undefined ? OTHER_RESOURCES : prefixText(this.prefix);
  }
}

/** The live bytes under a prefix that the operator has named. */
export interface WatchedPrefix {
  readonly prefix: string;
  liveBytes: number;
}

/** In place of the previous size of a key that did not exist. */
export const NOT_LIVE = -1;

export class ResourceUsage {
  readonly other: Resource = new Resource(undefined);
  /** In the order of the constructor's prefixes. */
  readonly watched: readonly WatchedPrefix[];
  liveBytes = 0;
  storedBytes = 0;
  /** By compactions since the store was opened. */
  droppedBytes = 0;
  readonly #byHash = new Map<number, Resource>();
  /** Tracked resources: others, and those of Kubernetes. */
  readonly #tracked = [0, 0];
  /**
   * The entries in `other`, by the hash of their prefix. A prefix is tracked only from a moment at which its bucket is
   * empty, so all entries of a resource are always counted in one place.
   */
  readonly #untracked = new Float64Array(2 * UNTRACKED_BUCKETS);
  /** Of the last key that was found to be untracked. */
  #bucket = 0;
  /** The innermost resource that was found last. Neighbouring revisions often share it, which saves the hash. */
  #last: Resource | undefined = undefined;

  constructor(watchedPrefixes: readonly string[] = []) {
    this.watched = watchedPrefixes.map((prefix) => ({ prefix, liveBytes: 0 }));
  }

  get historyBytes(): number {
    return this.storedBytes - this.liveBytes;
  }

  /** All that hold an entry. */
  resources(): Resource[] {
    const all = this.other.storedEntries > 0 ? [this.other] : [];
    for (const first of this.#byHash.values())
      for (let each: Resource | undefined = first; each !== undefined; each = each.next) all.push(each);
    return all;
  }

  /** The resource in which a put of the key would count; undefined if the put would create it. */
  resourceOf(key: string): Resource | undefined {
    return this.#find(key, false);
  }

  /** A put. `previousBytes`: of the revision that it replaces, or {@link NOT_LIVE}. */
  put(key: string, bytes: number, previousBytes: number): void {
    this.restore(key, bytes, previousBytes).writtenBytes += bytes;
  }

  /** A put that was found in the database. */
  restore(key: string, bytes: number, previousBytes: number): Resource {
    const resource = this.#store(key, bytes);
    if (previousBytes === NOT_LIVE) resource.liveKeys++;
    this.#changeLive(resource, key, previousBytes === NOT_LIVE ? bytes : bytes - previousBytes);
    return resource;
  }

  tombstone(key: string, bytes: number, previousBytes: number): void {
    const resource = this.#store(key, bytes);
    if (previousBytes === NOT_LIVE) return;
    resource.liveKeys--;
    this.#changeLive(resource, key, -previousBytes);
  }

  /** A compaction deletes an entry. */
  drop(key: string, bytes: number): void {
    const resource = this.#find(key, false);
    if (resource === undefined) return;
    resource.storedEntries--;
    resource.storedBytes -= bytes;
    this.storedBytes -= bytes;
    this.droppedBytes += bytes;
    if (resource.prefix === undefined) this.#untracked[this.#bucket]!--;
    else if (resource.storedEntries === 0) this.#forget(resource, resource.prefix);
  }

  #store(key: string, bytes: number): Resource {
    const resource = this.#find(key, true)!;
    if (resource === this.other) this.#untracked[this.#bucket]!++;
    resource.storedEntries++;
    resource.storedBytes += bytes;
    this.storedBytes += bytes;
    return resource;
  }

  #changeLive(resource: Resource, key: string, bytes: number): void {
    resource.liveBytes += bytes;
    this.liveBytes += bytes;
    const { watched } = this;
    for (let i = 0; i < watched.length; i++) if (key.startsWith(watched[i]!.prefix)) watched[i]!.liveBytes += bytes;
  }

  #find(key: string, creates: boolean): Resource | undefined {
    if (this.#last !== undefined && key.startsWith(this.#last.prefix!)) return this.#last;
    const length = resourcePrefixLength(key);
    const hash = hashOfPrefix(key, length);
    const first = this.#byHash.get(hash);
    for (let each = first; each !== undefined; each = each.next) {
      if (each.prefix!.length !== length || !key.startsWith(each.prefix!)) continue;
      if (each.isInnermost) this.#last = each;
      return each;
    }
    const pool = Number(isKubernetesPrefix(key));
    this.#bucket = pool * UNTRACKED_BUCKETS + (hash % UNTRACKED_BUCKETS);
    if (this.#tracked[pool] === RESOURCES_MAX || this.#untracked[this.#bucket]! > 0) return this.other;
    if (!creates) return undefined;
    // Not a slice, which would keep the whole key in memory.
    const resource = new Resource(Array.from(key.slice(0, length)).join(""));
    resource.next = first;
    this.#byHash.set(hash, resource);
    this.#tracked[pool]!++;
    return resource;
  }

  #forget(resource: Resource, prefix: string): void {
    this.#last = undefined;
    const hash = hashOfPrefix(prefix, prefix.length);
    let before = this.#byHash.get(hash)!;
    if (before !== resource) {
      while (before.next !== resource) before = before.next!;
      before.next = resource.next;
    } else if (resource.next === undefined) this.#byHash.delete(hash);
    else this.#byHash.set(hash, resource.next);
    this.#tracked[Number(isKubernetesPrefix(prefix))]!--;
  }
}

/** FNV-1a, cut to 30 bits so that V8 never boxes it. */
function hashOfPrefix(key: string, length: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
