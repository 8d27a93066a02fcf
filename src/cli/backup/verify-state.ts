/**
 * The part of `etcdutl backup verify` that concerns one state: its trial restore, its age, and the comparison with the
 * cluster. A step that fails adds a problem, and the steps that do not depend on it still run.
 */

import {
  awaitUploads,
  type CheckOptions,
  compareTrial,
  missingWritesText,
  type Uploads,
} from "../../apps/inspect/verify/cluster-check.ts";
import { TrialRestore } from "../../apps/inspect/verify/trial-restore.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withClosing } from "../../base/io/closing.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import { momentText, pointText } from "../../recovery/backup/moment.ts";
import type { ProgressOptions } from "../../recovery/backup/restore/log-replay.ts";
import { listAndPlan, type RestoreTarget } from "../../recovery/backup/restore/restore-plan.ts";
import { type FlagClientOptions, unreachableHint } from "../etcdctl/connection/flag-client.ts";
import { ageText, type Evidence } from "./verify-report.ts";

export interface StateRequest extends ProgressOptions {
  readonly environment: ToolEnvironment;
  readonly archive: Archive;
  readonly history: string | undefined;
  readonly restores: boolean;
  /** The time or the revision to restore. Default: the newest state. */
  readonly timeMs: number | undefined;
  readonly revision: number | undefined;
  readonly ageMsMax: number | undefined;
  readonly cluster: Cluster | undefined;
}

export interface Cluster extends Pick<CheckOptions, "uploadWaitMs"> {
  readonly client: EtcdClient;
  readonly options: FlagClientOptions;
}

type Trial = Pick<Evidence, "restored" | "comparison">;

const NOT_COMPARED = "not compared with the cluster";

export class StateCheck {
  readonly problems: string[] = [];
  evidence: Evidence = {};
  readonly #request: StateRequest;
  readonly #cluster: CheckOptions | undefined;

  constructor(request: StateRequest) {
    const { environment, archive, cluster, onProgress } = request;
    this.#request = request;
    this.#cluster = cluster && { ...cluster, clock: environment.clock, archive, onProgress };
  }

  async run(): Promise<void> {
    const { restores, ageMsMax } = this.#request;
    const cluster = this.#cluster;
    const uploads = cluster && (await this.#attempt(NOT_COMPARED, () => this.#checkUploads(cluster)));
    const trial = restores ? await this.#restore(this.#target(uploads), uploads) : {};
    this.#add(trial);
    if (uploads !== undefined) {
      const { history, revision, isComplete } = uploads;
      const isArchived = isComplete && (await this.#proveArchived(uploads, trial));
      this.#add({ cluster: { clusterId: history.clusterId, revision, isArchived } });
    }
    if (ageMsMax !== undefined) await this.#attempt("the age is unknown", () => this.#checkAge(ageMsMax, uploads));
  }

  async #checkUploads(cluster: CheckOptions): Promise<Uploads> {
    const uploads = await awaitUploads(cluster);
    if (uploads.isComplete === false) this.problems.push(missingWritesText(uploads, cluster.uploadWaitMs));
    return uploads;
  }

  #target(uploads: Uploads | undefined): RestoreTarget {
    const { history, timeMs, revision } = this.#request;
    const isNewest = timeMs === undefined && revision === undefined;
    return { history: history ?? (isNewest ? uploads?.history.id : undefined), timeMs, revision };
  }

  /**
   * A cluster that was started from older data reuses revision numbers, so only equal data shows that the backup has
   * its writes. If the requested state is too old to show that, the newest state is restored and compared as well.
   */
  async #proveArchived(uploads: Uploads, { restored, comparison }: Trial): Promise<boolean> {
    if (comparison?.isEqual !== true) return false;
    if (restored?.history === uploads.history.id && comparison.revision >= uploads.revision) return true;
    const newest = (await this.#restore({ history: uploads.history.id }, uploads)).comparison;
    if (newest !== undefined) this.#add({ newestComparison: newest });
    return newest?.isEqual === true;
  }

  async #checkAge(ageMsMax: number, uploads: Uploads | undefined): Promise<void> {
    const { environment, archive, history = uploads?.history.id, onProgress } = this.#request;
    const { point, history: planned } = await listAndPlan(archive, { history }, onProgress);
    // An idle cluster records the time only once a minute. If the backup has every write, its end is the current state.
    const isCurrent = this.evidence.cluster?.isArchived === true && uploads?.history.id === planned.id;
    const ageMs = isCurrent ? 0 : environment.clock.wallNow() - point.timeMs;
    this.#add({ newest: { time: momentText(point.timeMs), revision: point.revision, ageMs: Math.max(0, ageMs) } });
    const newest = `the newest state, ${pointText(point)},`;
    if (ageMs > ageMsMax) this.problems.push(`${newest} is ${ageText(ageMs)} old, which exceeds --max-age`);
    if (-ageMs > ageMsMax) this.problems.push(`${newest} is in the future, so a clock is wrong and its age is unknown`);
  }

  /** Whatever is missing from the result, or differs, has been added to the problems. */
  async #restore(target: RestoreTarget, uploads: Uploads | undefined): Promise<Trial> {
    const { environment, archive, onProgress } = this.#request;
    const restoreIn = async (folder: string): Promise<Trial> => {
      const plan = await listAndPlan(archive, target, onProgress);
      const trial = await TrialRestore.run({ environment, archive, plan, path: `${folder}/db`, onProgress });
      const comparison = await withClosing(trial, async () => uploads && (await this.#compare(trial, uploads)));
      return { restored: trial.restored, ...(comparison && { comparison }) };
    };
    return (await this.#attempt("not restored", () => withTemporaryDirectory(restoreIn))) ?? {};
  }

  async #compare(trial: TrialRestore, uploads: Uploads): Promise<Evidence["comparison"]> {
    const result = await this.#attempt(NOT_COMPARED, () => compareTrial(trial, uploads, this.#cluster!));
    if (result?.isEqual === false)
      this.problems.push(`the backup differs from the cluster at revision ${result.revision}: ${result.detail}`);
    return result;
  }

  #add(evidence: Evidence): void {
    this.evidence = { ...this.evidence, ...evidence };
  }

  async #attempt<T>(consequence: string, step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof ToolError || error instanceof EtcdError)) throw error;
      const hint =
        error instanceof ToolError ? error.hint : await unreachableHint(error, this.#request.cluster!.options);
      this.problems.push(`${consequence}: ${error.message}${hint === undefined ? "" : `\n  ${hint}`}`);
      return undefined;
    }
  }
}
