/**
 * Membership changes as a careful operator makes them: one at a time, and each repeated until it has taken effect. So
 * the simulation always knows which members form a majority.
 */

import { sleep } from "../../../src/base/io/clock.ts";
import { createMember, type Member } from "../../../src/etcd/state/membership/member.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { ignore } from "../harm-tools.ts";
import type { SimulatedNode } from "../node.ts";
import type { SeededRandom } from "../random.ts";
import { requestPut } from "../serving-cluster.ts";
import type { SupervisedCluster } from "./supervised-cluster.ts";

const RETRY_MS = 500;
/** If one of two voters is removed and the other misses the commit, etcd's Raft elects no leader again. */
const REMOVAL_VOTERS_MIN = 3;

export class Reconfiguration {
  readonly #cluster: SupervisedCluster;
  readonly #random: SeededRandom;
  readonly #size: number;

  constructor(cluster: SupervisedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#size = cluster.nodes.length;
  }

  /** Removes a member that is gone, or one too many. Otherwise adds one. */
  async change(): Promise<void> {
    const cluster = this.#cluster;
    const { voters, soundVoters } = cluster;
    const unsound = voters.filter((node) => !soundVoters.includes(node));
    const isUnsettled = voters.some((node) => !cluster.machine(node).hasServed);
    if (cluster.isChanging || isUnsettled || unsound.some((node) => !cluster.machine(node).isGone)) return;
    const isTooLarge = voters.length > this.#size && voters.length >= REMOVAL_VOTERS_MIN;
    const doomed = unsound[0] ?? (isTooLarge ? voters[this.#random.integer(voters.length)] : undefined);
    cluster.isChanging = true;
    const next = doomed === undefined ? [...voters, await this.#add()] : await this.#remove(doomed);
    // A member may forget a commit. A majority has stored this one once it has acknowledged a later entry.
    let isStored = false;
    await this.#repeat(
      () => isStored,
      (_, node) => requestPut(node, "membership").then(() => (isStored = true)),
    );
    cluster.voters = next;
    cluster.isChanging = false;
  }

  async #add(): Promise<SimulatedNode> {
    const cluster = this.#cluster;
    const node = cluster.prepareJoin();
    const [id, isLearner] = [cluster.newMemberId(node), this.#random.chance(0.6)];
    cluster.note(node.name, isLearner ? "adds a learner" : "adds a voter");
    cluster.machine(node).isHeld = true;
    const member = createMember({ id, peerURLs: node.peerUrls, isLearner });
    // The new voter may be needed to elect the next leader, so it is started as soon as any member lists it.
    const isListed = (members: readonly Member[]): boolean => members.some((each) => each.id === id);
    void cluster
      .until(() => cluster.alive.some(({ running }) => isListed(running!.cluster.members())))
      .then(() => {
        cluster.machine(node).isHeld = false;
        cluster.start(node);
      });
    await this.#repeat(isListed, (running) => running.cluster.addMember(member));
    await this.#repeat(
      (members) => members.some((each) => each.id === id && !each.isLearner),
      (running) => running.cluster.promoteMember(id, undefined),
    );
    return node;
  }

  async #remove(doomed: SimulatedNode): Promise<SimulatedNode[]> {
    const cluster = this.#cluster;
    const find = (members: readonly Member[]): Member | undefined =>
      members.find(({ peerURLs }) => peerURLs[0] === doomed.peerUrls[0]);
    cluster.note(doomed.name, "removes a member");
    cluster.toBeRemoved.add(doomed);
    await this.#repeat(
      (members) => find(members) === undefined,
      (running) => running.cluster.removeMember(find(running.cluster.members())!.id),
    );
    return cluster.voters.filter((node) => node !== doomed);
  }

  /** Sends the request to each leader until one's member list shows its effect. */
  async #repeat(
    isDone: (members: readonly Member[]) => boolean,
    request: (running: RunningMember, node: SimulatedNode) => Promise<unknown>,
  ): Promise<void> {
    const cluster = this.#cluster;
    for (; ; await sleep(cluster.world, RETRY_MS)) {
      const { leader } = cluster;
      if (leader === undefined || !cluster.serves(leader) || leader.process.stopped) continue;
      const running = leader.running!;
      if (running.member.appliedIndex < cluster.raft.committedIndex) continue;
      if (isDone(running.cluster.members())) return;
      request(running, leader).catch(ignore);
    }
  }
}
