/**
 * Counts what each resource (`resource-prefix.ts`) holds in the store. The store reports every put, deletion and
 * compacted entry, so the counts equal a scan of the `key` bucket. Bytes are those of the stored KeyValue messages.
 *
 * Nothing is kept per key, and a put to a known resource allocates nothing. At most {@link RESOURCES_MAX} resources of
 * Kubernetes and as many others are tracked, and more with each API server; further ones count as
 * {@link ResourceUsage.other}. A resource is forgotten with its last entry.
 */
import { KeyLayout, overlaps, type ResourceRole } from "./key-layout.ts";
import { hashOfPrefix, isKubernetesPrefix, prefixText } from "./resource-prefix.ts";

export const RESOURCES_MAX = 2048;
export const OTHER_RESOURCES = "(other)";
const RESOURCES_PER_ROOT = 64;
const UNTRACKED_BUCKETS = 1024;

export class Resource {
  /** Undefined for the sum of the untracked resources. */
  readonly prefix: string | undefined;
  isInnermost = false;
  role: ResourceRole = undefined;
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

/** All counts that follow from the stored entries, as JSON values. */
export interface SavedUsage {
  /** Deep ones first, in their order. */
  readonly roots: readonly string[];
  readonly candidates: readonly string[];
  /** The prefix is null for `other`. */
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

/** In place of the previous size of a key that did not exist. */
export const NOT_LIVE = -1;

export class ResourceUsage {
  readonly other: Resource = new Resource(undefined);
  readonly layout: KeyLayout = new KeyLayout();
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

  /** The layout must be {@link KeyLayout.isRestorable}. */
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

  /** Fills a new instance. False if it watches a prefix that was not counted. */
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

  /** A compaction deletes an entry. */
  drop(key: string, bytes: number): void {
    this.droppedBytes += bytes;
    this.#unstore(key, bytes);
  }

  /** As {@link KeyLayout.accept}. */
  acceptRoot(root: string): void {
    this.layout.accept(root);
    this.#last = undefined;
  }

  /** Takes the layout's move past a key, given the sizes of all its entries. */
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
    // Not a slice, which would keep the whole key in memory.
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
