/**
 * A source (source.ts) that reads a live cluster, and continues into the cluster's backup where its history was
 * compacted. Both count the same revisions. The backup is looked for when it is first needed, and replayed only when a
 * compacted revision is read. If it cannot be used, this source acts as the cluster alone, and `historyLimit()` says
 * why. A backup that the user gave, and that contradicts the cluster, fails every call that needs it.
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { momentText } from "../../../recovery/backup/moment.ts";
import { renewalBefore } from "../changes/lease-start.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import type { ClusterBackup, ClusterBackupOptions } from "./cluster-backup.ts";
import type { ClusterSource } from "./cluster-source.ts";
import { compactionLimit, compactRevisionOf } from "./history-limit.ts";
import type { KeySpan } from "./key-span.ts";
import type {
  AccessInfo,
  Cancellable,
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

export interface BackedOptions extends Omit<ClusterBackupOptions, "url" | "history" | "isReported"> {
  readonly environment: ToolEnvironment;
  /** The backup's URL, if the user gave one. Default: the one that the cluster reports. */
  readonly url?: string | undefined;
  /** Asks the cluster where it backs up to (`findOwnBackup()`). */
  readonly findBackup: () => Promise<{ readonly url: string; readonly history: string } | undefined>;
}

/** The result of looking for the backup. `url` alone means that it cannot be used, for the reason in `obstacle`. */
interface Lookup {
  readonly url?: string;
  readonly backup?: ClusterBackup;
  readonly obstacle?: string | undefined;
  /** Where the cluster backs up to, if the user gave another URL. */
  readonly ownUrl?: string | undefined;
}

/** The Leases stand for a time only if they were being renewed then. An API server renews its own every 10 s. */
const RENEWAL_AGE_MS_MAX = 30_000;

export class BackedSource implements Source {
  readonly kind = "cluster";
  /** Grows when the backup is read. */
  readonly warnings: string[] = [];
  readonly #cluster: ClusterSource;
  readonly #options: BackedOptions;
  #lookup: Promise<Lookup> | undefined;

  /** The caller owns the cluster's client and must close it. */
  constructor(cluster: ClusterSource, options: BackedOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  view(span: KeySpan, options?: Cancellable): Promise<SourceView> {
    return this.#cluster.view(span, options);
  }

  entries(span: KeySpan, options: EntriesOptions = {}): AsyncIterable<Entry> {
    return this.#iterate(options, (source) => source.entries(span, options));
  }

  count(span: KeySpan, options: ReadOptions = {}): Promise<number> {
    return this.#cluster
      .count(span, options)
      .catch(async (error: unknown) => (await this.#instead(error, options)).count(span, options));
  }

  sizes(span: KeySpan, options: ReadOptions = {}): AsyncIterable<KeySize> {
    return this.#iterate(options, (source) => source.sizes(span, options));
  }

  async changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention> {
    let compactRevision: number;
    try {
      ({ compactRevision } = await this.#cluster.changes(span, options, visit));
    } catch (error) {
      return (await this.#instead(error, options)).changes(span, options, visit);
    }
    if (compactRevision <= 1) return { compactRevision };
    const { backup, obstacle } = await this.#find();
    const earlierRevision = obstacle === undefined ? await backup?.readableUpTo(compactRevision - 1) : undefined;
    return { compactRevision, earlierRevision };
  }

  replay(spans: readonly KeySpan[], range: ReplayRange, visit: ReplayVisitor): Promise<number> {
    return this.#cluster
      .replay(spans, range, visit)
      .catch(async (error: unknown) => (await this.#instead(error, range)).replay(spans, range, visit));
  }

  leaseIds(options?: Cancellable): Promise<readonly bigint[]> {
    return this.#cluster.leaseIds(options);
  }

  lease(id: bigint, options?: Cancellable): Promise<LeaseInfo | undefined> {
    return this.#cluster.lease(id, options);
  }

  access(options?: Cancellable): Promise<AccessInfo> {
    return this.#cluster.access(options);
  }

  async timesOf(revisions: readonly number[]): Promise<ReadonlyMap<number, number>> {
    return (await this.#find()).backup?.timesOf(revisions) ?? new Map();
  }

  /** Like {@link timesOf}, but rejects with ToolError if no continuous backup of the cluster can be used. */
  async requiredTimesOf(revisions: readonly number[]): Promise<ReadonlyMap<number, number>> {
    const { backup, obstacle = "the cluster names no backup" } = await this.#find();
    if (backup === undefined) throw new ToolError(obstacle);
    backup.requireTimes();
    return await backup.timesOf(revisions);
  }

  async timesSince(sinceMs: number, revision: number): Promise<WindowTimes | string> {
    const lookup = await this.#find();
    if (lookup.backup === undefined)
      return obstacleHint(lookup) ?? "only a backup records them, and the cluster names none";
    // The cluster's own history must stay readable if the backup's store fails.
    return await lookup.backup
      .timesSince(sinceMs, revision)
      .catch((error: unknown) => obstacleHint({ ...lookup, obstacle: reasonOf(error) })!);
  }

  async discarded(): Promise<readonly Discarded[]> {
    return (await this.#find()).backup?.discarded() ?? [];
  }

  /**
   * Returns the cluster's revision at a time, in Unix milliseconds. If no backup has that time, it is the last one
   * before it that Kubernetes' Leases can date. Rejects with ToolError if neither tells it.
   */
  async revisionAt(timeMs: number): Promise<number> {
    const lookup = await this.#find();
    try {
      if (lookup.backup !== undefined) return await lookup.backup.revisionAt(timeMs);
      throw new ToolError("a cluster records no times, only its backup does").withHint(
        obstacleHint(lookup) ?? "give a backup URL with --from, or a revision with --rev.",
      );
    } catch (error) {
      const isPast = timeMs <= this.#options.environment.clock.wallNow();
      const revision = error instanceof ToolError && isPast ? await this.#revisionByLeases(timeMs) : undefined;
      if (revision === undefined) throw error;
      return revision;
    }
  }

  async historyLimit(): Promise<HistoryLimit | undefined> {
    const limit = await compactionLimit(this.#cluster);
    if (limit === undefined) return undefined;
    const lookup = await this.#find();
    const { url: backupUrl, backup } = lookup;
    const hint = obstacleHint(lookup);
    if (backup === undefined || hint !== undefined) return { ...limit, hint: hint ?? limit.hint, backupUrl };
    const older = await backup.historyLimit(await compactRevisionOf(this.#cluster));
    return older && { ...older, message: `${limit.message}, and ${older.message}`, backupUrl };
  }

  async otherHistories(): Promise<HistoryLimit | undefined> {
    return (await this.#find()).backup?.otherHistories();
  }

  async close(): Promise<void> {
    await (await this.#lookup?.catch(() => undefined))?.backup?.close();
  }

  /** Reads from the cluster. If a compaction interrupts that, the backup continues after the last key. */
  async *#iterate<T>(options: ReadOptions, read: (source: Source) => AsyncIterable<T>): AsyncIterable<T> {
    let count = 0;
    try {
      for await (const item of read(this.#cluster)) {
        count++;
        yield item;
      }
    } catch (error) {
      for await (const item of read(await this.#instead(error, options))) if (--count < 0) yield item;
    }
  }

  /**
   * Returns the backup, for a read that the cluster has failed with this error. Throws the error if the backup cannot
   * help. etcd checks permissions before the revision, so the user may read these keys.
   */
  async #instead(error: unknown, { revision }: ReadOptions): Promise<Source> {
    if (!(error instanceof EtcdError) || error.kind !== "Compacted" || revision === undefined) throw error;
    const { backup, obstacle } = await this.#find();
    if (backup === undefined || obstacle !== undefined || (await backup.reach(revision)) !== revision) throw error;
    return backup.source(revision);
  }

  async #revisionByLeases(timeMs: number): Promise<number | undefined> {
    for (const root of await kubernetesRoots(this.#cluster)) {
      const renewal = await renewalBefore(this.#cluster, { root, timeMs }, {});
      if (renewal === undefined || timeMs - renewal.renewedMs > RENEWAL_AGE_MS_MAX) continue;
      const state = `revision ${renewal.revision}, the state of ${momentText(renewal.renewedMs)}`;
      this.#warn(`no backup has that time, so this reads the last renewal of a Lease before it: ${state}`);
      return renewal.revision;
    }
    return undefined;
  }

  #warn(text: string): void {
    this.warnings.push(text);
    this.#options.onWarning?.(text);
  }

  #find(): Promise<Lookup> {
    this.#lookup ??= this.#look();
    return this.#lookup;
  }

  async #look(): Promise<Lookup> {
    const { environment, findBackup, url: given } = this.#options;
    const reported = await findBackup();
    const url = given ?? reported?.url;
    if (url === undefined) return {};
    const { ClusterBackup, ForeignBackupError } = await import("./cluster-backup.ts");
    const warn = (text: string): void => this.#warn(text);
    const options = { ...this.#options, url, history: reported?.history, isReported: !given, onWarning: warn };
    try {
      const backup = await ClusterBackup.open(environment, this.#cluster, options);
      return { url, backup, obstacle: backup.obstacle };
    } catch (error) {
      if (given !== undefined && error instanceof ForeignBackupError) throw error;
      // The cluster's own history must stay readable whatever else is wrong with the backup.
      return { url, obstacle: reasonOf(error), ownUrl: reported?.url === url ? undefined : reported?.url };
    }
  }
}

function obstacleHint({ url, obstacle, ownUrl }: Lookup): string | undefined {
  if (ownUrl !== undefined) return `the backup at ${url} was not read: ${obstacle}. The cluster backs up to ${ownUrl}.`;
  return (
    obstacle &&
    `the cluster's backup at ${url} was not read: ${obstacle}. You can also give that archive, or a copy, with --from.`
  );
}
