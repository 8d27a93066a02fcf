/**
 * Lists the versions and deletions of one key, and the deleted keys in a key range. The data comes from a source
 * (source.ts): a live cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { compareBytes, latin1, latin1Bytes } from "../base/bytes.ts";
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
  /** The key's versions, oldest first. */
  readonly versions: readonly KeyVersion[];
  /** True if older versions were omitted because of the limit. */
  readonly hasMore: boolean;
  /** History before this revision was compacted or not searched. 0 if the history is complete. */
  readonly compactRevision: number;
}

export interface HistoryOptions extends ScanOptions {
  /** Returns only this many of the newest versions. 0 or absent means all. */
  readonly limit?: number | undefined;
}

export async function keyHistory(source: Source, key: Uint8Array, options: HistoryOptions = {}): Promise<KeyHistory> {
  const limit = options.limit || Number.POSITIVE_INFINITY;
  let entries: Entry[] = [];
  let retention: Retention | undefined;
  do {
    const revision = retention?.earlierRevision ?? options.revision;
    // Read one version more than the limit, so that the oldest returned version has its predecessor.
    const retained = await retainedVersions(source, key, { ...options, revision, limit: limit + 1 });
    const oldest = entries[0]?.modRevision ?? Number.POSITIVE_INFINITY;
    entries = retained.entries.filter(({ modRevision }) => modRevision < oldest).concat(entries);
    retention = retained;
  } while (retention.earlierRevision !== undefined && entries.length <= limit);
  const times = await source.timesOf?.(entries.map(({ modRevision }) => modRevision));
  const versions = entries.map(
    (entry, i): KeyVersion => ({
      type: entry.version === 0 ? "deleted" : entry.version === 1 ? "created" : "changed",
      entry,
      previous: entry.version !== 1 && entries[i - 1]?.version ? entries[i - 1] : undefined,
      timeMs: times?.get(entry.modRevision),
    }),
  );
  return {
    versions: versions.slice(-limit),
    hasMore: versions.length > limit,
    compactRevision: retention.compactRevision,
  };
}

async function retainedVersions(
  source: Source,
  key: Uint8Array,
  options: ScanOptions & { readonly limit: number },
): Promise<Retention & { entries: Entry[] }> {
  const entries: Entry[] = [];
  const count = progressCounter(options);
  const retention = await source.changes(keySpan(key), options, (change) => {
    if (entries.push(change) > options.limit) entries.shift();
    count();
  });
  const revision = retention.compactRevision;
  if (revision > 0 && entries.length < options.limit) {
    // A compaction keeps the version that was current at the compaction revision, but no event for it. Read that
    // version directly.
    const kept = await undefinedOnError("Compacted", readKey(source, key, { revision, signal: options.signal }));
    if (kept !== undefined && kept.modRevision < (entries[0]?.modRevision ?? revision)) entries.unshift(kept);
  }
  return { ...retention, entries };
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
