/**
 * The shared context of the inspection commands (`du`, `diff`, `history` and others). It opens the data sources that
 * the flags name, keeps output and the progress line apart, and converts errors to exit codes.
 */

import { type FileSpace, fileSpace } from "../../../../apps/doctor/file-space.ts";
import { findOwnBackup } from "../../../../apps/doctor/own-backup.ts";
import { LoadReader } from "../../../../apps/inspect/cluster-load.ts";
import { BackedSource } from "../../../../apps/inspect/source/backed-source.ts";
import { ClusterSource } from "../../../../apps/inspect/source/cluster-source.ts";
import { historyLimit, OLDER_SOURCE_HINT } from "../../../../apps/inspect/source/history-limit.ts";
import type { OpenOptions } from "../../../../apps/inspect/source/open-source.ts";
import { outageOf } from "../../../../apps/inspect/source/outage.ts";
import { pinnedSource } from "../../../../apps/inspect/source/pinned-source.ts";
import type { HistoryLimit, Source } from "../../../../apps/inspect/source/source.ts";
import { SILENT_LOGGER } from "../../../../base/io/logger.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../../client/errors.ts";
import { EtcdClient } from "../../../../client/etcd-client.ts";
import type { ToolEnvironment } from "../../../../etcd/disk/tool-environment.ts";
import type { Point } from "../../../../recovery/backup/archive/object-names.ts";
import { momentText, parseMoment, pointText } from "../../../../recovery/backup/moment.ts";
import { historyOf } from "../../../backup/archive-flags.ts";
import { withHistoryCommands } from "../../../backup/history-commands.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { processContext } from "../../../etcdutl/process-context.ts";
import { wantsSalvage } from "../../../etcdutl/salvage-flags.ts";
import { toolExit } from "../../../etcdutl/tool-exit.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { clientOptions, type FlagClientOptions, unreachableHint } from "../../connection/flag-client.ts";
import { badArgs, clock } from "../../connection/session.ts";
import { Progress } from "../../terminal/progress.ts";
import { loadEncryptionKeys } from "./encryption-keys.ts";
import { checkSourceFlags } from "./inspect-arguments.ts";

export interface SourceChoice extends Pick<OpenOptions, "revision" | "appliesCompactions"> {
  /** The names of the flags that give the source's location and point in time. Default: `from` and `at`. */
  readonly locationFlag?: string;
  readonly timeFlag?: string;
  readonly serializable?: boolean | undefined;
  /** If true, the cluster's compacted history is read from its backup. Otherwise errors only name the backup. */
  readonly usesBackup?: boolean | undefined;
  /**
   * If true, the command makes do with what is left after an outage, and says so: one member's data, `--backup-url`
   * alone, or the backup's end for a later time. A command that writes must not set it.
   */
  readonly outlivesCluster?: boolean | undefined;
  /** Replaces the warning that the backup ends before the given time. */
  readonly onEarlierEnd?: OpenOptions["onEarlierEnd"];
}

const HINTS: Partial<Record<EtcdError["kind"], string>> = {
  Compacted: OLDER_SOURCE_HINT,
  CallTimeout: "check --endpoints, or raise --command-timeout.",
};

const FROM_HINT = "--from reads a snapshot or a backup without a cluster.";
const DOWN_HINT = "If the cluster is down, give its backup with --backup-url, or a stopped data directory with --from.";

export class Inspection {
  readonly #invocation: Invocation;
  readonly #progress = new Progress(clock);
  readonly #opened: { close(): Promise<void> }[] = [];
  #cluster: ClusterSource | undefined;
  #backed: BackedSource | undefined;
  /** The sources that {@link source} has returned. */
  readonly #sources = new Set<Source>();
  #clientOptions: FlagClientOptions | undefined;
  #isDown: Promise<boolean> | undefined;

  private constructor(invocation: Invocation) {
    this.#invocation = invocation;
  }

  /** Runs a command, and closes the sources that it opened. */
  static async run(invocation: Invocation, work: (inspection: Inspection) => Promise<void>): Promise<void> {
    checkSourceFlags(invocation.flags);
    await loadEncryptionKeys(invocation.flags);
    const inspection = new Inspection(invocation);
    try {
      await work(inspection);
    } catch (error) {
      throw (await inspection.#compactedExit(error)) ?? (await inspection.#exitFor(error));
    } finally {
      inspection.#progress.end();
      for (const opened of inspection.#opened) await opened.close();
    }
  }

  readonly onProgress = (keys: number): void => this.#progress.show(`read ${keys} keys`);

  showProgress(text: string): void {
    this.#progress.show(text);
  }

  endProgress(): void {
    this.#progress.end();
  }

  print(text: string): void {
    this.#progress.end();
    writeOut(text);
  }

  warn(text: string): void {
    this.#progress.end();
    writeError(`Warning: ${terminalText(text)}\n`);
  }

  /** Says on stderr how a long command is getting on. */
  notice(text: string): void {
    this.#progress.end();
    writeError(`Note: ${terminalText(text)}\n`);
  }

  warnIfPartial({ isPartial }: { readonly isPartial: boolean }): void {
    if (isPartial) this.warn("this covers only the keys that you may read");
  }

  async cluster({ serializable }: SourceChoice = {}): Promise<ClusterSource> {
    if (this.#cluster === undefined) {
      const options = await clientOptions(this.#invocation);
      this.#clientOptions = options;
      this.#cluster = new ClusterSource(new EtcdClient(options), { ...options, serializable });
      this.#opened.push(this.#cluster.client);
    }
    return this.#cluster;
  }

  /** Returns the cluster, or one member if there is no quorum. */
  async survivingCluster(): Promise<ClusterSource> {
    const error = await this.#fallBackToMember();
    if (error !== undefined) throw error;
    return await this.cluster();
  }

  async loadReader(): Promise<LoadReader> {
    const reader = new LoadReader((await this.cluster()).client, this.#clientOptions!);
    this.#opened.unshift(reader);
    return reader;
  }

  /** Returns the cluster, continued into its backup. */
  async backed(choice: SourceChoice = {}): Promise<BackedSource> {
    const cluster = await this.cluster(choice);
    const { flags } = this.#invocation;
    if (this.#backed === undefined) {
      this.#backed = new BackedSource(cluster, {
        ...this.#readOptions(),
        environment: quietEnvironment(),
        url: flags.lookup("backup-url")?.changed ? flags.text("backup-url") : undefined,
        findBackup: () => findOwnBackup({ ...this.#clientOptions, endpoints: cluster.client.endpoints }),
      });
      this.#opened.unshift(this.#backed);
    }
    return this.#backed;
  }

  /** Says where a source's history ends. For the cluster without its backup, the hint names the backup. */
  async historyLimit(source: Source): Promise<HistoryLimit | undefined> {
    const limit = await historyLimit(source);
    if (limit === undefined || source !== this.#cluster) return limit;
    const backup = await findOwnBackup({ ...this.#clientOptions, endpoints: this.#cluster.client.endpoints });
    if (backup === undefined) return limit;
    return { ...limit, hint: `the cluster backs up to ${backup.url}: give that with --from.`, backupUrl: backup.url };
  }

  /** Returns how the database file's space is used. Undefined if the command has not connected to the cluster. */
  async fileSpace(scannedBytes: number): Promise<FileSpace | undefined> {
    return this.#cluster && (await fileSpace(this.#cluster.client, { ...this.#clientOptions, scannedBytes }));
  }

  /**
   * Opens the snapshot, data directory or backup that the flags name, or the cluster if they name none. With a time,
   * the source ends at that moment.
   */
  async source(choice: SourceChoice = {}): Promise<Source> {
    const source = await this.#open(choice);
    this.#sources.add(source);
    return source;
  }

  async #open(choice: SourceChoice): Promise<Source> {
    const { timeFlag = "at", outlivesCluster } = choice;
    let { locationFlag = "from" } = choice;
    const { flags } = this.#invocation;
    const timeMs = flags.changed(timeFlag) ? parseMoment(flags.text(timeFlag), clock.wallNow()) : undefined;
    if (timeMs !== undefined && choice.revision !== undefined)
      throw badArgs(`give --${timeFlag} or a revision, not both`);
    if (outlivesCluster && !flags.changed(locationFlag) && (await (this.#isDown ??= this.#checkCluster())))
      locationFlag = "backup-url";
    if (!flags.changed(locationFlag)) {
      if (timeMs === undefined) return choice.usesBackup ? this.backed(choice) : this.cluster(choice);
      const backed = await this.backed(choice);
      return pinnedSource(backed, await backed.revisionAt(timeMs));
    }
    if (flags.text(locationFlag) === "") throw badArgs(`--${locationFlag} is empty`);
    const { openSource } = await import("../../../../apps/inspect/source/open-source.ts");
    const url = flags.text(locationFlag);
    const warnOfEnd = (end: Point): void => this.warn(`the backup ends at ${pointText(end)}, so nothing later is read`);
    const acceptsEnd = outlivesCluster && (timeMs ?? 0) <= clock.wallNow();
    const options = {
      ...choice,
      onEarlierEnd: acceptsEnd ? (choice.onEarlierEnd ?? warnOfEnd) : undefined,
      // Without the cluster, its newest state is the backup's end.
      timeMs: timeMs ?? (locationFlag === "backup-url" && choice.revision === undefined ? clock.wallNow() : undefined),
      ...this.#readOptions(),
      walDir: locationFlag === "from" ? flags.text("wal-dir") : undefined,
      salvage: await salvageOptions(flags, locationFlag),
      history: historyOf(flags),
    };
    const fixed = timeMs === undefined ? {} : { [timeFlag]: momentText(timeMs) };
    const source = await withHistoryCommands(this.#invocation, { url, fixed }, () =>
      openSource(quietEnvironment(), url, options),
    );
    this.#opened.push(source);
    return source;
  }

  /** Returns true if the backup must replace the cluster. */
  async #checkCluster(): Promise<boolean> {
    const error = await this.#fallBackToMember();
    if (error === undefined) return false;
    if (!this.#invocation.flags.changed("backup-url")) throw await this.#exitFor(error, DOWN_HINT);
    this.warn(`the cluster does not respond, so only its backup is read: ${error.message}`);
    return true;
  }

  /** Without a quorum, one member is read from now on. Returns the cluster's error if no member responds either. */
  async #fallBackToMember(): Promise<EtcdError | undefined> {
    const cluster = await this.cluster();
    const member = new ClusterSource(cluster.client, { ...this.#clientOptions, serializable: true, lacksQuorum: true });
    const outage = await outageOf(cluster, member);
    if (!outage?.hasMember) return outage?.error;
    this.warn("the cluster has no quorum, so one member is read, which may lack the newest changes");
    this.#cluster = member;
    return undefined;
  }

  async #exitFor(error: unknown, more?: string): Promise<unknown> {
    if (!(error instanceof EtcdError)) return toolExit(error, SILENT_LOGGER);
    const cause = error.cause instanceof EtcdError ? `: ${error.cause.message}` : "";
    const unreachable = this.#clientOptions && (await unreachableHint(error, this.#clientOptions));
    const offersFrom = error.kind === "CallTimeout" && this.#invocation.flags.lookup("from") !== undefined;
    const hints = unreachable === undefined ? [HINTS[error.kind], offersFrom && FROM_HINT] : [unreachable];
    const hint = [...hints, more].filter(Boolean).join(" ") || undefined;
    return new CommandExit(ExitCode.Error, terminalText(error.message + cause), hint);
  }

  #readOptions(): Pick<OpenOptions, "identityFiles" | "onProgress" | "onReplay" | "onWarning"> {
    return {
      identityFiles: this.#invocation.flags.list("identity"),
      onProgress: this.onProgress,
      onReplay: (text) => this.#progress.show(text),
      onWarning: (text) => this.warn(text),
    };
  }

  /** Adds to a compaction error where the history of the command's first source ends, and the way to older history. */
  async #compactedExit(error: unknown): Promise<CommandExit | undefined> {
    const [source = this.#cluster] = this.#sources;
    if (!(error instanceof EtcdError) || error.kind !== "Compacted" || source === undefined) return undefined;
    const limit = await this.historyLimit(source).catch(() => undefined);
    return limit && new CommandExit(ExitCode.Error, error.message, terminalText(`${limit.message}; ${limit.hint}`));
  }
}

function quietEnvironment(): ToolEnvironment {
  return { ...processContext().environment, logger: SILENT_LOGGER };
}

async function salvageOptions(flags: Invocation["flags"], locationFlag: string): Promise<OpenOptions["salvage"]> {
  if (!wantsSalvage(flags)) return undefined;
  const { entryCheck } = await import("../../../../etcd/member/entry-check.ts");
  const path = flags.text("salvage-report");
  // With --salvage, each damaged source writes a report of what was lost. `diff` can open two sources, so the second
  // one gets a separate report file.
  const isSecond = path !== "" && locationFlag !== "from" && flags.changed("from");
  return { entryCheck, reportPath: isSecond ? `${path}.${locationFlag}` : path };
}
