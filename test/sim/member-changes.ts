/** Membership changes that a simulated operator makes during faults. */
import { createMember, type Member } from "../../src/etcd/state/membership/member.ts";
import { type HarmTools, ignore } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";

export class MemberChanges {
  readonly #tools: HarmTools;
  readonly #membersMin: number;
  /** Nodes that were never started, because their MemberAdd seemed to fail. It may still be in some member's log. */
  readonly #setAside: SimulatedNode[];
  #changes: number;
  #removing: boolean;
  /** Set after a disk was lost. No other disk may be lost until that member has been replaced. */
  #replacing: boolean;

  constructor(tools: HarmTools) {
    this.#tools = tools;
    this.#membersMin = tools.cluster.nodes.length;
    this.#setAside = [];
    this.#changes = 0;
    this.#removing = false;
    this.#replacing = false;
  }

  /** Adds a member, or removes one if there are more than the minimum. */
  change(): void {
    const { nodes } = this.#tools.cluster;
    // Allows two concurrent changes, so that Raft must reject the second.
    if (this.#changes >= 2) return;
    this.#changes++;
    if (this.#tools.random.chance(0.3)) this.#updateAll();
    const change = nodes.length > this.#membersMin ? this.#remove() : this.#add();
    change.catch(ignore).finally(() => {
      this.#changes--;
    });
  }

  /**
   * Loses a member's disk permanently. The member is removed, and re-added under its name as a new member with an empty
   * disk.
   */
  async replace(): Promise<void> {
    const { cluster, random, any, isActive } = this.#tools;
    const lost = cluster.nodes[random.integer(cluster.nodes.length)]!;
    const id = this.#memberOf(lost)?.id;
    // Only the leader knows the voters. A member that lags may still count one that was removed.
    const leader = cluster.leader?.running?.member;
    const voters = leader?.node.confChangeObstacle === undefined ? (leader?.state.cluster.votingMembers() ?? []) : [];
    // The others must have a quorum without the lost member. Until a new voter has published itself, a crash may make a
    // majority forget that it was added. A new member that has not caught up does not vote while another voter is down.
    const heard = new Set<bigint>();
    leader?.node.withProgress((progress) => void (progress.match > 0 && heard.add(progress.id)));
    const isBearable =
      voters.length >= 3 && voters.every((voter) => voter.clientURLs.length > 0 && heard.has(voter.id));
    if (this.#replacing || this.#removing || id === undefined || !isBearable) return;
    this.#replacing = true;
    cluster.crash(lost, true);
    cluster.forget(lost);
    // While no member is running, none can confirm the removal.
    while (isActive() && (cluster.alive.length === 0 || this.#memberOf(lost)?.id === id)) {
      any()?.running?.cluster.removeMember(id).catch(ignore);
      await new Promise<void>((resolve) => cluster.world.setTimer(1000, resolve));
    }
    if (!isActive()) return;
    await this.#add(lost.name).catch(ignore);
    this.#replacing = this.#memberOf(lost) === undefined;
  }

  /** Add a learner, start it, promote it once it has caught up. */
  async #add(name?: string): Promise<void> {
    const cluster = this.#tools.cluster;
    const running = this.#tools.any()?.running;
    if (running === undefined) return;
    const node = cluster.prepareJoin(name);
    const id = cluster.newMemberId(node);
    const isLearner = this.#tools.random.chance(0.8);
    try {
      await running.cluster.addMember(createMember({ id, peerURLs: node.peerUrls, isLearner }));
    } catch (error) {
      // It is unknown whether the member was added. If a started member is listed at its URL, that is the one to be
      // replaced: the member that reported it gone had not heard of it yet.
      const listed = this.#memberOf(node);
      if (listed?.clientURLs.length !== 0) cluster.forget(node);
      if (listed === undefined && node.lives === 0) this.#setAside.push(node);
      throw error;
    }
    if (node.lives === 0) cluster.start(node);
    if (isLearner && !(await this.#promote(id))) return;
    // The new member replaces another, which the next change removes.
    this.#tools.later(3000, () => this.change());
  }

  /** Resolves to false if fault injection stopped before the promotion. */
  async #promote(id: bigint): Promise<boolean> {
    const { cluster } = this.#tools;
    for (let attempt = 0; attempt < 40; attempt++) {
      await new Promise<void>((resolve) => cluster.world.setTimer(400, resolve));
      const through = this.#tools.any()?.running;
      if (!this.#tools.isActive() || through === undefined) continue;
      try {
        await Promise.race([
          through.cluster.promoteMember(id, undefined),
          new Promise<void>((_, reject) => cluster.world.setTimer(3000, () => reject(new Error("too long")))),
        ]);
        return true;
      } catch {
        // The learner is not in sync yet, or no member is available.
      }
    }
    return false;
  }

  /** Proposes an update of every member at once; Raft accepts only one change at a time. */
  #updateAll(): void {
    const service = this.#tools.any()?.running?.cluster;
    for (const { id, peerURLs } of service?.members() ?? []) service!.updateMember(id, peerURLs).catch(ignore);
  }

  /**
   * Starts the members that were added but never started, because the member that took the MemberAdd crashed before it
   * responded.
   */
  startAwaited(): void {
    const { cluster } = this.#tools;
    const isAwaited = (node: SimulatedNode): boolean =>
      node.lives === 0 && this.#memberOf(node)?.clientURLs.length === 0;
    for (const node of this.#setAside)
      if (isAwaited(node) && cluster.nodes.every(({ name }) => name !== node.name))
        cluster.nodes = [...cluster.nodes, node];
    for (const node of cluster.nodes) if (isAwaited(node)) cluster.start(node);
  }

  /** The node's entry in the member list of any running member. */
  #memberOf({ peerUrls }: SimulatedNode): Member | undefined {
    const urls = peerUrls.join();
    const known = this.#tools.cluster.alive.flatMap(({ running }) => running!.member.state.cluster.members());
    return known.find((member) => member.peerURLs.join() === urls);
  }

  async #remove(): Promise<void> {
    const cluster = this.#tools.cluster;
    const doomed = cluster.nodes[this.#tools.random.integer(cluster.nodes.length)]!;
    const through = this.#tools.any()?.running;
    if (through === undefined) return;
    const member = this.#memberOf(doomed);
    if (member === undefined) return;
    const { cluster: known } = through.member.state;
    const isBusy = this.#removing || this.#replacing;
    if (!member.isLearner && (isBusy || known.votingMembers().length <= this.#membersMin)) return;
    this.#removing = true;
    cluster.toBeRemoved.add(doomed);
    try {
      await through.cluster.removeMember(member.id);
    } finally {
      this.#removing = false;
    }
    cluster.world.setTimer(3000, () => {
      if (doomed.process.alive) cluster.crash(doomed, false);
      cluster.forget(doomed);
    });
  }
}
