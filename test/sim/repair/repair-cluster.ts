/**
 * A simulated cluster without an operator: its members start with --join or --initial-cluster-state=auto. Beyond
 * Raft's invariants it checks that there is one cluster, that no ID outlives its disk, that no member with data is
 * removed, that a majority of the voters has data, and that acknowledged writes stay.
 */

import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { MemberNetwork } from "../../../src/etcd/member/member-parts.ts";
import { MemberRemovedError } from "../../../src/etcd/member/peer/peer-error.ts";
import { quorumOf } from "../../../src/etcd/state/membership/reconfig-check.ts";
import type { JoinEnvironment } from "../../../src/start/join/join-environment.ts";
import { RecordedRemovalError } from "../../../src/start/refusal.ts";
import type { RepairEnvironment } from "../../../src/start/repair/repair-environment.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { type ClusterOptions, CONFIG, SimulatedCluster } from "../cluster.ts";
import type { SimulatedDisk } from "../disk.ts";
import { memberNetwork } from "../member-network.ts";
import { SimulatedNode } from "../node.ts";
import { requestPut } from "../serving-cluster.ts";
import { Violation } from "../violation.ts";
import { JoinNetwork } from "./join-network.ts";

export type EnvironmentChange = (
  environment: JoinEnvironment,
  node: SimulatedNode,
  cluster: RepairCluster,
) => Partial<JoinEnvironment>;

export class RepairCluster extends SimulatedCluster {
  readonly joins: JoinNetwork = new JoinNetwork(this);
  /** Flags for the next start of a node. */
  readonly flags: Map<SimulatedNode, Partial<MemberConfig>> = new Map();
  readonly acknowledged: string[] = [];
  /** Nodes that were removed, and have exited. */
  readonly stayingOut: Set<SimulatedNode> = new Set();
  change: EnvironmentChange | undefined = undefined;
  /** The member that each disk holds. */
  readonly #ids = new Map<SimulatedNode, bigint>();
  readonly #wipedIds = new Set<bigint>();
  /**
   * IDs that may be removed although a disk holds them, because the disk was unmounted or an operator requested the
   * removal.
   */
  readonly #releasedIds = new Set<bigint>();
  readonly #watched = new Set<SimulatedNode>();
  #clusterId: bigint | undefined = undefined;
  #writes = 0;

  constructor(options: ClusterOptions) {
    const config = { heartbeatIntervalMs: 200, corruptCheckTimeMs: 0, compactHashCheckTimeMs: 20_000 };
    super({ ...options, config: { ...config, autoBootstrap: true, autoMaintenance: true, ...options.config } });
  }

  override start(node: SimulatedNode): void {
    const network = this.networkOf(node);
    const environment = (given: RepairEnvironment): RepairEnvironment => {
      const usual: RepairEnvironment = {
        ...given,
        admin: this.joins.admin(node),
        peers: this.joins.peers(node),
        hashKv: (...args) => network.requests.hashKv(...args),
        withPeerDatabase: async (source, owner, use) => use(await this.joins.database(node, source, owner)),
      };
      return { ...usual, ...this.change?.(usual, node, this) };
    };
    if (!this.#watched.has(node)) {
      const { onStart } = node;
      this.#watched.add(node);
      node.onStart = (running) => {
        onStart?.(running);
        this.onStarted(node, running);
      };
    }
    this.stayingOut.delete(node);
    node.onEnd = (reason) => this.onExit(node, reason);
    const ports = { environment, isDialed: async () => this.isDialed(node) };
    node
      .start({ network, config: this.flags.get(node) ?? {}, ports })
      .catch((error: unknown) => this.onExit(node, error));
  }

  protected isDialed(node: SimulatedNode): boolean {
    return this.joins.dialers(node).length > 0;
  }

  protected networkOf(node: SimulatedNode): MemberNetwork {
    return memberNetwork(this.network, node);
  }

  protected onExit(node: SimulatedNode, reason: unknown): void {
    if (reason instanceof MemberRemovedError || reason instanceof RecordedRemovalError) this.stayingOut.add(node);
    else this.findings.report(`${node.name} has ended or does not start: ${(reason as Error).stack}`);
  }

  protected onStarted(node: SimulatedNode, { member }: RunningMember): void {
    const { findings } = this;
    this.#clusterId ??= member.clusterId;
    findings.check(member.clusterId === this.#clusterId, () => `${node.name} is in a second cluster`);
    findings.check(!this.#wipedIds.has(member.memberId), () => `${node.name} reuses the ID of a wiped member`);
    this.#ids.set(node, member.memberId);
    member.onApplied.add(() => {
      for (const [{ name }, id] of this.#ids)
        findings.check(
          this.#releasedIds.has(id) || !member.state.cluster.isRemoved(id),
          () => `${name} was removed, though it has its data`,
        );
      if (!member.isLeader || member.appliedIndex < this.raft.committedIndex) return;
      const { voters } = member.confState;
      const withData = [...this.#ids.values()].filter((id) => voters.includes(id));
      findings.check(withData.length >= quorumOf(voters.length), () => "the quorum is lost: too few voters have data");
    });
  }

  /** The node starts again with an empty disk. */
  wipe(node: SimulatedNode): void {
    this.#wipedIds.add(this.#ids.get(node) ?? 0n);
    this.#ids.delete(node);
    node.wipe();
    this.start(node);
  }

  /** The node starts again on `volume`, or without one on an empty directory. Returns the volume that it had. */
  mount(node: SimulatedNode, volume?: SimulatedDisk): SimulatedDisk {
    this.#releasedIds.add(this.#ids.get(node) ?? 0n);
    this.#ids.delete(node);
    const before = node.swapDisk(volume);
    this.start(node);
    return before;
  }

  /** As `etcdctl member remove`. */
  async remove(node: SimulatedNode): Promise<void> {
    const id = this.#ids.get(node)!;
    this.#releasedIds.add(id);
    await this.run(6000);
    const { cluster } = this.alive.find((other) => other !== node)!.running!;
    await this.await(cluster.removeMember(id), 10_000, "a removal");
  }

  /** Starts an unrelated one-member cluster at the address of `host`. */
  async startStranger(host: string, { name, token }: { name: string; token: string }): Promise<SimulatedNode> {
    const config = {
      ...CONFIG,
      name,
      initialClusterToken: token,
      initialCluster: new Map([[name, [`http://${host}:2380`]]]),
    };
    const node = new SimulatedNode({
      name: host,
      world: this.world,
      log: this.log,
      random: this.random.fork(),
      config,
    });
    this.network.add(node);
    const { member } = await this.await(node.start({ network: memberNetwork(this.network, node) }), 10_000, "a start");
    member.onApplied.add(() =>
      this.findings.check(member.state.cluster.members().length <= 1, () => "a member was added to a foreign cluster"),
    );
    await this.require("the stranger serves", () => member.isPublished);
    return node;
  }

  /** Every node runs, and knows exactly these nodes as the voters. */
  get isWhole(): boolean {
    const ids = this.nodes
      .map(({ running }) => running?.member.memberId ?? 0n)
      .sort((a, b) => Number(a - b))
      .join();
    return this.nodes.every(
      ({ alive, running }) =>
        alive &&
        running!.member.isPublished &&
        [...running!.member.confState.voters].sort((a, b) => Number(a - b)).join() === ids,
    );
  }

  async require(what: string, condition: () => boolean, withinMs = 180_000): Promise<void> {
    if (!(await this.runUntil(condition, withinMs))) throw new Violation(`not within ${withinMs} ms: ${what}`);
  }

  /** Writes a new key through any member, without waiting. */
  write(): void {
    const serving = this.alive.filter(({ running }) => running!.member.isPublished);
    if (serving.length === 0) return;
    const key = `key${this.#writes++}`;
    requestPut(serving[this.random.integer(serving.length)]!, key).then(
      () => this.acknowledged.push(key),
      () => undefined,
    );
  }

  async requireWritable(withinMs = 30_000): Promise<void> {
    const before = this.acknowledged.length;
    const writer = this.world.setRepeating(500, () => this.write());
    await this.require("a quorum takes a write", () => this.acknowledged.length > before, withinMs);
    writer.cancel();
  }

  async requireRepaired(): Promise<void> {
    await this.require("all members vote", () => this.isWhole);
    await this.requireWritable();
    const keys = [...this.acknowledged];
    const hasAll = ({ running }: SimulatedNode): boolean =>
      keys.every((key) => running!.member.state.store.index.get(key) !== undefined);
    await this.require("every member has every acknowledged write", () => this.nodes.every(hasAll), 30_000);
  }

  /** Crashes and partitions under a writer. Many crashes strike at a disk operation soon after a start. */
  async harm(durationMs: number): Promise<void> {
    const { random, network, world } = this;
    const writer = world.setRepeating(400, () => this.write());
    const any = (): SimulatedNode => this.nodes[random.integer(this.nodes.length)]!;
    for (const endMs = world.now() + durationMs; world.now() < endMs;) {
      const node = this.nodes.find(({ running }) => running === undefined && random.chance(0.5)) ?? any();
      network.weather.loss = random.chance(0.2) ? 0.05 : 0;
      const fault = random.integer(4);
      if (fault === 0) network.isolate(node);
      else if (fault === 1) network.block(node.name, any().name);
      else await this.crashSoon(node);
      await this.run(random.integer(3000));
      if (fault > 1) this.start(node);
      network.rejoin(node);
      network.healAll();
      await this.run(random.chance(0.5) ? 0 : random.integer(14_000));
    }
    network.weather.loss = 0;
    writer.cancel();
  }

  async crashSoon(node: SimulatedNode): Promise<void> {
    const operation = node.disk.operations + this.random.integer(120);
    const endMs = this.world.now() + 3000;
    await this.world.runWhile(() => node.disk.operations < operation && this.world.now() < endMs);
    this.crash(node, this.random.chance(0.5));
  }
}
