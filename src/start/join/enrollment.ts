/** Adds a member without data to the member list of a running cluster. The pure `join-step.ts` chooses each step. */

import { unreachable } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { BootstrapError, StartRefusal } from "../../etcd/disk/bootstrap-error.ts";
import type { InitialCluster } from "../../etcd/member/bootstrap/bootstrap.ts";
import { emptyMemberProblem } from "../../etcd/member/config/member-place.ts";
import type { MaintenanceAction } from "../../etcd/member/metrics/maintenance-metrics.ts";
import { hasSameUrls, isStarted, type Member } from "../../etcd/state/membership/member.ts";
import { etcdctlWords } from "../../recovery/login/printed-commands.ts";
import { probeMembers } from "../repair/peer-search.ts";
import { findUrlOwner, type JoinEnvironment, mayReplace, otherPeerUrls } from "./join-environment.ts";
import { removalRefusal } from "./remaining-quorum.ts";
import { type Joiner, type JoinStep, joinStep } from "./rules/join-step.ts";
import { isAwaitedVoter } from "./rules/newcomer.ts";
import { recordRejoin } from "./set-aside.ts";

export type EnrollmentResult =
  | { readonly kind: "joined"; readonly cluster: InitialCluster }
  | { readonly kind: "progress" }
  | { readonly kind: "wait"; readonly reason: string };

const STEP_TEXTS: Partial<Record<JoinStep["kind"], string>> = {
  remove: "it has no data, and is removing its previous identity",
  add: "it is adding itself as a learner",
  adopt: "it was added, and is taking the leader's data",
};

export class Enrollment {
  /**
   * The automatic maintenance actions that this join has taken so far. They are added to the member's metrics once the
   * member has been created.
   */
  readonly actions: MaintenanceAction[] = [];
  readonly #environment: JoinEnvironment;
  readonly #instance: string;
  readonly #peerUrls: readonly string[];
  #hasRequestedAdd = false;
  #failures = 0;

  /** `instance` is the random ID that this process reports on its peer port while it has no data (`EmptyStatus`). */
  constructor(environment: JoinEnvironment, instance: string) {
    this.#environment = environment;
    this.#instance = instance;
    this.#peerUrls = urlTexts(environment.config.advertisePeerUrls);
  }

  /**
   * Performs one step of the join, switching to the next endpoint after a failure. `expectedId` is the cluster that the
   * endpoints must belong to; it is undefined if the operator has named the endpoints. Rejects with BootstrapError.
   */
  async advance(endpoints: readonly string[], expectedId: bigint | undefined): Promise<EnrollmentResult> {
    const endpoint = endpoints[this.#failures % endpoints.length];
    if (endpoint === undefined)
      return { kind: "wait", reason: "a cluster exists, but none of its voters serves clients" };
    try {
      return await this.#advanceThrough(endpoint, expectedId);
    } catch (error) {
      if (error instanceof BootstrapError) throw error;
      this.#failures++;
      return { kind: "wait", reason: `the cluster at ${endpoint} is unreachable or not ready: ${reasonOf(error)}` };
    }
  }

  async #advanceThrough(endpoint: string, expectedId: bigint | undefined): Promise<EnrollmentResult> {
    // Probe this member's own URLs before reading the member list. The probe shows that the member's previous identity
    // (its old ID) has stopped, so a later read proves a quorum without it. An earlier read could have been served by a
    // quorum that still included it.
    const joiner = await this.#joiner();
    const { clusterId, members } = await this.#environment.admin.list(endpoint);
    if (clusterId !== (expectedId ?? clusterId)) throw new Error(`it leads to another cluster, ${idHex(clusterId)}`);
    const step: JoinStep = joinStep(joiner, members);
    const { activity } = this.#environment;
    const doing = STEP_TEXTS[step.kind] ?? (activity?.kind === "joining" ? undefined : "it has found its cluster");
    if (doing !== undefined) activity?.begin("joining", doing);
    switch (step.kind) {
      case "refuse":
        throw this.#refusal(`cannot join: ${step.reason}`, endpoint, step.conflictId);
      case "wait":
        return { kind: "wait", reason: step.reason };
      case "adopt":
        await this.#requireCompatible(members);
        return this.#adopt({ clusterId, members, localId: step.id });
      case "remove": {
        await this.#requireCompatible(members);
        const reason = await removalRefusal(this.#environment, { clusterId, members }, step.id);
        if (reason !== undefined) return { kind: "wait", reason };
        await this.#remember({ clusterId, members }, step.id);
        await this.#removePredecessor(endpoint, step.id);
        return { kind: "progress" };
      }
      case "add":
        await this.#requireCompatible(members);
        this.#hasRequestedAdd = true;
        await this.#environment.admin.addLearner(endpoint, this.#peerUrls);
        return { kind: "progress" };
      default:
        return unreachable(step);
    }
  }

  /**
   * Joins by the member list of the peer ports, if this member was added as a voter and the others have no quorum
   * without it. They can then give no linearizable list. Resolves to undefined in any other case.
   */
  async completeQuorum({ clusterId, members }: Omit<InitialCluster, "localId">): Promise<EnrollmentResult | undefined> {
    const environment = this.#environment;
    const voters = members.filter(({ isLearner }) => !isLearner);
    const own = voters.find((member) => hasSameUrls({ peerUrls: this.#peerUrls }, member) && !isStarted(member));
    if (own === undefined) return undefined;
    const others = voters.filter((member) => member !== own);
    const states = [...(await probeMembers(environment, others)).values()];
    if (!isAwaitedVoter({ clusterId, memberId: own.id }, states)) return undefined;
    if (joinStep(await this.#joiner(), members).kind !== "adopt") return undefined;
    const isCompatible = await environment.peers.isCompatible(others).catch(() => false);
    return isCompatible ? this.#adopt({ clusterId, members, localId: own.id }) : undefined;
  }

  #adopt(cluster: InitialCluster): EnrollmentResult {
    this.actions.push("join");
    this.#environment.logger.info("joining the cluster", {
      reason: "the data directory is empty",
      "local-member-id": idHex(cluster.localId),
      "cluster-id": idHex(cluster.clusterId),
    });
    return { kind: "joined", cluster };
  }

  async #joiner(): Promise<Joiner> {
    const { config } = this.#environment;
    return {
      name: config.name,
      peerUrls: this.#peerUrls,
      mayReplace: mayReplace(config),
      learnersMax: config.maxLearners,
      hasRequestedAdd: this.#hasRequestedAdd,
      urlOwner: await findUrlOwner(this.#environment, this.#instance),
    };
  }

  /**
   * Rejects unless the peers run a compatible version. This also keeps a member that cannot reach its peers, as with a
   * wrong peer certificate, from changing the cluster.
   */
  async #requireCompatible(members: readonly Member[]): Promise<void> {
    const others = members.filter(({ peerURLs }) => !peerURLs.some((url) => this.#peerUrls.includes(url)));
    if (!(await this.#environment.peers.isCompatible(others)))
      throw new Error("no peer URL reports a compatible cluster version; check the releases and the peer TLS flags");
  }

  /** Without a conflicting member, the cause is that this member has run before. */
  #refusal(reason: string, endpoint: string, id: bigint | undefined): Error {
    const { config } = this.#environment;
    if (id === undefined) return new StartRefusal(reason, emptyMemberProblem(config, []).remedy);
    const etcdctl = etcdctlWords(config, { endpoint, needsLogin: config.joinUser !== "" });
    const command = shellCommand(changing`${etcdctl} member remove ${idHex(id)}`);
    return new BootstrapError(`${reason}, or, if that member is gone for good, run: ${command}`);
  }

  /**
   * Saves the cluster's ID and peer URLs before this member's previous identity (its old ID) is removed. Afterwards the
   * cluster neither lists nor dials this member, which might then fail to recognize the cluster.
   */
  async #remember({ clusterId, members }: Omit<InitialCluster, "localId">, formerId: bigint): Promise<void> {
    const environment = this.#environment;
    await recordRejoin(environment, { clusterId, peerUrls: otherPeerUrls(members, environment.config), formerId });
  }

  async #removePredecessor(endpoint: string, id: bigint): Promise<void> {
    await this.#environment.admin.remove(endpoint, id);
    this.actions.push("replace");
    this.#environment.logger.warn("removed this member's previous identity", {
      reason: "its data directory is empty, and the cluster has a quorum without it",
      "removed-member-id": idHex(id),
    });
  }
}
