/**
 * Runs surveys for the console's overview. A survey is one round of observations of the cluster by the code of `etcdctl
 * doctor` (`apps/doctor/survey.ts`). All open pages share one survey, and the cluster gets no requests while no page is
 * open.
 */

import { isStandby } from "../../doctor/cluster-facts.ts";
import type { Etcdctl } from "../../doctor/finding.ts";
import { diagnose } from "../../doctor/report.ts";
import type { Survey } from "../../doctor/survey.ts";
import { Surveyor, type SurveyorOptions } from "../../doctor/surveyor.ts";
import type { Health, Overview, Sample } from "../protocol.ts";
import { EventLog } from "./event-log.ts";
import { samplesOf } from "./samples.ts";

type Status = Omit<Overview, "processes" | "ageMs"> & { readonly startMs: number };

export interface MonitorOptions {
  readonly cluster: SurveyorOptions;
  readonly etcdctl?: Etcdctl;
  /** Inspects the backup archive directly, for a cluster whose members do not report their backups. */
  readonly surveyArchive?: (survey: Survey) => Promise<Survey["archive"]>;
}

const REUSE_MS = 1500;
const CHART_MS = 10 * 60_000;

export class Monitor {
  readonly #surveyor: Surveyor;
  readonly #options: MonitorOptions;
  readonly #events = new EventLog();
  #last: { readonly survey: Survey; readonly status: Status } | undefined;
  #current: Promise<Status> | undefined;
  #isStandby = false;

  constructor(options: MonitorOptions) {
    this.#surveyor = new Surveyor(options.cluster);
    this.#options = options;
  }

  /** True if the last survey found no quorum. */
  get lacksQuorum(): boolean {
    return this.#last?.status.availability === "no-quorum";
  }

  /** True if the member is a standby, according to the last survey that reached a member. */
  get isStandby(): boolean {
    return this.#isStandby;
  }

  async status(): Promise<Omit<Overview, "processes">> {
    this.#current ??= this.#poll().finally(() => setTimeout(() => (this.#current = undefined), REUSE_MS).unref());
    const { startMs, ...status } = await this.#current;
    return { ...status, ageMs: Math.max(0, Date.now() - startMs) };
  }

  /** Runs all of doctor's checks, including those that are too expensive for polling. */
  async fullCheck(): Promise<Health> {
    const survey = await this.#surveyor.survey({ namesWithoutLogin: true });
    return diagnose({ ...survey, archive: await this.#options.surveyArchive?.(survey) }, this.#options.etcdctl);
  }

  close(): Promise<void> {
    return this.#surveyor.close();
  }

  async #poll(): Promise<Status> {
    const startMs = Date.now();
    const skips = { skipHashes: true, skipPeerPorts: true, skipContents: true };
    const survey = await this.#surveyor.survey({ ...skips, namesWithoutLogin: true });
    const health = diagnose(survey, this.#options.etcdctl);
    if (survey.members.length > 0) this.#isStandby = survey.members.some(isStandby);
    const isRecent = ({ timeMs }: Sample): boolean => timeMs > survey.atMs - CHART_MS && timeMs <= survey.atMs;
    const added = samplesOf({ before: this.#last?.survey ?? survey, after: survey }, startMs);
    const earlier = this.#last?.status.samples.filter(({ timeMs }) => timeMs < added[0]!.timeMs) ?? [];
    const samples = [...earlier, ...added].filter(isRecent);
    const events = this.#events.add(survey, health.leaderId);
    this.#last = { survey, status: { health, availability: availabilityOf(survey), samples, events, startMs } };
    return this.#last.status;
  }
}

/**
 * Members that this machine cannot reach may still form a quorum. Availability therefore depends on whether the
 * responding members have a leader, not on how many respond.
 */
function availabilityOf({ endpoints, members, unlisted = [] }: Survey): Overview["availability"] {
  if (members.some(({ state }) => state?.hasLeader) || members.some(isStandby)) return "available";
  if (members.some(({ state }) => state !== undefined)) return "no-quorum";
  if (unlisted.length > 0) return "starting";
  return endpoints.some(({ statusFailure }) => statusFailure?.kind === "denied") ? "available" : "unreachable";
}
