/**
 * A source (source.ts) that reads a backup archive, which holds bases and the Raft log after them. It replays the log
 * from the nearest base into a temporary database and skips compactions, so that database has every version since the
 * base. When an older revision is first read, another such database is built from an older base. Time and disk space
 * therefore depend on the distance between bases, not on the archive's size. Older revisions are followed through the
 * whole lineage, also to before a restore (timeline.ts).
 */

import { joinPath } from "../../../base/io/join-path.ts";
import { withTemporaryDirectory } from "../../../base/io/node/temporary-directory.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import type { Archive } from "../../../recovery/backup/archive/archive.ts";
import { type Catalog, type History, listArchive } from "../../../recovery/backup/archive/catalog.ts";
import type { Point } from "../../../recovery/backup/archive/object-names.ts";
import { parentOf } from "../../../recovery/backup/lineage/lineage.ts";
import { pointText } from "../../../recovery/backup/moment.ts";
import { openArchive } from "../../../recovery/backup/open-archive.ts";
import { planRestore, type RestorePlan, selectHistories } from "../../../recovery/backup/restore/restore-plan.ts";
import { buildDatabase } from "../../../recovery/backup/restore/snapshot-at.ts";
import { timesInLineage } from "../archive-times.ts";
import { windowTimes } from "../changes/window-times.ts";
import { DatabaseSource } from "./database-source.ts";
import type { KeySpan } from "./key-span.ts";
import type { ScanOptions } from "./scan.ts";
import type {
  AccessInfo,
  Discarded,
  EntriesOptions,
  Entry,
  HistoryLimit,
  KeySize,
  LeaseInfo,
  ReadOptions,
  ReplayRange,
  ReplayVisitor,
  Retention,
  Source,
  SourceView,
  WindowTimes,
} from "./source.ts";
import { discardedIn, historiesBeside, type Stretch, timelineOf } from "./timeline.ts";

export interface ArchiveOptions extends Pick<ScanOptions, "onProgress"> {
  /**
   * The point in time up to which the archive is replayed, in Unix milliseconds. Default: the newest time in the
   * archive.
   */
  readonly timeMs?: number | undefined;
  /** If set, a `timeMs` after the archive's end means that end, and this is called with it. Otherwise it is refused. */
  readonly onEarlierEnd?: ((end: Point) => void) | undefined;
  /** The highest revision that the caller will read, so that replay can stop there. */
  readonly revision?: number | undefined;
  /**
   * Selects one of the archive's backup histories. `recovery/backup/archive/catalog.ts` defines backup histories, bases
   * and segments.
   */
  readonly history?: string | undefined;
  /** Files with private keys for an archive encrypted with `age`. */
  readonly identityFiles?: readonly string[] | undefined;
  /**
   * Replays compactions too, so that the source has only as much history as the cluster had. Used to measure the
   * history's size.
   */
  readonly appliesCompactions?: boolean | undefined;
  readonly onReplay?: ((text: string) => void) | undefined;
  /** Called with each warning, also with those that arise when older revisions are read. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

interface Context {
  readonly environment: ToolEnvironment;
  readonly archive: Archive;
  readonly catalog: Catalog;
  readonly options: ArchiveOptions;
}

export class ArchiveSource implements Source {
  readonly kind = "archive";
  readonly warnings: string[] = [];
  readonly #context: Context;
  readonly #history: History;
  readonly #timeline: readonly Stretch[];
  readonly #newest: DatabaseSource;
  /** The open databases, each with the number of reads that are using it. */
  readonly #readers: Map<DatabaseSource, number>;
  /** The tail of a promise chain that ensures that databases are built one at a time. */
  #building: Promise<unknown> = Promise.resolve();

  private constructor(context: Context, history: History, newest: DatabaseSource) {
    this.#context = context;
    this.#history = history;
    this.#timeline = timelineOf(context.catalog, history.id, newest.revision);
    this.#newest = newest;
    this.#readers = new Map([[newest, 1]]);
    this.#warn(newest.warnings);
  }

  static async open(environment: ToolEnvironment, url: string, options: ArchiveOptions): Promise<ArchiveSource> {
    const archive = await openArchive(url, options);
    try {
      const catalog = await listArchive(archive, options.onReplay);
      const context = { environment, archive, catalog, options };
      const { history, revision = 0, onEarlierEnd } = options;
      const isAfterEnd =
        onEarlierEnd !== undefined &&
        selectHistories(catalog, history).every(({ end }) => end.timeMs < (options.timeMs ?? 0));
      const timeMs = isAfterEnd ? undefined : options.timeMs;
      // A revision outside the archived log may still be in the key history stored in a base snapshot.
      const isInLog = selectHistories(catalog, history).some(({ periods }) =>
        periods.some(({ from, to }) => from.revision <= revision && revision <= to.revision),
      );
      const plan = await planRestore(archive, { timeMs, history, revision: isInLog ? revision : undefined }, catalog);
      if (isAfterEnd) onEarlierEnd(plan.point);
      return new ArchiveSource(context, plan.history, await build(context, plan));
    } catch (error) {
      archive.close();
      throw error;
    }
  }

  view(span: KeySpan): Promise<SourceView> {
    return this.#newest.view(span);
  }

  entries(span: KeySpan, options: EntriesOptions = {}): AsyncIterable<Entry> {
    return this.#iterate(options, (database) => database.entries(span, options));
  }

  count(span: KeySpan, options: ReadOptions = {}): Promise<number> {
    return this.#read(options, (database) => database.count(span, options));
  }

  sizes(span: KeySpan, options: ReadOptions = {}): AsyncIterable<KeySize> {
    return this.#iterate(options, (database) => database.sizes(span, options));
  }

  async changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention> {
    const { compactRevision } = await this.#read(options, (database) => database.changes(span, options, visit));
    const stretch = this.#timeline.findLast(({ from }) => from < compactRevision);
    return { compactRevision, earlierRevision: stretch && Math.min(compactRevision - 1, stretch.to) };
  }

  replay(spans: readonly KeySpan[], range: ReplayRange, visit: ReplayVisitor): Promise<number> {
    return this.#read(range, (database) => database.replay(spans, range, visit));
  }

  leaseIds(): Promise<readonly bigint[]> {
    return this.#newest.leaseIds();
  }

  lease(id: bigint): Promise<LeaseInfo | undefined> {
    return this.#newest.lease(id);
  }

  access(): Promise<AccessInfo> {
    return this.#newest.access();
  }

  timesOf(revisions: readonly number[]): Promise<ReadonlyMap<number, number>> {
    return timesInLineage(this.#context.archive, this.#context.catalog.lineage, this.#history.id, revisions);
  }

  timesSince(sinceMs: number): Promise<WindowTimes> {
    return windowTimes(this.#context.archive, this.#context.catalog, { id: this.#history.id, sinceMs });
  }

  async discarded(): Promise<readonly Discarded[]> {
    return discardedIn(this.#context.catalog.lineage, this.#history.id);
  }

  async historyLimit(): Promise<HistoryLimit | undefined> {
    return archiveLimit(this.#context.catalog, { id: this.#history.id, revision: this.#newest.revision });
  }

  async close(): Promise<void> {
    await this.#building;
    this.#context.archive.close();
    for (const database of this.#readers.keys()) await database.close();
  }

  async #read<T>(options: ReadOptions, read: (database: Source) => Promise<T>): Promise<T> {
    const database = await this.#acquire(options);
    return read(database).finally(() => this.#addReaders(database, -1));
  }

  async *#iterate<T>(options: ReadOptions, read: (database: Source) => AsyncIterable<T>): AsyncIterable<T> {
    const database = await this.#acquire(options);
    try {
      yield* read(database);
    } finally {
      this.#addReaders(database, -1);
    }
  }

  async #acquire({ revision = this.#newest.revision }: ReadOptions): Promise<DatabaseSource> {
    if (revision >= this.#newest.compactRevision) return this.#addReaders(this.#newest, 1);
    const acquired = this.#building.then(async () => this.#addReaders(await this.#olderDatabase(revision), 1));
    this.#building = Promise.allSettled([acquired]);
    return acquired;
  }

  /**
   * Returns a database that contains the revision, building one if necessary. If the archive lacks the revision, the
   * returned database rejects reads of it as compacted.
   */
  async #olderDatabase(revision: number): Promise<DatabaseSource> {
    const stretch = this.#timeline.find(({ to }) => revision <= to);
    if (stretch === undefined) return this.#newest;
    const target = Math.max(revision, stretch.from);
    const hasRevision = (each: DatabaseSource): boolean =>
      each.revision === target || (each.compactRevision <= revision && revision <= each.revision);
    const open = [...this.#readers.keys()].find(hasRevision);
    if (open !== undefined) return open;
    for (const [database, readers] of this.#readers) {
      if (readers === 0 && this.#readers.delete(database)) await database.close();
    }
    const { archive, catalog } = this.#context;
    const plan = await planRestore(archive, { revision: target, history: stretch.history.id }, catalog);
    const database = await build(this.#context, plan);
    this.#warn([...database.warnings, ...this.#leftBehind(stretch.history, target)]);
    return database;
  }

  /** Says so if a restore between this revision and the newest one went back to before it. */
  #leftBehind({ id }: History, revision: number): string[] {
    return this.#context.catalog.lineage.outlines.flatMap((outline) => {
      const parent = this.#timeline.some(({ history }) => history.id === outline.id) ? parentOf(outline) : undefined;
      if (parent?.history !== id || parent.revision >= revision) return [];
      return `the earlier backup ${id} is read too: a restore left its changes after revision ${parent.revision} behind`;
    });
  }

  #warn(warnings: readonly string[]): void {
    for (const warning of warnings) {
      if (this.warnings.includes(warning)) continue;
      this.warnings.push(warning);
      this.#context.options.onWarning?.(warning);
    }
  }

  #addReaders(database: DatabaseSource, count: number): DatabaseSource {
    this.#readers.set(database, (this.#readers.get(database) ?? 0) + count);
    return database;
  }
}

/**
 * Explains what the lineage of backup history `id` lacks of the changes up to `revision`. `url` is given if the user
 * did not name the archive.
 */
export function archiveLimit(
  catalog: Catalog,
  { id, revision, url }: { readonly id: string; readonly revision: number; readonly url?: string },
): HistoryLimit | undefined {
  const [oldest] = timelineOf(catalog, id, revision);
  const hasGaps = catalog.histories.some((each) => each.id === id && each.periods.length > 1);
  const start = oldest?.history.periods[0]?.from;
  const others = historiesBeside(catalog, id).map((each) => each.id);
  const backup = url === undefined ? "the backup" : `the backup at ${url}`;
  const clauses = [
    start !== undefined && start.revision > 1 && `${backup} begins at ${pointText(start)}`,
    others.length > 0 && `${backup} has changes in other backup histories, which were not searched`,
  ].filter(Boolean);
  if (clauses.length === 0) return undefined;
  const flags = url === undefined ? "--history" : "--from and --history";
  const rest = hasGaps
    ? "it may also lack later revisions; `etcdutl backup list` shows those that it can restore."
    : "only an older snapshot can have more.";
  const hint = others.length > 0 ? `choose one with ${flags}: ${others.join(", ")}` : rest;
  return { message: clauses.join(", and "), hint };
}

function build({ environment, archive, options }: Context, plan: RestorePlan): Promise<DatabaseSource> {
  const { appliesCompactions, onReplay, onProgress } = options;
  return withTemporaryDirectory(async (directory) => {
    const path = joinPath(directory, "db");
    const { warnings } = await buildDatabase(environment, archive, plan, path, {
      skipCompactions: !appliesCompactions,
      onProgress: onReplay,
    });
    return await DatabaseSource.open(environment, path, { kind: "archive", warnings, onProgress });
  });
}
