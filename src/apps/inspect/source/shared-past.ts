/**
 * Decides from their keys whether a backup is a live cluster's past. The cluster ID does not tell: the same member
 * names and URLs give the same ID. A stored version never changes, so each one that both hold must be equal.
 */
import { compareBytes, equalBytes } from "../../../base/bytes.ts";
import { compactRevisionOf } from "./history-limit.ts";
import { ALL_KEYS, type KeySpan } from "./key-span.ts";
import { readKey, scan, undefinedOnError } from "./scan.ts";
import type { Entry, Source } from "./source.ts";

/** `unknown` means that the two have no key in common that the user may read. */
export type Evidence = "agrees" | "unknown" | { readonly differingKey: Uint8Array; readonly revision: number };

interface State {
  readonly source: Source;
  readonly revision: number;
}

/** Values are compared for this many of the newest versions, so that the cluster need not send all its data. */
const VALUES_COMPARED = 16;

/** Compares the backup's state at `revision`, which the cluster must have reached. */
export async function sharedPast(cluster: Source, backup: Source, revision: number): Promise<Evidence> {
  const { spans } = await cluster.view(ALL_KEYS);
  const compare = (own: number, archived: number): Promise<Evidence> =>
    compareStates(spans, { source: cluster, revision: own }, { source: backup, revision: archived });
  const evidence = await undefinedOnError("Compacted", compare(revision, revision));
  if (evidence === undefined) return await compare(Math.max(revision, await compactRevisionOf(cluster)), revision);
  if (evidence !== "unknown") return evidence;
  // No key is left, so go back to before the last deletion.
  let before = 0;
  for (const span of spans)
    await cluster.changes(span, { revision }, ({ modRevision }) => (before = Math.max(before, modRevision - 1)));
  return (before > 0 ? await undefinedOnError("Compacted", compare(before, before)) : undefined) ?? "unknown";
}

export function isSameEntry(own: Entry, theirs: Entry): boolean {
  const fields = ["createRevision", "modRevision", "version", "lease"] as const;
  return fields.every((field) => own[field] === theirs[field]) && equalBytes(own.value, theirs.value);
}

/** The cluster's state may be later than the backup's. */
async function compareStates(spans: readonly KeySpan[], cluster: State, backup: State): Promise<Evidence> {
  const { revision } = backup;
  const keysOf = (state: State): AsyncIterable<Entry> =>
    scan(state.source, spans, { revision: state.revision, keysOnly: true });
  let hasCommonKey = false;
  let unchanged: Entry[] = [];
  for await (const [own, archived] of pairs(keysOf(cluster), keysOf(backup))) {
    const existed = own !== undefined && own.createRevision <= revision;
    const fits = existed ? archived !== undefined && continues(own, archived, revision) : cluster.revision > revision;
    if (!fits) return { differingKey: (own ?? archived!).key, revision };
    hasCommonKey ||= existed;
    if (existed && own.modRevision <= revision && unchanged.push(own) > 2 * VALUES_COMPARED)
      unchanged = newest(unchanged);
  }
  for (const { key } of newest(unchanged)) {
    const own = await readKey(cluster.source, key, { revision: cluster.revision });
    const archived = await readKey(backup.source, key, { revision });
    if (!isSameEntry(own!, archived!)) return { differingKey: key, revision };
  }
  return hasCommonKey ? "agrees" : "unknown";
}

/** True if the cluster's key can have been the archived version at `revision`. */
function continues(own: Entry, archived: Entry, revision: number): boolean {
  if (own.createRevision !== archived.createRevision) return false;
  if (own.modRevision > revision) return own.version > archived.version;
  return own.modRevision === archived.modRevision && own.version === archived.version;
}

function newest(entries: readonly Entry[]): Entry[] {
  return entries.toSorted((a, b) => b.modRevision - a.modRevision).slice(0, VALUES_COMPARED);
}

/** Joins two lists that are sorted by key. */
async function* pairs(
  left: AsyncIterable<Entry>,
  right: AsyncIterable<Entry>,
): AsyncIterable<readonly [Entry | undefined, Entry | undefined]> {
  const others = right[Symbol.asyncIterator]();
  try {
    let other = await others.next();
    for await (const entry of left) {
      for (; !other.done && compareBytes(other.value.key, entry.key) < 0; other = await others.next())
        yield [undefined, other.value];
      const match = !other.done && equalBytes(other.value.key, entry.key) ? other.value : undefined;
      yield [entry, match];
      if (match !== undefined) other = await others.next();
    }
    for (; !other.done; other = await others.next()) yield [undefined, other.value];
  } finally {
    await others.return?.();
  }
}
