/** A member without data looks for its cluster until it has joined one, or all initial members agree to start one. */
import { unreachable } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { staticMembers } from "../../core/membership/bootstrap-members.ts";
import {
  type BootstrapProposal,
  bootstrapStep,
  type EmptyStatus,
  type PeerState,
} from "../../core/membership/bootstrap-step.ts";
import { urlsMapText } from "../../core/membership/member-urls.ts";
import { sleep } from "../../io/clock.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { InitialCluster } from "../bootstrap/bootstrap.ts";
import { saveRecord } from "./bootstrap-record.ts";
import { Enrollment, type EnrollmentResult } from "./enrollment.ts";
import { type EmptyMember, type JoinEnvironment, voterEndpoints } from "./join-environment.ts";
import { waitLog } from "./wait-log.ts";

const SURVEY_RETRY_MS = 200;
const JOIN_RETRY_MS = 1000;
/** Members dial a missing peer every 100 ms. Those outside --initial-cluster get this long to show that they exist. */
const LISTEN_FIRST_MS = 1000;
/** Raft traffic rules out a new cluster for this long. */
const TRAFFIC_VETO_MS = 10_000;

export type SearchResult =
  | { readonly kind: "joined"; readonly cluster: InitialCluster }
  | { readonly kind: "start"; readonly proposal: BootstrapProposal };

export class ClusterSearch implements EmptyMember {
  readonly enrollment: Enrollment;
  readonly #environment: JoinEnvironment;
  readonly #instance: string;
  readonly #isInitialMember: boolean;
  /** Stored in the data directory. */
  #accepted: BootstrapProposal | undefined;
  /** Offered or accepted by this process. A stored proposal is not offered again: the archive may have changed. */
  #reported: BootstrapProposal | undefined;
  #quietUntilMs: number;
  #isDecided: boolean;
  #retryMs: number;

  constructor(environment: JoinEnvironment, accepted: BootstrapProposal | undefined) {
    const { config, random, clock } = environment;
    this.#environment = environment;
    this.#instance = idHex(random.u64());
    this.enrollment = new Enrollment(environment, this.#instance);
    this.#isInitialMember = config.autoBootstrap === true && config.initialCluster.has(config.name);
    this.#accepted = accepted;
    this.#reported = undefined;
    this.#quietUntilMs = clock.now() + LISTEN_FIRST_MS;
    this.#isDecided = false;
    this.#retryMs = SURVEY_RETRY_MS;
  }

  status(): EmptyStatus {
    const { config, clock } = this.#environment;
    const takesPart = this.#isInitialMember && !this.#isDecided && clock.now() >= this.#quietUntilMs;
    return {
      name: config.name,
      instance: this.#instance,
      configuration: takesPart ? `${config.initialClusterToken} ${urlsMapText(config.initialCluster)}` : "",
      proposal: takesPart ? this.#reported : undefined,
    };
  }

  onRaftTraffic(): void {
    this.#quietUntilMs = this.#environment.clock.now() + TRAFFIC_VETO_MS;
  }

  /** Has no time limit. Rejects with BootstrapError, or when the disk or the archive fails. */
  async run(): Promise<SearchResult> {
    const { config, clock } = this.#environment;
    const logWait = waitLog(this.#environment, "waiting to join or start a cluster");
    for (;;) {
      const result = await (config.join.length > 0 ? this.#join(config.join) : this.#survey());
      if (result.kind === "progress") continue;
      if (result.kind !== "wait") {
        this.#isDecided = true;
        return result;
      }
      logWait(result.reason);
      await sleep(clock, this.#retryMs);
    }
  }

  #join(endpoints: readonly string[]): Promise<EnrollmentResult> {
    this.#retryMs = JOIN_RETRY_MS;
    return this.enrollment.advance(endpoints);
  }

  async #survey(): Promise<EnrollmentResult | SearchResult> {
    const { config } = this.#environment;
    const others = [...config.initialCluster].filter(([name]) => name !== config.name);
    const peers = new Map(
      await Promise.all(others.map(async ([name, urls]) => [name, await this.#probe(urls)] as const)),
    );
    const running = [...peers.values()].filter((state) => state.kind === "member");
    const clusterIds = new Set(running.map(({ clusterId }) => clusterId));
    if (clusterIds.size === 0) return this.#bootstrap(peers);
    if (clusterIds.size > 1)
      return {
        kind: "wait",
        reason: `the initial members are in different clusters: ${[...clusterIds].map(idHex).join(", ")}`,
      };
    if (this.#accepted !== undefined) {
      const planned = staticMembers(config.initialCluster, this.#accepted.token);
      if (planned.ok && clusterIds.has(planned.clusterId)) return { kind: "start", proposal: this.#accepted };
    }
    return this.#join([...new Set(running.flatMap(({ members }) => voterEndpoints(members, config.name)))]);
  }

  async #probe(urls: readonly string[]): Promise<PeerState> {
    const states = await Promise.all(urls.map((url) => this.#environment.peers.probe(url)));
    return states.find(({ kind }) => kind === "member") ?? states.find(({ kind }) => kind === "empty") ?? states[0]!;
  }

  async #bootstrap(peers: ReadonlyMap<string, PeerState>): Promise<EnrollmentResult | SearchResult> {
    if (!this.#isInitialMember) return { kind: "wait", reason: "no member of --initial-cluster runs a cluster" };
    const own = this.status();
    if (own.configuration === "")
      return { kind: "wait", reason: "members of an existing cluster may be dialing this one" };
    const step = bootstrapStep(own, peers);
    switch (step.kind) {
      case "wait":
        return step;
      case "start":
        return { kind: "start", proposal: step.proposal };
      case "propose":
        return this.#accept(await this.#newProposal());
      case "accept":
        if ((await this.#needsRestore()) !== (step.proposal.restorePoint !== ""))
          throw new BootstrapError(
            "only some initial members see a backup: all must share one archive at --backup-url",
          );
        return this.#accept(step.proposal);
      default:
        return unreachable(step);
    }
  }

  async #newProposal(): Promise<BootstrapProposal> {
    const { config, archive } = this.#environment;
    const restorePoint = (await this.#needsRestore()) ? await archive!.newestPoint() : "";
    return { token: `${config.initialClusterToken}-${this.#instance}`, restorePoint };
  }

  async #needsRestore(): Promise<boolean> {
    const { config, archive } = this.#environment;
    if (archive === undefined || (await archive.isEmpty())) return false;
    if (config.initialClusterFromBackup) return true;
    throw new BootstrapError(
      "all initial members are empty, but --backup-url holds a backup: add --initial-cluster-from-backup to restore it, " +
        "or use another --backup-url to start an empty cluster",
    );
  }

  async #accept(proposal: BootstrapProposal): Promise<EnrollmentResult> {
    await saveRecord(this.#environment, { proposal, hasRun: false });
    this.#accepted = proposal;
    this.#reported = proposal;
    return { kind: "progress" };
  }
}
