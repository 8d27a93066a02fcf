/** Gets a member without data into the member list of a running cluster. `core/membership/join-step.ts` decides. */
import { unreachable } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import { type Joiner, type JoinStep, joinStep } from "../../core/membership/join-step.ts";
import type { Member } from "../../core/membership/member.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { InitialCluster } from "../bootstrap/bootstrap.ts";
import type { MaintenanceAction } from "../monitoring/maintenance-metrics.ts";
import type { JoinEnvironment } from "./join-environment.ts";

export type EnrollmentResult =
  | { readonly kind: "joined"; readonly cluster: InitialCluster }
  | { readonly kind: "progress" }
  | { readonly kind: "wait"; readonly reason: string };

export class Enrollment {
  /** For the counters of the member, which does not exist yet. */
  readonly actions: MaintenanceAction[];
  readonly #environment: JoinEnvironment;
  readonly #instance: string;
  readonly #peerUrls: readonly string[];
  #hasRequestedAdd: boolean;
  #failures: number;

  /** `instance`: as in this process's EmptyStatus. */
  constructor(environment: JoinEnvironment, instance: string) {
    this.actions = [];
    this.#environment = environment;
    this.#instance = instance;
    this.#peerUrls = urlTexts(environment.config.advertisePeerUrls);
    this.#hasRequestedAdd = false;
    this.#failures = 0;
  }

  /** Takes one step, through another endpoint after each failure. Rejects with BootstrapError. */
  async advance(endpoints: readonly string[]): Promise<EnrollmentResult> {
    const endpoint = endpoints[this.#failures % endpoints.length];
    if (endpoint === undefined)
      return { kind: "wait", reason: "a cluster exists, but none of its voters serves clients" };
    try {
      return await this.#advanceThrough(endpoint);
    } catch (error) {
      if (error instanceof BootstrapError) throw error;
      this.#failures++;
      return { kind: "wait", reason: `the cluster at ${endpoint} is unreachable or not ready: ${reasonOf(error)}` };
    }
  }

  async #advanceThrough(endpoint: string): Promise<EnrollmentResult> {
    // In this order: the quorum that serves the list must not include a predecessor that has stopped since.
    const joiner = await this.#joiner();
    const { clusterId, members } = await this.#environment.admin.list(endpoint);
    const step: JoinStep = joinStep(joiner, members);
    switch (step.kind) {
      case "refuse":
        throw new BootstrapError(`cannot join: ${step.reason}`);
      case "wait":
        return { kind: "wait", reason: step.reason };
      case "adopt":
        await this.#requireCompatible(members);
        this.actions.push("join");
        this.#environment.logger.info("joining the cluster", {
          reason: "the data directory is empty",
          "local-member-id": idHex(step.id),
          "cluster-id": idHex(clusterId),
        });
        return { kind: "joined", cluster: { clusterId, members, localId: step.id } };
      case "remove":
        await this.#requireCompatible(members);
        await this.#removePredecessor(endpoint, step.id);
        return { kind: "progress" };
      case "add":
        await this.#requireCompatible(members);
        this.#hasRequestedAdd = true;
        await this.#environment.admin.addLearner(endpoint, this.#peerUrls);
        return { kind: "progress" };
      default:
        return unreachable(step);
    }
  }

  async #joiner(): Promise<Joiner> {
    const { config, peers } = this.#environment;
    const states = await Promise.all(this.#peerUrls.map((url) => peers.probe(url)));
    const responses = states.filter((state) => state.kind !== "silent");
    const isSelf = responses.every((state) => state.kind === "empty" && state.status.instance === this.#instance);
    return {
      name: config.name,
      peerUrls: this.#peerUrls,
      mayReplace: config.joinReplace || config.autoBootstrap === true,
      learnersMax: config.maxLearners,
      hasRequestedAdd: this.#hasRequestedAdd,
      urlOwner: responses.length === 0 ? "unknown" : isSelf ? "self" : "other",
    };
  }

  /** Also keeps a member that cannot reach its peers, as with a wrong peer certificate, from changing the cluster. */
  async #requireCompatible(members: readonly Member[]): Promise<void> {
    const others = members.filter(({ peerURLs }) => !peerURLs.some((url) => this.#peerUrls.includes(url)));
    if (!(await this.#environment.peers.isCompatible(others)))
      throw new Error("no peer URL reports a compatible cluster version; check the releases and the peer TLS flags");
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
