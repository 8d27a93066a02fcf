/**
 * The requests of `etcdctl member shrink`. Each is sent to the member that it concerns, and rejects with an EtcdError
 * on failure.
 */
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { EtcdClient } from "../../../../client/etcd-client.ts";
import { createMember, type Member } from "../../../../etcd/state/membership/member.ts";
import type { SurveyedMember } from "../../../../etcd/state/membership/shrink-step.ts";
import type { FlagClientOptions } from "../../connection/flag-client.ts";
import { clock } from "../../connection/session.ts";

export class MemberClients {
  /** The time at which the last MemberRemove request finished, successfully or not. */
  lastRemovalMs: number | undefined;
  removals = 0;
  readonly #options: FlagClientOptions;
  readonly #clients = new Map<string, EtcdClient>();
  #listEndpoints: readonly string[];

  constructor(options: FlagClientOptions) {
    this.#options = options;
    this.#listEndpoints = options.endpoints;
  }

  /**
   * Returns the linearizable member list. All endpoints are queried at once and the first success wins, so that a
   * learner or a partitioned member cannot make the call fail.
   */
  async list(): Promise<Member[]> {
    const lists = this.#listEndpoints.map((endpoint) => this.#client([endpoint]).cluster.members());
    const members = await Promise.any(lists).catch(({ errors }: AggregateError) => Promise.reject(errors[0] as Error));
    return members.map(createMember);
  }

  survey(members: readonly Member[]): Promise<SurveyedMember[]> {
    return Promise.all(members.map(async (member) => ({ ...member, ...(await this.#healthOf(member)) })));
  }

  async moveLeader({ from, to }: Record<"from" | "to", Member>): Promise<void> {
    await this.#client(from.clientURLs).maintenance.moveLeader(to.id);
  }

  async remove({ member, through }: Record<"member" | "through", Member>): Promise<void> {
    // From here on, also list members through `through`, which stays in the cluster: --endpoints may name only members
    // that are being removed.
    this.#listEndpoints = [...new Set([...through.clientURLs, ...this.#listEndpoints])];
    try {
      await this.#client(through.clientURLs).cluster.remove(member.id);
      this.removals++;
    } finally {
      this.lastRemovalMs = clock.now();
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
  }

  async #healthOf({ id, isLearner, clientURLs }: Member): Promise<Pick<SurveyedMember, "problem" | "isLeader">> {
    if (isLearner || clientURLs.length === 0) return { problem: "it does not serve clients yet", isLeader: false };
    try {
      const client = this.#client(clientURLs);
      // A member serves this linearizable call only after it has applied all earlier commits, so success shows that it
      // is caught up.
      await client.cluster.list({ linearizable: true });
      const { header, leader, errors } = await client.maintenance.status();
      if (header?.memberId !== id) return { problem: "its client URL leads to another member", isLeader: false };
      return { problem: errors[0], isLeader: leader === id };
    } catch (error) {
      return { problem: reasonOf(error), isLeader: false };
    }
  }

  #client(endpoints: readonly string[]): EtcdClient {
    const client = this.#clients.get(endpoints.join()) ?? new EtcdClient({ ...this.#options, endpoints });
    this.#clients.set(endpoints.join(), client);
    return client;
  }
}
