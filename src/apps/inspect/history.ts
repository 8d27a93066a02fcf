/**
 * Lists the versions and deletions of the selected keys, and the deleted keys in a key range. The data comes from a
 * source (source.ts): a live cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { compareBytes, EMPTY_BYTES, latin1, latin1Bytes } from "../../base/bytes.ts";
import { scanScope } from "./selection/resolve.ts";
import { readablePart, type Scope, spanScope, type Undecided } from "./selection/scope.ts";
import { type KeySpan, keySpan } from "./source/key-span.ts";
import { progressCounter, readKey, type ScanOptions, undefinedOnError } from "./source/scan.ts";
import type { Entry, Retention, Source } from "./source/source.ts";

export interface KeyVersion {
  readonly type: "created" | "changed" | "deleted";
  readonly entry: Entry;
  /** The version that this one replaced, if the source still has it. */
  readonly previous: Entry | undefined;
  /** When this version was written. Only known if the source is a backup archive. */
  readonly timeMs: number | undefined;
}

export interface KeyHistory {
  /** The versions, oldest first. */
  readonly versions: readonly KeyVersion[];
  /** True if older versions were omitted because of the limit. */
  readonly hasMore: boolean;
  /** History before this revision was compacted or not searched. 0 if the history is complete. */
  readonly compactRevision: number;
  /** The later ranges of revisions that the source lacks, newest first. It has both ends of each. */
  readonly gaps: readonly { readonly after: number; readonly before: number }[];
  /** True if permissions hide some of the selected keys. */
  readonly isPartial: boolean;
  /** The objects with a version that was omitted because its labels cannot be read. */
  readonly undecided: readonly (Undecided & { readonly key: Uint8Array })[];
}

export interface HistoryOptions extends ScanOptions {
  /** Returns only this many of the newest versions. 0 or absent means all. */
  readonly limit?: number | undefined;
}

export function keyHistory(source: Source, key: Uint8Array, options: HistoryOptions = {}): Promise<KeyHistory> {
  return scopeHistory(source, spanScope(keySpan(key)), options);
}

/**
 * Lists the versions of all keys in the scope. As in a Kubernetes watch, a label selector gives the versions that match
 * it, and the change or deletion that follows each of them.
 */
export async function scopeHistory(source: Source, whole: Scope, options: HistoryOptions = {}): Promise<KeyHistory> {
  const { signal } = options;
  const limit = options.limit || Number.POSITIVE_INFINITY;
  const view = await source.view(whole.bounds, { signal });
  const scope = readablePart(whole, view);
  // Keep one version more than the limit, to tell whether there are more.
  const found = new FoundVersions(scope, limit + 1);
  let retention: Retention | undefined;
  const gaps: { after: number; before: number }[] = [];
  do {
    const revision = retention?.earlierRevision ?? options.revision ?? view.revision;
    if (retention !== undefined && revision < retention.compactRevision - 1)
      gaps.push({ after: revision, before: retention.compactRevision });
    retention = await found.search(source, view.spans, { ...options, revision });
  } while (retention.earlierRevision !== undefined && !found.isFull(retention.compactRevision));
  const { compactRevision } = retention;
  const entries = found.newest();
  const times = await source.timesOf?.([...new Set(entries.map(({ modRevision }) => modRevision))]);
  const latest = new Map<string, Entry>();
  const versions: KeyVersion[] = [];
  for (const [i, entry] of entries.entries()) {
    const { key, version, modRevision } = entry;
    const listed = latest.get(latin1(key));
    latest.set(latin1(key), entry);
    if (i < entries.length - limit) continue;
    // The limit or the labels may have left out the predecessor.
    const isUnlisted = listed === undefined || found.hasOmitted(key);
    const read =
      isUnlisted && version !== 1 && modRevision > compactRevision
        ? await undefinedOnError("Compacted", readKey(source, key, { signal, revision: modRevision - 1 }))
        : undefined;
    versions.push({
      type: version === 0 ? "deleted" : version === 1 ? "created" : "changed",
      entry,
      previous: read ?? (version !== 1 && listed?.version ? listed : undefined),
      timeMs: times?.get(modRevision),
    });
  }
  const undecided = Array.from(found.undecided, ([key, { reason }]) => ({ key: latin1Bytes(key), reason }));
  return { versions, hasMore: entries.length > limit, compactRevision, gaps, isPartial: scope.isPartial, undecided };
}

/** Collects the newest selected versions. Only those are kept in memory with their values. */
class FoundVersions {
  readonly undecided: Map<string, Undecided> = new Map();
  readonly #scope: Scope;
  readonly #countMax: number;
  /** The keys with a version that the labels left out. */
  readonly #omitted = new Set<string>();
  #entries: Entry[] = [];

  constructor(scope: Scope, countMax: number) {
    this.#scope = scope;
    this.#countMax = countMax;
  }

  /** Adds the versions from the last compaction before the revision up to that revision. */
  async search(source: Source, replayed: readonly KeySpan[], options: ScanOptions): Promise<Retention> {
    const { signal } = options;
    const count = progressCounter(options);
    const lastMatched = new Map<string, boolean>();
    // Each key's first change, if its own labels do not match. The version before the compaction then decides.
    const pending = new Map<string, Entry>();
    const visit = (change: Entry): void => {
      count();
      if (!this.#scope.includes(change.key)) return;
      const key = latin1(change.key);
      const isMatch = this.#isMatch(change);
      if (isMatch || lastMatched.get(key)) this.#add(change);
      else if (!lastMatched.has(key) && change.version !== 1)
        pending.set(key, { ...change, key: latin1Bytes(key), value: EMPTY_BYTES });
      lastMatched.set(key, isMatch);
    };
    let retention: Retention = { compactRevision: 0 };
    for (const span of replayed) retention = await source.changes(span, options, visit);
    const revision = retention.compactRevision;
    // A compaction keeps the versions that were current at its revision, but no events for them. Read those directly.
    const addKept = async (): Promise<void> => {
      for await (const kept of scanScope(source, this.#scope, { signal, revision })) {
        if (kept.modRevision >= revision || !this.#isMatch(kept)) continue;
        this.#add(kept);
        const next = pending.get(latin1(kept.key));
        if (next === undefined) continue;
        this.#add((await readKey(source, next.key, { signal, revision: next.modRevision })) ?? next);
      }
    };
    if (revision > 0 && (pending.size > 0 || !this.isFull(revision))) await undefinedOnError("Compacted", addKept());
    return retention;
  }

  /** True if nothing from before this revision can be among the versions to show, and more than those exist. */
  isFull(revision: number): boolean {
    const entries = this.newest();
    return entries.length === this.#countMax && entries[1]!.modRevision >= revision;
  }

  hasOmitted(key: Uint8Array): boolean {
    return this.#omitted.has(latin1(key));
  }

  /** The versions so far, oldest first. Two searches of an archive may have found the same one. */
  newest(): readonly Entry[] {
    const compare = (a: Entry, b: Entry): number => a.modRevision - b.modRevision || compareBytes(a.key, b.key);
    this.#entries = this.#entries
      .sort(compare)
      .filter((entry, i, all) => i === 0 || compare(all[i - 1]!, entry) !== 0)
      .slice(-this.#countMax);
    return this.#entries;
  }

  #add(entry: Entry): void {
    if (this.#entries.push(entry) > 2 * this.#countMax) this.newest();
  }

  #isMatch(entry: Entry): boolean {
    const match = this.#scope.matches(entry);
    if (typeof match === "object") this.undecided.set(latin1(entry.key), match);
    if (match !== true) this.#omitted.add(latin1(entry.key));
    return match === true;
  }
}

export interface DeletedKey {
  readonly key: Uint8Array;
  /** The revision of the deletion. */
  readonly revision: number;
}

/** The keys that were deleted since the last compaction and not created again, newest deletion first. */
export async function deletedKeys(source: Source, span: KeySpan, options: ScanOptions = {}): Promise<DeletedKey[]> {
  const view = await source.view(span, options);
  const deleted = new Map<string, number>();
  const count = progressCounter(options);
  for (const part of view.spans) {
    await source.changes(part, { ...options, revision: options.revision ?? view.revision }, (change) => {
      if (change.version === 0) deleted.set(latin1(change.key), change.modRevision);
      else deleted.delete(latin1(change.key));
      count();
    });
  }
  const keys = Array.from(deleted, ([key, revision]) => ({ key: latin1Bytes(key), revision }));
  return keys.sort((a, b) => b.revision - a.revision || compareBytes(a.key, b.key));
}
