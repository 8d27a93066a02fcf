/**
 * A source (source.ts) that reads a backup archive, which holds full snapshots ("bases") and the Raft log after them.
 * It replays the log from the nearest base into a temporary database and skips compactions, so that database has every
 * version since the base. When an older revision is first read, another such database is built from an older base. Time
 * and disk space therefore depend on the distance between bases, not on the archive's size.
 */
import type { Archive } from "../../backup/archive/archive.ts";
import { type Catalog, type History, listArchive } from "../../backup/archive/catalog.ts";
import { openArchive } from "../../backup/open-archive.ts";
import { planRestore, type RestorePlan, selectHistories } from "../../backup/restore/restore-plan.ts";
import { timesOfRevisions } from "../../backup/restore/revision-times.ts";
import { buildDatabase } from "../../backup/restore/snapshot-at.ts";
import { joinPath } from "../../io/join-path.ts";
import { withTemporaryDirectory } from "../../io/node/temporary-directory.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import { DatabaseSource } from "./database-source.ts";
import type { KeySpan } from "./key-span.ts";
import type { ScanOptions } from "./scan.ts";
import type {
  AccessInfo,
  EntriesOptions,
  Entry,
  KeySize,
  LeaseInfo,
  ReadOptions,
  Retention,
  Source,
  SourceView,
} from "./source.ts";

export interface ArchiveOptions extends Pick<ScanOptions, "onProgress"> {
  /**
   * The point in time up to which the archive is replayed, in Unix milliseconds. Default: the newest time in the
   * archive.
   */
  readonly timeMs?: number | undefined;
  /** The highest revision that the caller will read, so that replay can stop there. */
  readonly revision?: number | undefined;
  /**
   * Selects one of the archive's backup histories. A backup history is the part of the archive that one cluster wrote,
   * from its creation or restore on (docs/guide/backup.md).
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
}

interface Context {
  readonly environment: ToolEnvironment;
  readonly archive: Archive;
  readonly catalog: Catalog;
  readonly options: ArchiveOptions;
}

export class ArchiveSource implements Source {
  readonly kind = "archive";
  readonly warnings: readonly string[];
  readonly #context: Context;
  readonly #history: History;
  readonly #newest: DatabaseSource;
  /** The open databases, each with the number of reads that are using it. */
  readonly #readers: Map<DatabaseSource, number>;
  /** The tail of a promise chain that ensures that databases are built one at a time. */
  #building: Promise<unknown> = Promise.resolve();

  private constructor(context: Context, history: History, newest: DatabaseSource) {
    this.warnings = newest.warnings;
    this.#context = context;
    this.#history = history;
    this.#newest = newest;
    this.#readers = new Map([[newest, 1]]);
  }

  static async open(environment: ToolEnvironment, url: string, options: ArchiveOptions): Promise<ArchiveSource> {
    const archive = await openArchive(url, options);
    try {
      const catalog = await listArchive(archive, options.onReplay);
      const context = { environment, archive, catalog, options };
      const { timeMs, history, revision = 0 } = options;
      // A revision outside the archived log may still be in the key history stored in a base snapshot.
      const isInLog = selectHistories(catalog, history).some((each) => firstRestorable(each, revision) === revision);
      const plan = await planRestore(archive, { timeMs, history, revision: isInLog ? revision : undefined }, catalog);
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
    const period = this.#history.periods.findLast(({ from }) => from.revision < compactRevision);
    return { compactRevision, earlierRevision: period && Math.min(compactRevision - 1, period.to.revision) };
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
    return timesOfRevisions(this.#context.archive, this.#history.id, revisions);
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
    const target = firstRestorable(this.#history, revision);
    const hasRevision = (each: DatabaseSource): boolean =>
      each.revision === target || (each.compactRevision <= revision && revision <= each.revision);
    const open = [...this.#readers.keys()].find(hasRevision);
    if (open !== undefined) return open;
    for (const [database, readers] of this.#readers) {
      if (readers === 0 && this.#readers.delete(database)) await database.close();
    }
    const { archive, catalog } = this.#context;
    return build(this.#context, await planRestore(archive, { revision: target, history: this.#history.id }, catalog));
  }

  #addReaders(database: DatabaseSource, count: number): DatabaseSource {
    this.#readers.set(database, (this.#readers.get(database) ?? 0) + count);
    return database;
  }
}

/** Returns the first restorable revision at or above `revision`. */
function firstRestorable({ periods }: History, revision: number): number | undefined {
  const period = periods.find(({ to }) => revision <= to.revision);
  return period && Math.max(revision, period.from.revision);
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
