/**
 * The console's data sources: a live cluster or an offline source (a snapshot, data directory or backup), and
 * optionally a backup archive. "The page" is the console's web page.
 */

import type { ClusterLoad } from "../../base/client-load.ts";
import { changing } from "../../base/text/printed-command.ts";
import { EtcdClient } from "../../client/etcd-client.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { type History, listArchive } from "../../recovery/backup/archive/catalog.ts";
import { monotonicSpans, type Period } from "../../recovery/backup/archive/coverage.ts";
import { withOutages } from "../../recovery/backup/archive/outages.ts";
import { historiesInLineage } from "../../recovery/backup/lineage/lineage.ts";
import { openArchive } from "../../recovery/backup/open-archive.ts";
import { originTexts } from "../../recovery/backup/restore/history-choice.ts";
import { planRestore } from "../../recovery/backup/restore/restore-plan.ts";
import { type FileSpace, fileSpace } from "../doctor/file-space.ts";
import { findOwnBackup } from "../doctor/own-backup.ts";
import type { SurveyorOptions } from "../doctor/surveyor.ts";
import { LoadReader, limitClients } from "../inspect/cluster-load.ts";
import { type BackedOptions, BackedSource } from "../inspect/source/backed-source.ts";
import { ClusterSource, userOf } from "../inspect/source/cluster-source.ts";
import { openSource } from "../inspect/source/open-source.ts";
import { isOutage } from "../inspect/source/outage.ts";
import type { Source } from "../inspect/source/source.ts";
import type { OwnAccess } from "./data/lock-out.ts";
import { MomentCache } from "./data/moment-cache.ts";
import { withoutRestarts } from "./dev-advice.ts";
import { Monitor, type MonitorOptions } from "./live/monitor.ts";
import { Refusal } from "./problem.ts";
import type { Backups, Health, MemberProcess, Moment, Overview, ResultOf, Session } from "./protocol.ts";

const CLIENTS_SHOWN = 500;

export const MEMBER_ACTIONS = ["stop", "start", "wipe"] as const;
export type MemberAction = (typeof MEMBER_ACTIONS)[number];

/** Controls the member processes of `etcd dev`. */
export interface MemberControl {
  processes(): readonly MemberProcess[];
  control(name: string, action: MemberAction): Promise<void>;
}

export interface BackendOptions {
  readonly environment: ToolEnvironment;
  /** The live cluster to connect to, or an offline source. The caller must close an offline source. */
  readonly target: MonitorOptions | { readonly source: Source; readonly label: string };
  readonly backup?: { readonly url: string; readonly identityFiles: readonly string[] } | undefined;
  readonly allowWrites: boolean;
  readonly members?: MemberControl;
  readonly isDemo?: boolean;
}

interface Connection {
  readonly options: SurveyorOptions;
  readonly client: EtcdClient;
  readonly monitor: Monitor;
  readonly loads: LoadReader;
}

export class Backend {
  readonly #options: BackendOptions;
  readonly #moments: MomentCache;
  readonly #connection: Connection | undefined;
  #hasLogin = false;

  constructor(options: BackendOptions) {
    const { target, environment } = options;
    this.#options = options;
    this.#moments = new MomentCache((moment) => {
      const { url, identityFiles } = this.#backup();
      return openSource(environment, url, { ...moment, identityFiles });
    });
    if ("source" in target) return;
    const { cluster } = target;
    const client = new EtcdClient(cluster);
    this.#connection = {
      options: cluster,
      client,
      monitor: new Monitor(target),
      loads: new LoadReader(client, cluster),
    };
  }

  session(): Session {
    const { target, backup, isDemo = false } = this.#options;
    const isStandby = this.#connection?.monitor.isStandby === true;
    const allowWrites = this.#options.allowWrites && !isStandby;
    const { kind, warnings } = this.newest();
    const label = "source" in target ? target.label : target.cluster.endpoints.join(", ");
    return {
      kind,
      label,
      warnings,
      backupUrl: backup?.url,
      allowWrites,
      isStandby,
      user: this.ownUser().name,
      isDemo,
      isDev: this.#options.members !== undefined,
    };
  }

  ownUser(): Omit<OwnAccess, "roles"> {
    const options = this.#connection?.options;
    return { name: options && userOf(options), usesPassword: options?.auth !== undefined };
  }

  /**
   * Returns the live cluster as a source. Without a quorum it uses serializable reads, which one member serves locally.
   */
  cluster(): ClusterSource {
    const { client, options, monitor } = this.#live();
    return new ClusterSource(client, { ...options, serializable: monitor.lacksQuorum });
  }

  /**
   * Returns the client for a write, or throws if writes are not allowed or there is no quorum. Every write must get its
   * client here.
   */
  writer(): EtcdClient {
    this.#requireWrites();
    const { client, monitor } = this.#live();
    if (monitor.lacksQuorum) throw new Refusal("failed", "the cluster has no leader; nothing was written");
    return client;
  }

  newest(): Source {
    const { target } = this.#options;
    return "source" in target ? target.source : this.cluster();
  }

  at<T>({ timeMs, history }: Moment, read: (source: Source) => Promise<T>): Promise<T> {
    return timeMs === undefined ? read(this.newest()) : this.#moments.use({ timeMs, history }, read);
  }

  /** Like {@link at}, but the live cluster's history continues into its backup where it was compacted. */
  backed<T>(moment: Moment, read: (source: Source) => Promise<T>): Promise<T> {
    if (moment.timeMs !== undefined || this.#connection === undefined) return this.at(moment, read);
    return this.#withBackup(this.#options.backup, read);
  }

  #withBackup<T>(backup: Partial<BackedOptions> | undefined, read: (source: BackedSource) => Promise<T>): Promise<T> {
    const { environment } = this.#options;
    const { options } = this.#live();
    const source = new BackedSource(this.cluster(), {
      ...backup,
      environment,
      findBackup: () => findOwnBackup(options),
    });
    return read(source).finally(() => source.close());
  }

  /** Like {@link backed}, but reads the backup alone if the cluster is down. */
  async lasting<T>(read: (source: Source) => Promise<T>): Promise<T> {
    const { environment, backup } = this.#options;
    try {
      return await this.backed({}, read);
    } catch (error) {
      if (backup === undefined || !isOutage(error)) throw error;
      const source = await openSource(environment, backup.url, backup);
      return await read(source).finally(() => source.close());
    }
  }

  async overview(): Promise<Overview> {
    const { client, options, monitor } = this.#live();
    // A login needs a quorum. Log in early, so that keys can still be read if it is lost.
    if (options.auth !== undefined && !this.#hasLogin) {
      this.#hasLogin = true;
      client.maintenance.status().catch(() => (this.#hasLogin = false));
    }
    const status = await monitor.status();
    return { ...status, health: this.#advised(status.health), processes: this.#options.members?.processes() };
  }

  #advised(health: Health): Health {
    return this.#options.members === undefined ? health : withoutRestarts(health);
  }

  /** Returns the breakdown of a member's database file. Undefined for an offline source. */
  async fileSpace(scannedBytes: number): Promise<FileSpace | undefined> {
    const connection = this.#connection;
    return connection && (await fileSpace(connection.client, { ...connection.options, scannedBytes }));
  }

  async timesOf(revisions: number[]): Promise<Record<number, number>> {
    const read = (source: BackedSource) => source.requiredTimesOf(revisions);
    return Object.fromEntries(await this.#withBackup(this.#backup(), read));
  }

  async clients(): Promise<ClusterLoad> {
    return limitClients(await this.#live().loads.read(), CLIENTS_SHOWN);
  }

  async fullCheck(): Promise<Health> {
    return this.#advised(await this.#live().monitor.fullCheck());
  }

  async backups(): Promise<Backups> {
    const { url, identityFiles } = this.#backup();
    const archive = await openArchive(url, { patienceMs: 0 });
    const { histories, problems, lineage } = await listArchive(archive)
      .then(async (catalog) => ({
        ...catalog,
        histories: await Promise.all(catalog.histories.map((each) => withOutages(archive, each))),
      }))
      .finally(() => archive.close());
    const identities = identityFiles.map((file) => `--identity=${file}`);
    const restoreCommand = changing`etcdutl backup restore ${url} ${identities}`;
    const described = histories.map(({ outages = [], ...history }) => ({
      ...history,
      // The page selects backups by time, so it shows an outage as a gap. An outage is an interval in which the member
      // that wrote the backup, a standby, was not copying its source cluster. The times of the revisions in that
      // interval are unknown.
      gaps: [...history.gaps, ...outages].sort((a, b) => a.from.index - b.from.index),
      periods: history.periods.map((period) => shownPeriod(period, history)),
      lineage: historiesInLineage(lineage, history.id),
      origin: originTexts(lineage, history.id).join("; "),
    }));
    const chooseCommand = changing`etcdutl backup choose ${url}`;
    return { histories: described, heads: lineage.heads, problems, restoreCommand, chooseCommand };
  }

  async backupRevision({ timeMs, history }: Moment): Promise<ResultOf<"backupRevision">> {
    const archive = await openArchive(this.#backup().url, { patienceMs: 0 });
    const { point, warnings } = await planRestore(archive, { timeMs, history }).finally(() => archive.close());
    return { revision: point.revision, warnings };
  }

  async controlMember(name: string, action: MemberAction): Promise<null> {
    const { members } = this.#options;
    if (members === undefined) throw new Refusal("forbidden", "only the console of etcd dev controls members");
    if (action === "wipe") this.#requireWrites();
    await members.control(name, action);
    return null;
  }

  async close(): Promise<void> {
    const { client, monitor, loads } = this.#connection ?? {};
    await Promise.all([this.#moments.close(), client?.close(), monitor?.close(), loads?.close()]);
  }

  #requireWrites(): void {
    const { allowWrites, members } = this.#options;
    if (allowWrites) return;
    const advice = members ? "etcd dev runs without --allow-writes" : "start it with --allow-writes";
    throw new Refusal("forbidden", `the console is read-only; ${advice}`);
  }

  #live(): Connection {
    if (this.#connection === undefined)
      throw new Refusal("invalid", "this needs a live cluster, and --from reads none");
    return this.#connection;
  }

  #backup(): NonNullable<BackendOptions["backup"]> {
    if (this.#options.backup === undefined)
      throw new Refusal("invalid", "start the console with --backup-url to read backups");
    return this.#options.backup;
  }
}

/**
 * Returns the part of a restorable period that the page's timeline shows. The timeline needs increasing times, so if
 * the period started while the clock was ahead, only its part after the clock correction is shown.
 */
function shownPeriod(period: Period, { clockSteps }: History): Period {
  return period.from.timeMs <= period.to.timeMs ? period : monotonicSpans(period, clockSteps).at(-1)!;
}
