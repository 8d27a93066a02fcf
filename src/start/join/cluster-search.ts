/**
 * The search loop of a member without data. It runs until the member has joined a cluster, or until all initial members
 * agree to found a new one.
 */

import { unreachable } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { sleep } from "../../base/io/clock.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { prepareDataDir } from "../../etcd/disk/data-dir.ts";
import type { InitialCluster } from "../../etcd/member/bootstrap/bootstrap.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import { initialClusterProblem } from "../../etcd/member/config/member-place.ts";
import type { MaintenanceAction } from "../../etcd/member/metrics/maintenance-metrics.ts";
import { waitLog } from "../../etcd/member/wait-log.ts";
import { staticMembers } from "../../etcd/state/membership/bootstrap-members.ts";
import { sortedTexts } from "../../etcd/state/membership/member.ts";
import { urlsMapText } from "../../etcd/state/membership/member-urls.ts";
import { removeMarker, writeMarker } from "../../recovery/markers/marker-file.ts";
import type { Markers } from "../../recovery/rules/facts.ts";
import type { BootstrapProposal } from "../../recovery/rules/markers.ts";
import { ClusterFinder, TRAFFIC_VETO_MS } from "./cluster-finder.ts";
import { Enrollment, type EnrollmentResult } from "./enrollment.ts";
import { firstPoint, requireSameSource } from "./first-state.ts";
import { type EmptyMember, type JoinEnvironment, voterEndpoints } from "./join-environment.ts";
import { bootstrapStep, type EmptyStatus, type PeerState } from "./rules/bootstrap-step.ts";

const SURVEY_RETRY_MS = 200;
const JOIN_RETRY_MS = 1000;
/**
 * How long to listen for Raft traffic before founding a cluster, so that running members that are not in
 * --initial-cluster can reveal themselves. Members dial a missing peer every 100 ms.
 */
const LISTEN_FIRST_MS = 1000;
/**
 * The same wait if --initial-cluster lists only this member. Listening is then the only safeguard, so it must outlast a
 * peer's dial that hung while this host was down.
 */
const LISTEN_ALONE_MS = 3000;

export type SearchResult =
  | { readonly kind: "joined"; readonly cluster: InitialCluster }
  | { readonly kind: "start"; readonly proposal: BootstrapProposal };

/**
 * Runs the search, without a time limit. `loss`, if set, is the reason why this data directory must not found a
 * cluster. Rejects with BootstrapError, or if the disk or the backup archive fails.
 */
export async function searchCluster(
  environment: JoinEnvironment,
  markers: Markers,
  loss: string | undefined,
): Promise<SearchResult & { readonly actions: readonly MaintenanceAction[] }> {
  const { config, fileSystem, dirs, logger, peers } = environment;
  requireUsableFlags(config);
  // Check that the data directory is usable before changing the cluster. A member whose directory is unwritable also
  // has no data, and must not be handled like a wiped member.
  await prepareDataDir(fileSystem, dirs, logger);
  const search = new ClusterSearch(environment, markers, loss);
  const stopListening = await peers.listen(search);
  try {
    const result = await search.run();
    await removeMarker(environment, result.kind === "start" ? "rejoin" : "bootstrap");
    return { ...result, actions: search.enrollment.actions };
  } finally {
    await stopListening();
  }
}

function requireUsableFlags(config: MemberConfig): void {
  if (config.discoverySrv !== "" || config.discovery.endpoints.length > 0)
    throw new BootstrapError("--join and --initial-cluster-state=auto cannot be combined with discovery");
  if (!config.autoBootstrap || config.join.length > 0) return;
  const planned = staticMembers(config.initialCluster, config.initialClusterToken);
  if (!planned.ok)
    throw new BootstrapError(`--initial-cluster has a duplicate URL: ${planned.reason}`, {
      problem: initialClusterProblem(config),
    });
  const listed = config.initialCluster.get(config.name);
  const advertised = sortedTexts(urlTexts(config.advertisePeerUrls)).join();
  if (listed !== undefined && sortedTexts(listed).join() !== advertised)
    throw new BootstrapError(
      `--initial-cluster has ${config.name}=${listed.join()}, but --initial-advertise-peer-urls is ${advertised}`,
      { problem: initialClusterProblem(config) },
    );
}

class ClusterSearch implements EmptyMember {
  readonly enrollment: Enrollment;
  readonly #environment: JoinEnvironment;
  readonly #finder: ClusterFinder;
  readonly #instance: string;
  readonly #isInitialMember: boolean;
  readonly #loss: string | undefined;
  /** The accepted proposal for a new cluster, as stored in the data directory. */
  #accepted: BootstrapProposal | undefined;
  /**
   * The proposal that this process has made or accepted, and reports to peers. A proposal stored by an earlier process
   * is not offered again, because the backup archive may have changed.
   */
  #reported: BootstrapProposal | undefined;
  #quietUntilMs: number;
  #isDecided = false;
  #retryMs: number = SURVEY_RETRY_MS;

  constructor(environment: JoinEnvironment, { bootstrap, rejoin, aside }: Markers, loss: string | undefined) {
    const { config, random, clock } = environment;
    this.#environment = environment;
    this.#finder = new ClusterFinder(environment, { rejoin: rejoin.value, aside: aside.value });
    this.#instance = idHex(random.u64());
    this.enrollment = new Enrollment(environment, this.#instance);
    this.#isInitialMember = config.autoBootstrap && config.join.length === 0 && config.initialCluster.has(config.name);
    this.#loss = loss;
    this.#accepted = bootstrap.value?.hasRun === false && loss === undefined ? bootstrap.value.proposal : undefined;
    this.#quietUntilMs = clock.now() + (config.initialCluster.size > 1 ? LISTEN_FIRST_MS : LISTEN_ALONE_MS);
  }

  status(): EmptyStatus {
    const { config, clock } = this.#environment;
    const takesPart =
      this.#isInitialMember && this.#loss === undefined && !this.#isDecided && clock.now() >= this.#quietUntilMs;
    return {
      name: config.name,
      instance: this.#instance,
      configuration: takesPart ? `${config.initialClusterToken} ${urlsMapText(config.initialCluster)}` : "",
      proposal: takesPart ? this.#reported : undefined,
    };
  }

  onRaftTraffic(peerUrls: readonly string[]): void {
    this.#finder.onDialed(peerUrls);
    this.#quietUntilMs = this.#environment.clock.now() + TRAFFIC_VETO_MS;
  }

  async run(): Promise<SearchResult> {
    const { config, clock } = this.#environment;
    this.#environment.activity?.begin("starting", "it has no data, and looks for its cluster");
    this.#environment.activity?.noteData("none");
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

  #join(endpoints: readonly string[], clusterId?: bigint): Promise<EnrollmentResult> {
    const { activity } = this.#environment;
    // With --join, there is no evidence that a cluster exists until it has responded, so do not show "joining" on the
    // status page (`GET /etcd-ts/activity`) yet.
    if (clusterId !== undefined && activity?.kind !== "joining")
      activity?.begin("joining", "it has no data, and asks for the member list");
    this.#retryMs = JOIN_RETRY_MS;
    return this.enrollment.advance(endpoints, clusterId);
  }

  async #survey(): Promise<EnrollmentResult | SearchResult> {
    const { config } = this.#environment;
    const proposal = this.#accepted;
    const planned = proposal && staticMembers(config.initialCluster, proposal.token);
    const plannedId = planned?.ok === true ? planned.clusterId : undefined;
    const found = await this.#finder.find(plannedId);
    if (found.kind === "wait") return found;
    if (found.kind === "none") return this.#bootstrap(found.peers);
    const { clusterId, members } = found.cluster;
    if (proposal !== undefined && clusterId === plannedId) return { kind: "start", proposal };
    const joined = await this.enrollment.completeQuorum({ clusterId, members });
    return joined ?? this.#join([...new Set(voterEndpoints(members, config.name))], clusterId);
  }

  async #bootstrap(peers: ReadonlyMap<string, PeerState>): Promise<EnrollmentResult | SearchResult> {
    this.#environment.activity?.begin("waiting", "it has no data, and has found no running cluster");
    if (!this.#isInitialMember) return { kind: "wait", reason: "no member of --initial-cluster runs a cluster" };
    if (this.#loss !== undefined) return { kind: "wait", reason: this.#loss };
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
        await requireSameSource(this.#environment, step.proposal.restorePoint);
        return this.#accept(step.proposal);
      default:
        return unreachable(step);
    }
  }

  async #newProposal(): Promise<BootstrapProposal> {
    const { config } = this.#environment;
    const restorePoint = await firstPoint(this.#environment);
    return { token: `${config.initialClusterToken}-${this.#instance}`, restorePoint };
  }

  async #accept(proposal: BootstrapProposal): Promise<EnrollmentResult> {
    await writeMarker(this.#environment, "bootstrap", { proposal, hasRun: false });
    this.#accepted = proposal;
    this.#reported = proposal;
    return { kind: "progress" };
  }
}
