/**
 * Chooses the revision to restore from: the last one before the most recent deletion started. Kubernetes starts a
 * deletion by setting `deletionTimestamp`, so an object's last version is often already terminating and must not be
 * restored.
 */
import { ToolError } from "../../base/errors/tool-error.ts";
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import type { KeySpan } from "../source/key-span.ts";
import { progressCounter, readKey, type ScanOptions, scan, undefinedOnError } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import { type StoredObject, skipReason, storedObject } from "./stored-object.ts";

export interface RestorePoint {
  readonly revision: number;
  readonly warnings: readonly string[];
}

export interface SearchOptions extends ScanOptions {
  readonly revision: number;
  readonly roots: readonly string[];
  /** Returns true if the live cluster lacks this key. */
  readonly isAbsent: (key: string) => boolean;
  /** If true, also finds deletions of keys that have since been recreated. */
  readonly includesRecreated?: boolean;
}

/**
 * True if the span has a key that the cluster lacks, and that is restorable and not terminating at the given revision.
 * That is the case in a snapshot from before the deletion.
 */
export async function hasIntactKey(source: Source, span: KeySpan, options: SearchOptions): Promise<boolean> {
  for await (const entry of scan(source, [span], options)) {
    if (!options.isAbsent(rawText(entry.key))) continue;
    const object = storedObject(entry, options.roots);
    rejectEncryptedNamespace(object);
    if (!object.isTerminating && skipReason(object) === undefined) return true;
  }
  return false;
}

/**
 * Finds the last revision before the most recent deletion in the span. Returns undefined if the source no longer has
 * such a revision. Throws ToolError if encryption hides when the deletion started.
 */
export async function beforeLastDeletion(
  source: Source,
  span: KeySpan,
  options: SearchOptions,
): Promise<RestorePoint | undefined> {
  // A revision at which no key is restorable. It is returned as a last resort, so that the plan can explain why.
  let fallback: RestorePoint | undefined;
  for (let end: number | undefined = options.revision; end !== undefined; ) {
    const { deletions, earlierRevision } = await deletionStarts(source, span, { ...options, revision: end });
    for (const [key, { start }] of deletions.toSorted(([, a], [, b]) => b.start - a.start)) {
      const revision = start - 1;
      const entry = await undefinedOnError("Compacted", readKey(source, rawBytes(key), { ...options, revision }));
      if (entry === undefined) continue;
      const object = storedObject(entry, options.roots);
      rejectEncryptedNamespace(object);
      if (!object.isTerminating && skipReason(object) === undefined)
        return pointBefore(
          start,
          deletions.map(([, each]) => each),
        );
      fallback ??= { revision, warnings: [] };
    }
    end = earlierRevision;
    // The deletion may have happened in a gap in the archive, such as between two scheduled snapshots.
    if (end !== undefined && (await hasIntactKey(source, span, { ...options, revision: end })))
      return { revision: end, warnings: [] };
  }
  return fallback;
}

/** The revisions of a deletion's first and last change. */
interface Deletion {
  readonly start: number;
  readonly end: number;
}

/**
 * Returns the revision to restore from, for a deletion that started at `lastStart`. It moves further back past the
 * start of any deletions that were still in progress then, such as that of the namespace that contains a key.
 */
function pointBefore(lastStart: number, deletions: readonly Deletion[]): RestorePoint {
  let first = lastStart;
  for (const { start, end } of deletions.toSorted((a, b) => b.end - a.end))
    if (end >= first) first = Math.min(first, start);
  const earlier = deletions.filter(({ start }) => start < first);
  if (earlier.length === 0) return { revision: first - 1, warnings: [] };
  const oldest = earlier.reduce((min, { start }) => Math.min(min, start), first) - 1;
  const warning = `${earlier.length} key(s) were deleted earlier and are left out; the first of them still existed at revision ${oldest}`;
  return { revision: first - 1, warnings: [warning] };
}

async function deletionStarts(
  source: Source,
  span: KeySpan,
  options: SearchOptions,
): Promise<{ deletions: [string, Deletion][]; earlierRevision: number | undefined }> {
  const deletions = new Map<string, Deletion>();
  const terminating = new Set<string>();
  const count = progressCounter(options);
  const { earlierRevision } = await source.changes(span, options, (change) => {
    count();
    const key = rawText(change.key);
    if (!options.includesRecreated && !options.isAbsent(key)) return;
    const wasTerminating = terminating.delete(key);
    if (change.version !== 0) {
      if (!storedObject(change, options.roots).isTerminating) return;
      terminating.add(key);
    }
    deletions.set(key, {
      start: wasTerminating ? deletions.get(key)!.start : change.modRevision,
      end: change.modRevision,
    });
  });
  return { deletions: [...deletions], earlierRevision };
}

/**
 * Throws for an encrypted namespace, whose `deletionTimestamp` cannot be read. The last version of a namespace is
 * always terminating, so restoring it would make Kubernetes delete its contents again.
 */
function rejectEncryptedNamespace({ path, encryption }: StoredObject): void {
  if (path?.resource === "namespaces" && encryption !== undefined)
    throw new ToolError(
      `namespace ${terminalText(path.name)} is encrypted, so the start of its deletion cannot be found; choose a revision or a time`,
    );
}
