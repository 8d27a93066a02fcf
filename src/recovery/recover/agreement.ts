/**
 * Checks whether the sources of a recovery (data directories and a backup archive) agree. Two Raft logs conflict if
 * they have different entries at an index in a way that Raft never allows within one cluster, as after a restart
 * without data under the same cluster ID. Two databases conflict if their keys differ at a common revision, as after
 * corruption that no checksum detects.
 *
 * A majority settles a conflict only between databases that were produced by the same log. Otherwise the majority may
 * be the members that restarted empty, and the dissenting source the only copy of the data.
 */
import { createHash } from "node:crypto";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withClosing } from "../../base/io/closing.ts";
import { type Entry, EntryType } from "../../base/proto/generated/raft.ts";
import { OfflineBolt } from "../../etcd/disk/bolt/offline.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { ConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../etcd/state/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../etcd/state/mvcc/key-value.ts";
import { isTombstoneKey, mainOf } from "../../etcd/state/mvcc/revision-key.ts";
import type { StoredEntry } from "../../etcd/state/mvcc/stored-entry.ts";
import type { LogRun } from "../offline/salvage/log-runs.ts";

const RESTARTED = "as when a cluster was started again without its data";
const LOST_ENTRIES = "as when a member has voted after losing entries";

type Environment = Pick<ToolEnvironment, "fileSystem" | "clock">;

export interface ComparedSource {
  readonly name: string;
  /** Identifies the source's member, so that several copies of one member count as one vote. */
  readonly voter: unknown;
  /** The path of the source's database, or undefined if the database is incomplete. */
  readonly databasePath: string | undefined;
  readonly runs: readonly LogRun[];
  /**
   * The last entry applied to the source's database. A leader may since have replaced that entry in the source's log.
   */
  readonly applied?: ConsistentIndex | undefined;
}

export interface Agreement {
  /** The sources whose keys differ from the majority's, although they have the same Raft log. */
  readonly outvoted: readonly ComparedSource[];
  /** Messages about the comparison, to print in the recovery plan. */
  readonly findings: readonly string[];
}

/** The sources conflict, and the operator must choose. */
export class ConflictError extends ToolError {
  /** Groups of sources that do not conflict with each other. */
  readonly groups: readonly (readonly Pick<ComparedSource, "name">[])[];

  constructor(conflicts: readonly string[], groups: readonly (readonly Pick<ComparedSource, "name">[])[]) {
    super(`the sources conflict, and nothing shows which are right: ${conflicts.join("; ")}`);
    this.groups = groups;
  }
}

interface Comparison {
  readonly pair: readonly [ComparedSource, ComparedSource];
  readonly conflict: string | undefined;
  readonly isCompared: boolean;
  /** True if the two Raft logs have a client request in common, and no conflict. */
  readonly isOneLog: boolean;
}

/** Compares all pairs of sources. Throws ConflictError if a majority cannot resolve a conflict. */
export async function compareSources(environment: Environment, sources: readonly ComparedSource[]): Promise<Agreement> {
  const hashes = new KeyHashes(environment);
  const comparisons: Comparison[] = [];
  for (const [at, a] of sources.entries())
    for (const b of sources.slice(at + 1)) {
      const common = compareLogs(a.runs, b.runs);
      const logs = typeof common === "string" ? common : (replacedEntry(a, b) ?? replacedEntry(b, a) ?? common);
      const keys = typeof logs === "string" ? false : await hashes.compare(a.databasePath, b.databasePath);
      const reason = [logs, keys].find((result) => typeof result === "string");
      const conflict = reason === undefined ? undefined : `${a.name} and ${b.name} have ${reason}`;
      comparisons.push({
        pair: [a, b],
        conflict,
        isCompared: logs !== false || keys !== false,
        isOneLog: logs === true,
      });
    }
  return decide(sources, comparisons);
}

function decide(sources: readonly ComparedSource[], comparisons: readonly Comparison[]): Agreement {
  const between = (a: ComparedSource, b: ComparedSource): Comparison | undefined =>
    a === b ? undefined : comparisons.find(({ pair }) => pair.includes(a) && pair.includes(b));
  const conflict = (a: ComparedSource, b: ComparedSource): boolean => between(a, b)?.conflict !== undefined;
  const votes = (some: readonly ComparedSource[]): number => new Set(some.map(({ voter }) => voter)).size;
  const supporters = (a: ComparedSource): ComparedSource[] =>
    sources.filter((b) => a === b || (between(a, b)!.isCompared && !conflict(a, b)));
  const majority = sources.filter((a) => votes(supporters(a)) * 2 > votes(sources));
  const isOutvoted = (a: ComparedSource): boolean => majority.some((b) => conflict(a, b) && between(a, b)!.isOneLog);
  const outvoted = sources.filter((a) => !majority.includes(a) && isOutvoted(a));
  const kept = sources.filter((a) => !outvoted.includes(a));
  const conflicts = comparisons.flatMap((each) => each.conflict ?? []);
  if (kept.some((a) => kept.some((b) => conflict(a, b)))) {
    const groups: ComparedSource[][] = [];
    for (const seed of sources) {
      if (groups.some((group) => group.includes(seed))) continue;
      const group = [seed];
      for (const a of sources) if (a !== seed && !group.some((b) => conflict(a, b))) group.push(a);
      groups.push(sources.filter((a) => group.includes(a)));
    }
    throw new ConflictError(conflicts, groups);
  }
  const unknown = comparisons.filter(({ isCompared }) => !isCompared).map(({ pair }) => pair);
  return {
    outvoted,
    findings: [
      ...conflicts.map((text) => `${text}.`),
      ...outvoted.map(({ name }) => `${name} is left out: a majority of the sources disagrees with it.`),
      ...unknown.map(
        ([a, b]) => `${a.name} and ${b.name} have no entry or revision in common, so they were not compared.`,
      ),
    ],
  };
}

/**
 * Describes the conflict if a later leader in `other`'s log lacked an entry that `holder` has committed. A higher term
 * proves that a log is newer only if no voter has lost entries. Otherwise a leader can be elected without a committed
 * entry, and its log would be chosen although it lacks an acknowledged write.
 */
function replacedEntry(holder: ComparedSource, other: ComparedSource): string | undefined {
  const committed = [...holder.runs.flatMap(committedEnds), ...(holder.applied?.term ? [holder.applied] : [])];
  // `other` would be chosen if its last term is higher. If not, it may just be the log of a deposed leader, whose
  // successor committed entries of an earlier term. Then only its committed entries prove a conflict.
  const wouldWin = lastTerm(other) > lastTerm(holder);
  for (const { index, term } of committed)
    for (const { after, entries, commitIndex } of other.runs) {
      // The entry at that index, or the run's last entry if it ends before that index.
      const entry = entries[Math.min(index - after, entries.length) - 1];
      if (entry !== undefined && entry.term > term && (wouldWin || entry.index <= commitIndex))
        return `different histories: ${holder.name} has committed entry ${index}, which a later leader lacked, ${LOST_ENTRIES}`;
    }
  return undefined;
}

function lastTerm({ runs, applied }: ComparedSource): number {
  return Math.max(runs.at(-1)?.entries.at(-1)?.term ?? 0, applied?.term ?? 0);
}

/**
 * Returns a description of the conflict if the logs conflict. Otherwise returns whether they have a request in common.
 */
function compareLogs(ours: readonly LogRun[], theirs: readonly LogRun[]): string | boolean {
  let isCompared = false;
  for (const a of ours)
    for (const b of theirs)
      for (const entry of a.entries) {
        const other = b.entries[entry.index - b.after - 1];
        if (other === undefined) continue;
        const isSameTerm = entry.term === other.term;
        // A deposed leader's entries differ from those that replaced them, but were never committed.
        if (!isSameTerm && entry.index > Math.min(a.commitIndex, b.commitIndex)) continue;
        // Compare data only for requests: each founding member encodes the initial membership changes itself.
        const isRequest = entry.type === EntryType.EntryNormal;
        if (!isSameTerm || entry.type !== other.type || (isRequest && entry.crc !== other.crc))
          return `different entries at index ${entry.index}, ${RESTARTED}`;
        isCompared ||= isRequest && entry.crc !== 0;
      }
  // Even logs without a common index can conflict, because the terms of committed entries never decrease.
  for (const a of ours.flatMap(committedEnds))
    for (const b of theirs.flatMap(committedEnds))
      if ((a.index - b.index) * (a.term - b.term) < 0) return `terms that cannot be from one log, ${RESTARTED}`;
  return isCompared;
}

function committedEnds({ after, entries, commitIndex }: LogRun): Entry[] {
  const count = Math.min(entries.length, commitIndex - after);
  return count > 0 ? [entries[0]!, entries[count - 1]!] : [];
}

class KeyHashes {
  readonly #environment: Environment;
  readonly #spans = new Map<string, { from: number; to: number }>();
  readonly #hashes = new Map<string, string>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /**
   * Returns a description of the conflict if the databases differ at their newest common revision. Otherwise returns
   * whether they have a common revision.
   */
  async compare(a: string | undefined, b: string | undefined): Promise<string | boolean> {
    if (a === undefined || b === undefined) return false;
    const spans = [await this.#span(a), await this.#span(b)];
    const revision = Math.min(...spans.map(({ to }) => to));
    if (revision <= 1 || spans.some(({ from }) => from > revision)) return false;
    const isEqual = (await this.#hash(a, revision)) === (await this.#hash(b, revision));
    return isEqual || `different keys or values at revision ${revision}`;
  }

  /** Returns the range of readable revisions: from the compacted revision to the newest. */
  async #span(path: string): Promise<{ from: number; to: number }> {
    if (!this.#spans.has(path)) {
      let last = 1;
      const from = await this.#walk(path, ({ key }) => {
        last = mainOf(key);
      });
      this.#spans.set(path, { from, to: Math.max(from, last) });
    }
    return this.#spans.get(path)!;
  }

  /**
   * Hashes the keys that exist at the revision. Their history is left out, because members compact at different times.
   */
  async #hash(path: string, revision: number): Promise<string> {
    const id = `${revision} ${path}`;
    if (!this.#hashes.has(id)) {
      const live = new Map<string, string>();
      const kv = new KeyValueReader();
      await this.#walk(path, ({ key, value }) => {
        if (mainOf(key) > revision || value.length === 0 || !kv.parse(value)) return;
        live.delete(kv.key);
        if (!isTombstoneKey(key)) live.set(kv.key, createHash("sha256").update(value).digest("binary"));
      });
      const hash = createHash("sha256");
      // The map is ordered by each key's last change, which is the same on every member.
      for (const digest of live.values()) hash.update(digest, "binary");
      this.#hashes.set(id, hash.digest("hex"));
    }
    return this.#hashes.get(id)!;
  }

  /** Visits every record of the `key` bucket, and resolves to the compacted revision. */
  async #walk(path: string, onRevision: (entry: StoredEntry) => void): Promise<number> {
    const { fileSystem, clock } = this.#environment;
    const visit = (bucket: string, entry: StoredEntry): void => (bucket === Bucket.Key ? onRevision(entry) : undefined);
    const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false, visit });
    return await withClosing(bolt, async () => {
      const { scheduled = 0, finished = 0 } = readCompactionMarks(bolt.reader);
      return Math.max(scheduled, finished);
    });
  }
}
