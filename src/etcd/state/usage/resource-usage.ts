/**
 * Counts the keys and bytes of each resource (`resource-prefix.ts`) in the store. The store reports every put, deletion
 * and compacted entry, so the counts equal a scan of the `key` bucket. Sizes are those of the stored KeyValue messages.
 *
 * Nothing is kept per key, and a put to a known resource does not allocate. At most {@link RESOURCES_MAX} Kubernetes
 * resources and as many non-Kubernetes ones are tracked, plus {@link RESOURCES_PER_ROOT} for each API server. Any
 * further resources are summed in {@link ResourceUsage.other}. A resource is dropped when its last entry is deleted.
 */
import { KeyLayout, overlaps, type ResourceRole } from "./key-layout.ts";
import { hashOfPrefix, isKubernetesPrefix, prefixText } from "./resource-prefix.ts";

export const RESOURCES_MAX = 2048;
export const OTHER_RESOURCES = "(other)";
const RESOURCES_PER_ROOT = 64;
const UNTRACKED_BUCKETS = 1024;

export class Resource {
  /** The resource's key prefix. Undefined for the sum of the untracked resources. */
  readonly prefix: string | undefined;
  isInnermost = false;
  role: ResourceRole = undefined;
  liveKeys = 0;
  liveBytes = 0;
  /** The number of stored revisions and tombstones, including the live revisions. */
  storedEntries = 0;
  storedBytes = 0;
  /** Bytes written by puts since the store was opened. */
  writtenBytes = 0;
  /** The next resource in the hash collision chain. */
  next: Resource | undefined = undefined;

  constructor(prefix: string | undefined) {
    this.prefix = prefix;
  }

  get historyBytes(): number {
    return this.storedBytes - this.liveBytes;
  }

  get name(): string {
    return this.prefix === undefined ? OTHER_RESOURCES : prefixText(this.prefix);
  }
}

/** The live bytes under a prefix that the operator has listed in `--prefix-quota`. */
export interface WatchedPrefix {
  readonly prefix: string;
  liveBytes: number;
}

/** The JSON form of all counts that are derived from the stored entries. */
export interface SavedUsage {
  /**
   * The Kubernetes API servers' roots (`--etcd-prefix` values). "Deep" roots such as `/registry/prod/`
   * (`key-layout.ts`) come first, in the order in which they were found.
   */
  readonly roots: readonly string[];
  readonly candidates: readonly string[];
  /** One tuple per resource. The prefix is null for the sum of the untracked resources. */
  readonly resources: readonly [
    prefix: string | null,
    liveKeys: number,
    liveBytes: number,
    storedEntries: number,
    storedBytes: number,
  ][];
  readonly untracked: readonly number[];
  readonly watched: readonly WatchedPrefix[];
}

/** The value of `previousBytes` for a key that did not exist. */
export const NOT_LIVE = -1;

export class ResourceUsage {
  readonly other: Resource = new Resource(undefined);
  readonly layout: KeyLayout = new KeyLayout();
  /** The counters for the prefixes passed to the constructor, in the same order. */
  readonly watched: readonly WatchedPrefix[];
  liveBytes = 0;
  storedBytes = 0;
  /** Bytes deleted by compactions since the store was opened. */
  droppedBytes = 0;
  readonly #byHash = new Map<number, Resource>();
  /** The number of tracked resources: non-Kubernetes at index 0, Kubernetes at index 1. */
  readonly #tracked = [0, 0];
  /**
   * Counts the entries in `other`, bucketed by the hash of their prefix. These are hash buckets, not database buckets.
   * Tracking of a prefix can only start while its hash bucket is empty, so all entries of a resource are always counted
   * in one place.
   */
  readonly #untracked = new Float64Array(2 * UNTRACKED_BUCKETS);
  /** The `#untracked` hash bucket of the last key for which `#find` found no tracked resource. */
  #bucket = 0;
  /**
   * A cache of the last resource found that has no nested resources. Consecutive revisions often share it, which saves
   * hashing.
   */
  #last: Resource | undefined = undefined;

  constructor(watchedPrefixes: readonly string[] = []) {
    this.watched = watchedPrefixes.map((prefix) => ({ prefix, liveBytes: 0 }));
  }

  get historyBytes(): number {
    return this.storedBytes - this.liveBytes;
  }

  /** Returns all resources that have at least one stored entry. */
  resources(): Resource[] {
    const all = this.other.storedEntries > 0 ? [this.other] : [];
    for (const first of this.#byHash.values())
      for (let each: Resource | undefined = first; each !== undefined; each = each.next) all.push(each);
    return all;
  }

  /** Exports the counts for {@link load}. Requires {@link KeyLayout.isRestorable}. */
  save(): SavedUsage {
    const { deepRoots, roots, candidates } = this.layout;
    return {
      roots: [...new Set([...deepRoots, ...roots])],
      candidates: [...candidates],
      resources: this.resources().map((each) => {
        return [each.prefix ?? null, each.liveKeys, each.liveBytes, each.storedEntries, each.storedBytes];
      }),
      untracked: this.other.storedEntries === 0 ? [] : [...this.#untracked],
      watched: this.watched,
    };
  }

  /**
   * Loads saved counts into a new instance. Returns false if this instance was constructed with a prefix for which no
   * count was saved.
   */
  load(saved: SavedUsage): boolean {
    const { layout } = this;
    for (const each of this.watched) {
      const counted = saved.watched.find(({ prefix }) => prefix === each.prefix);
      if (counted === undefined) return false;
      each.liveBytes = counted.liveBytes;
    }
    for (const root of saved.roots) {
      layout.accept(root);
      if (layout.move !== undefined) layout.endMove();
    }
    for (const root of saved.candidates) layout.candidates.add(root);
    this.#untracked.set(saved.untracked);
    for (const [prefix, liveKeys, liveBytes, storedEntries, storedBytes] of saved.resources) {
      const resource = prefix === null ? this.other : this.#track(prefix);
      Object.assign(resource, { liveKeys, liveBytes, storedEntries, storedBytes });
      this.liveBytes += liveBytes;
      this.storedBytes += storedBytes;
    }
    return true;
  }

  #track(prefix: string): Resource {
    const hash = hashOfPrefix(prefix, prefix.length);
    const resource = new Resource(prefix);
    this.#classify(resource);
    resource.next = this.#byHash.get(hash);
    this.#byHash.set(hash, resource);
    this.#tracked[Number(isKubernetesPrefix(prefix))]!++;
    return resource;
  }

  /**
   * Returns the resource that a put of `key` would count towards, or undefined if the put would create a new resource.
   */
  resourceOf(key: string): Resource | undefined {
    return this.#find(key, false);
  }

  /** Counts a put. `previousBytes` is the size of the revision that it replaces, or {@link NOT_LIVE}. */
  put(key: string, bytes: number, previousBytes: number): void {
    this.restore(key, bytes, previousBytes).writtenBytes += bytes;
  }

  /** Counts a put that was read from the database while restoring the store. It does not add to `writtenBytes`. */
  restore(key: string, bytes: number, previousBytes: number): Resource {
    const resource = this.#store(key, bytes);
    if (previousBytes === NOT_LIVE) {
      resource.liveKeys++;
      this.layout.noteCreated(key);
    }
    this.#changeLive(resource, key, previousBytes === NOT_LIVE ? bytes : bytes - previousBytes);
    return resource;
  }

  tombstone(key: string, bytes: number, previousBytes: number): void {
    const resource = this.#store(key, bytes);
    if (previousBytes === NOT_LIVE) return;
    resource.liveKeys--;
    this.layout.noteDeleted(key);
    this.#changeLive(resource, key, -previousBytes);
  }

  /** Subtracts an entry that a compaction has deleted. */
  drop(key: string, bytes: number): void {
    this.droppedBytes += bytes;
    this.#unstore(key, bytes);
  }

  /** Accepts an API server root ({@link KeyLayout.accept}), and clears the cache of the last resource. */
  acceptRoot(root: string): void {
    this.layout.accept(root);
    this.#last = undefined;
  }

  /**
   * Moves one key's counts to the resource that it now belongs to. When a new API server prefix is found, all keys
   * under it are recounted in key order (`layout.move`, see `key-layout.ts`). This is one step of that recount, and
   * advances its cursor past the key. `sizes` covers all of the key's entries.
   */
  moveKey(key: string, sizes: { liveBytes: number | undefined; historyBytes: readonly number[] }): void {
    const { liveBytes, historyBytes } = sizes;
    const entries = liveBytes === undefined ? historyBytes : [...historyBytes, liveBytes];
    const countLive = (sign: number): void => {
      if (liveBytes === undefined) return;
      const resource = this.#find(key, false)!;
      resource.liveKeys += sign;
      resource.liveBytes += sign * liveBytes;
    };
    countLive(-1);
    for (const bytes of entries) this.#unstore(key, bytes);
    this.layout.move!.cursor = `${key}\0`;
    for (const bytes of entries) this.#store(key, bytes);
    countLive(1);
  }

  endMove(): void {
    const { root } = this.layout.move!;
    this.layout.endMove();
    for (const each of this.resources()) if (each !== this.other && overlaps(each.prefix!, root)) this.#classify(each);
  }

  #classify(resource: Resource): void {
    resource.isInnermost = this.layout.isInnermost(resource.prefix!);
    resource.role = this.layout.roleOf(resource.prefix!);
  }

  #unstore(key: string, bytes: number): void {
    const resource = this.#find(key, false);
    if (resource === undefined) return;
    resource.storedEntries--;
    resource.storedBytes -= bytes;
    this.storedBytes -= bytes;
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
    const { layout } = this;
    const length = layout.prefixLength(key);
    const hash = hashOfPrefix(key, length);
    const first = this.#byHash.get(hash);
    for (let each = first; each !== undefined; each = each.next) {
      if (each.prefix!.length !== length || !key.startsWith(each.prefix!)) continue;
      if (each.isInnermost && layout.move === undefined) this.#last = each;
      return each;
    }
    const pool = Number(isKubernetesPrefix(key));
    this.#bucket = pool * UNTRACKED_BUCKETS + (hash % UNTRACKED_BUCKETS);
    const trackedMax = RESOURCES_MAX + RESOURCES_PER_ROOT * (layout.roots.size + layout.candidates.size);
    if (this.#tracked[pool]! >= trackedMax || this.#untracked[this.#bucket]! > 0) return this.other;
    if (!creates) return undefined;
    // Copy the prefix. A string slice would keep the whole key in memory.
    const resource = new Resource(Array.from(key.slice(0, length)).join(""));
    this.#classify(resource);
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
