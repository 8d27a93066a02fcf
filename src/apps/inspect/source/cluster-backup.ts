/**
 * The part of a backup archive that belongs to a live cluster: the backup history that it writes to, and those that it
 * was restored from.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { sleep } from "../../../base/io/clock.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { parseArchiveUrl } from "../../../etcd/member/config/archive-url.ts";
import type { Archive } from "../../../recovery/backup/archive/archive.ts";
import { type Catalog, listArchive, listEnds } from "../../../recovery/backup/archive/catalog.ts";
import { type Outline, readOutline } from "../../../recovery/backup/lineage/outline.ts";
import { momentText } from "../../../recovery/backup/moment.ts";
import { openArchive } from "../../../recovery/backup/open-archive.ts";
import { planRestore } from "../../../recovery/backup/restore/restore-plan.ts";
import { currentHistory, NO_BACKUP, timesInLineage } from "../archive-times.ts";
import { windowTimes } from "../changes/window-times.ts";
import { type ArchiveOptions, ArchiveSource, archiveLimit } from "./archive-source.ts";
import type { ClusterSource } from "./cluster-source.ts";
import { retentionOf } from "./history-limit.ts";
import { ALL_KEYS } from "./key-span.ts";
import { sharedPast } from "./shared-past.ts";
import type { Discarded, HistoryLimit, Retention, Source, WindowTimes } from "./source.ts";
import { ancestorsOf, discardedIn, historiesBeside, timelineOf } from "./timeline.ts";

export interface ClusterBackupOptions
  extends Pick<ArchiveOptions, "identityFiles" | "onProgress" | "onReplay" | "onWarning"> {
  readonly url: string;
  /** The backup history that the cluster reports as its own. */
  readonly history: string | undefined;
  /** True if the URL comes from the cluster, not from the user. */
  readonly isReported: boolean;
}

/** How long to wait for the newest revisions to be uploaded. By default, members upload every second. */
const UPLOAD_WAIT_MS = 10_000;
const POLL_MS = 200;

interface Parts {
  readonly environment: ToolEnvironment;
  readonly cluster: ClusterSource;
  readonly archive: Archive;
  /** Lists only the end of each backup history. */
  readonly ends: Catalog;
  readonly options: ClusterBackupOptions;
}

/** The backup has the cluster's ID, but their data contradict each other. */
export class ForeignBackupError extends ToolError {}

export class ClusterBackup {
  /** Why the keys cannot be read, if so. Times need no private key. */
  readonly obstacle: string | undefined;
  readonly #parts: Parts;
  /** The last revision before a missing or damaged object that no later base makes up for. Infinity without one. */
  readonly #intactRevision: number;
  #own: Outline;
  #isAnnounced = false;
  #waitEndMs: number | undefined;
  #catalog: Promise<Catalog> | undefined;
  /** The replayed backups, each with its newest revision. A compaction during the command can require a newer one. */
  readonly #sources: { readonly revision: number; readonly source: Promise<Source> }[] = [];

  private constructor(parts: Parts, own: Outline) {
    const history = parts.ends.histories.find(({ id }) => id === own.id);
    const isEncrypted = history?.encryption !== "none";
    this.#intactRevision = history?.isEndDamaged
      ? (history.periods.at(-1)?.to.revision ?? 0)
      : Number.POSITIVE_INFINITY;
    this.obstacle =
      isEncrypted && !parts.options.identityFiles?.length ? "it is encrypted, and needs --identity" : undefined;
    this.#parts = parts;
    this.#own = own;
  }

  /** Rejects if the archive cannot be listed, or has no backup that is known to be this cluster's. */
  static async open(
    environment: ToolEnvironment,
    cluster: ClusterSource,
    options: ClusterBackupOptions,
  ): Promise<ClusterBackup> {
    if (options.isReported && choosesServer(options.url))
      throw new ToolError("your credentials go to a storage server only if you name it yourself");
    const archive = await openArchive(options.url, { ...options, patienceMs: 0 });
    let backup: ClusterBackup | undefined;
    try {
      const ends = await listEnds(archive);
      const named = ends.lineage.outlines.find(({ id }) => id === options.history);
      const own = named ?? currentHistory(ends.lineage, await cluster.header());
      backup = new ClusterBackup({ environment, cluster, archive, ends, options }, own);
      if (named === undefined) await backup.#requireSharedPast();
      return backup;
    } catch (error) {
      if (backup === undefined) archive.close();
      else await backup.close();
      throw error;
    }
  }

  /** Returns `revision`, or the backup's newest readable one if that is still lower after a wait for the upload. */
  async reach(revision: number): Promise<number> {
    await this.#untilUploaded(({ end }) => end.revision >= revision);
    return Math.min(revision, this.#own.end.revision, this.#intactRevision);
  }

  /** Returns the newest revision up to `revision` that can be read. Only a snapshot itself tells where it begins. */
  async readableUpTo(revision: number): Promise<number | undefined> {
    const reached = await this.reach(revision);
    if (reached === this.#intactRevision) return reached > 0 ? reached : undefined;
    const { id, kind, first, end, startIndex } = this.#own;
    const isUnbroken = kind === "log" && first.revision <= reached && startIndex <= first.index;
    if (isUnbroken || reached === end.revision) return reached;
    if (kind === "log") {
      const stretch = timelineOf(await this.#listed(), id, reached).at(-1);
      // A restore raises the revision, so the one before the restored cluster's first never existed.
      if (stretch !== undefined && (stretch.to === reached || stretch.history.id !== id)) return stretch.to;
    }
    const source = await this.source(reached);
    let last: number | undefined = Math.min(end.revision, this.#intactRevision);
    while (last !== undefined && last > revision) {
      const retention: Retention = await retentionOf(source, last);
      last = retention.compactRevision <= revision ? revision : retention.earlierRevision;
    }
    return last;
  }

  /** Returns the replayed backup. It has `revision`, which {@link reach} must have returned. */
  source(revision: number): Promise<Source> {
    const { options } = this.#parts;
    if (!this.#isAnnounced) options.onWarning?.(`compacted history is read from the backup at ${options.url}`);
    this.#isAnnounced = true;
    return this.#replayed(revision);
  }

  /** Throws ToolError for scheduled snapshots, which date no single revision. */
  requireTimes(): void {
    if (this.#own.tip === undefined) throw new ToolError(NO_BACKUP);
  }

  timesOf(revisions: readonly number[]): Promise<ReadonlyMap<number, number>> {
    return timesInLineage(this.#parts.archive, this.#parts.ends.lineage, this.#own.id, revisions);
  }

  async timesSince(sinceMs: number, revision: number): Promise<WindowTimes> {
    await this.reach(revision);
    const { archive } = this.#parts;
    return await windowTimes(archive, await listEnds(archive), { id: this.#own.id, sinceMs });
  }

  discarded(): Discarded[] {
    return discardedIn(this.#parts.ends.lineage, this.#own.id);
  }

  async revisionAt(timeMs: number): Promise<number> {
    const { archive, cluster, environment, options } = this.#parts;
    if (timeMs > environment.clock.wallNow()) throw new ToolError(`${momentText(timeMs)} is in the future`);
    // An idle cluster records the time only once a minute. If the backup has every write, its end is the state since.
    const { revision } = await cluster.view(ALL_KEYS);
    await this.#untilUploaded(({ end }) => end.timeMs >= timeMs || end.revision >= revision);
    const { id, end, first } = this.#own;
    if (end.timeMs < timeMs && end.revision >= revision) return end.revision;
    const catalog = await listArchive(archive, options.onReplay);
    const plan = await planRestore(archive, { timeMs, history: timeMs >= first.timeMs ? id : undefined }, catalog);
    const ancestor = ancestorsOf(catalog.lineage, id).find(({ outline }) => outline.id === plan.history.id);
    if (plan.point.revision > (ancestor?.revisionMax ?? 0))
      throw new ToolError(`the state at ${momentText(timeMs)} has no revision in this cluster`).withHint(
        `give the backup at ${options.url} with --from.`,
      );
    for (const warning of plan.warnings) options.onWarning?.(warning);
    return plan.point.revision;
  }

  /** Explains what the backup lacks of the history before `compactRevision`. */
  async historyLimit(compactRevision: number): Promise<HistoryLimit | undefined> {
    const { archive, options } = this.#parts;
    const reached = await this.reach(compactRevision - 1);
    if (reached < compactRevision - 1 && reached === this.#intactRevision)
      return {
        message: `the backup at ${options.url} is damaged after revision ${reached}`,
        hint: "`etcdutl backup list` names the missing or damaged objects.",
      };
    if (reached < compactRevision - 1)
      return {
        message: `the backup at ${options.url} ends at revision ${reached}`,
        hint: "a later snapshot may have the revisions in between: give it with --from.",
      };
    return archiveLimit(await listArchive(archive), { id: this.#own.id, revision: reached, url: options.url });
  }

  async otherHistories(): Promise<HistoryLimit | undefined> {
    const { url } = this.#parts.options;
    const ids = historiesBeside(await this.#listed(), this.#own.id).map(({ id }) => id);
    if (ids.length === 0) return undefined;
    return {
      message: `the backup at ${url} has changes in other backup histories, which were not searched`,
      hint: `choose one with --from and --history: ${ids.join(", ")}`,
    };
  }

  async close(): Promise<void> {
    this.#parts.archive.close();
    for (const opened of await Promise.allSettled(this.#sources.map(({ source }) => source)))
      if (opened.status === "fulfilled") await opened.value.close();
  }

  #replayed(revision: number): Promise<Source> {
    const known = this.#sources.find((each) => each.revision >= revision);
    if (known !== undefined) return known.source;
    const { environment, options } = this.#parts;
    const intact = Number.isFinite(this.#intactRevision) ? this.#intactRevision : undefined;
    const source = ArchiveSource.open(environment, options.url, {
      ...options,
      history: this.#own.id,
      revision: intact,
    });
    this.#sources.push({ revision: this.#own.end.revision, source });
    return source;
  }

  /** For a backup history that the cluster does not name. Rejects with ToolError unless their keys agree. */
  async #requireSharedPast(): Promise<void> {
    const { cluster, options } = this.#parts;
    if (this.obstacle !== undefined) throw new ToolError(`${this.obstacle} to be compared with the cluster`);
    const end = this.#own.end.revision;
    const source = await this.#replayed(end);
    const evidence = await sharedPast(cluster, source, Math.min(end, (await source.view(ALL_KEYS)).revision));
    if (evidence === "agrees") return;
    if (evidence === "unknown")
      throw new ToolError("it shares no key with the cluster, so it may be of another cluster with the same ID");
    const key = JSON.stringify(rawText(evidence.differingKey));
    throw new ForeignBackupError(
      `the backup at ${options.url} is not this cluster's past: the cluster ID is the same, but the key ${key} differs at revision ${evidence.revision}`,
    ).withHint("to read that backup alone, give it with --from in place of --backup-url.");
  }

  #listed(): Promise<Catalog> {
    this.#catalog ??= listArchive(this.#parts.archive, this.#parts.options.onReplay);
    return this.#catalog;
  }

  /** All calls share one wait, so that a backup that has stopped delays the command once. */
  async #untilUploaded(isEnough: (own: Outline) => boolean): Promise<void> {
    const { archive, environment } = this.#parts;
    const { clock } = environment;
    while (!isEnough(this.#own)) {
      this.#own = (await readOutline(archive, this.#own.id)) ?? this.#own;
      if (isEnough(this.#own) || this.#own.kind !== "log") return;
      this.#waitEndMs ??= clock.now() + UPLOAD_WAIT_MS;
      if (clock.now() >= this.#waitEndMs) return;
      await sleep(clock, POLL_MS);
    }
  }
}

/** True if the URL's options decide which server gets the user's credentials, or where those come from. */
function choosesServer(url: string): boolean {
  const parsed = parseArchiveUrl(url);
  if (!parsed.ok || parsed.location.kind === "file") return false;
  const { location } = parsed;
  const account = location.kind === "azure" ? location.account : undefined;
  return (location.endpoint ?? account) !== undefined || location.instanceMetadata;
}
