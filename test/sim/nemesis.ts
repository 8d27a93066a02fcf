/**
 * The fault injector: from time to time it applies one of its configured faults to a simulated cluster.
 * {@link Nemesis.calm} undoes all faults, so that the final checks can run, and {@link Nemesis.heal} those of some
 * members.
 */
import { damageMetaPage } from "./bit-rot.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { DiskHarm } from "./disk-harm.ts";
import { drawFault, FAULTS, type Fault, type MemberFault } from "./faults.ts";
import { type HarmTools, ignore } from "./harm-tools.ts";
import { LongCalls } from "./long-calls.ts";
import { MemberChanges } from "./member-changes.ts";
import { NetworkHarm } from "./network-harm.ts";
import type { SimulatedNode } from "./node.ts";
import { OperatorHarm } from "./operator-harm.ts";
import { ProcessHarm } from "./process-harm.ts";
import { SeededRandom } from "./random.ts";
import { cutLink, losePackets, slowDisk, starve } from "./sick-harm.ts";

/** The faults that may hit a member in the middle of a long write, besides a leader change. */
const IN_WRITE: readonly MemberFault[] = ["crash", "crash", "crash", "restart", "lag", "maintain", "diskError"];

export class Nemesis {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  readonly #faults: readonly Fault[];
  readonly #meanMs: number;
  readonly #links: NetworkHarm;
  readonly #disks: DiskHarm;
  readonly #members: MemberChanges;
  readonly #processes: ProcessHarm;
  readonly #operator: OperatorHarm;
  readonly calls: LongCalls;
  /** The functions that end the faults of sick members, with that member. A cut link has none. */
  readonly #cures: Map<() => void, SimulatedNode | undefined> = new Map();
  #active: boolean;
  /** How often each fault was injected. */
  readonly counts: Map<Fault, number>;

  constructor(
    cluster: SimulatedCluster,
    options: { readonly random: SeededRandom; readonly faults: readonly Fault[]; readonly meanMs: number },
  ) {
    this.#cluster = cluster;
    this.#random = options.random;
    this.#faults = options.faults;
    this.#meanMs = options.meanMs;
    this.#active = false;
    const tools: HarmTools = {
      cluster,
      random: options.random,
      isActive: () => this.#active,
      any: () => this.#any(),
      later: (maxMs, action) => this.#later(maxMs, action),
      crash: (node) => this.#crash(node),
    };
    this.#links = new NetworkHarm(tools);
    this.#disks = new DiskHarm(tools);
    this.#members = new MemberChanges(tools);
    this.#processes = new ProcessHarm(tools);
    this.#operator = new OperatorHarm(tools);
    this.calls = new LongCalls(cluster, new SeededRandom(cluster.seed));
    this.counts = new Map();
  }

  start(): void {
    this.#active = true;
    if (this.#faults.includes("maintain") || this.#faults.includes("lag")) this.#later(4000, () => this.calls.fill());
    this.#next();
  }

  #next(): void {
    if (!this.#active || this.#faults.length === 0) return;
    this.#cluster.world.setTimer(this.#random.integer(2 * this.#meanMs), () => {
      if (!this.#active) return;
      this.#strike(drawFault(this.#faults, this.#random));
      this.#next();
    });
  }

  #later(maxMs: number, action: () => void): void {
    this.#cluster.world.setTimer(this.#random.integer(maxMs), () => {
      if (this.#active) action();
    });
  }

  #any(): SimulatedNode | undefined {
    const nodes = this.#cluster.alive;
    return nodes.length === 0 ? undefined : nodes[this.#random.integer(nodes.length)]!;
  }

  /** Picks a member to harm, often the leader. */
  #victim(): SimulatedNode | undefined {
    return this.#random.chance(0.5) ? (this.#cluster.leader ?? this.#any()) : this.#any();
  }

  #strike(fault: Fault): void {
    this.counts.set(fault, (this.counts.get(fault) ?? 0) + 1);
    this.#cluster.log.add({
      atMs: this.#cluster.world.now(),
      node: "nemesis",
      level: "info",
      message: FAULTS[fault],
      fields: {},
    });
    switch (fault) {
      case "crashVoter":
        this.#crashVoter();
        return;
      case "crashAll":
        for (const node of this.#cluster.alive) this.#crash(node, true);
        return;
      case "longWrite":
        this.#strikeInWrite();
        return;
      case "partition":
        this.#links.partition(() => this.#victim());
        return;
      case "weather":
        this.#links.worsen();
        return;
      case "clock":
        this.#any()?.process.jumpWall(this.#random.integer(20_000) - 10_000);
        return;
      case "transfer":
        if (this.#random.chance(0.5)) this.#operator.transfer();
        else this.#operator.insist(1 + this.#random.integer(12));
        return;
      case "compact":
        this.#operator.compact();
        return;
      case "downgrade":
        this.#operator.downgrade();
        return;
      case "members":
        this.#members.change();
        return;
      case "replace":
        void this.#members.replace();
        return;
      default: {
        const victim = this.#victim();
        // Sometimes the fault hits all members, as when they share a volume or a script runs on each.
        if (this.#random.chance(0.1)) for (const node of this.#cluster.alive) this.#strikeMember(fault, node);
        else if (victim !== undefined) this.#strikeMember(fault, victim);
      }
    }
  }

  #strikeMember(fault: MemberFault, node: SimulatedNode): void {
    switch (fault) {
      case "crash":
        this.#crash(node);
        return;
      case "crashAtDisk":
        this.#crashAtDisk(node);
        return;
      case "firewall":
        this.#links.reject(node);
        return;
      case "diskError":
        this.#disks.fail(node);
        return;
      case "diskFull":
        this.#disks.fill(node);
        this.#askLater(node);
        return;
      case "diskFullFor":
        this.#disks.fillFor(node);
        this.#askLater(node);
        return;
      case "diskStall":
        this.#disks.stall(node);
        return;
      case "moveAway":
        this.#disks.moveAway(node);
        this.#askLater(node);
        return;
      case "stop":
        this.#processes.stop(node);
        return;
      case "throttle":
        this.#processes.throttle(node, {
          pauseMs: 20 + this.#random.integer(300),
          times: 5 + this.#random.integer(40),
        });
        return;
      case "sick":
        this.#sicken(node);
        return;
      case "restart":
        this.#stopGracefully(node);
        return;
      case "lag":
        this.#lag(node);
        return;
      case "maintain":
        this.calls.begin(node, 3);
        return;
      case "metaPage":
        this.#crash(node);
        damageMetaPage(node.disk, this.#random);
    }
  }

  #sicken(node: SimulatedNode): void {
    const cluster = this.#cluster;
    const random = this.#random;
    const other = this.#any() ?? node;
    const faults = [
      () => slowDisk(cluster, node, [50, 1000, 5000][random.integer(3)]!),
      () => starve(cluster, node),
      () => losePackets(cluster, node),
      () => (other === node ? ignore : cutLink(cluster, node, other)),
    ];
    const dice = random.integer(faults.length);
    const cure = faults[dice]!();
    this.#cures.set(cure, dice === faults.length - 1 ? undefined : node);
    this.#later(10_000, () => this.#cures.delete(cure) && cure());
  }

  /** Starts some long calls on the node later, such as backups, while its disk may still be full. */
  #askLater(node: SimulatedNode): void {
    this.#later(4000, () => this.calls.begin(node, 3));
  }

  #crash(node: SimulatedNode, powerLoss = this.#random.chance(0.6)): void {
    this.#cluster.crash(node, powerLoss);
    this.#restart(node);
  }

  #restart(node: SimulatedNode, withinMs = this.#random.chance(0.3) ? 50 : 3000): void {
    this.#later(withinMs, () => {
      if (!node.process.alive && this.#cluster.nodes.includes(node)) this.#cluster.start(node);
    });
  }

  #crashVoter(): void {
    const { network, world } = this.#cluster;
    network.onVote = (voter, candidate) => {
      network.onVote = undefined;
      // No member hears that the candidate was elected, so others may campaign in the same term.
      if (this.#random.chance(0.7)) this.#links.silence(candidate, 3000);
      const { process } = voter;
      world.setTimer(this.#random.integer(5), () => {
        if (!this.#active || voter.process !== process || !process.alive) return;
        this.#cluster.crash(voter, this.#random.chance(0.6));
        this.#restart(voter, 10);
      });
    };
  }

  #strikeInWrite(): void {
    const cluster = this.#cluster;
    let turns = this.#random.integer(20);
    cluster.onLongWrite = (node) => {
      if (turns-- > 0) return;
      cluster.onLongWrite = undefined;
      cluster.world.nextTurn(() => {
        if (!this.#active || !node.alive) return;
        const dice = this.#random.integer(IN_WRITE.length + 1);
        if (dice < IN_WRITE.length) this.#strikeMember(IN_WRITE[dice]!, node);
        else this.#operator.transfer();
      });
    };
  }

  #crashAtDisk(node: SimulatedNode): void {
    const { process, disk } = node;
    disk.dieAt(disk.operations + 1 + this.#random.integer(40), () => {
      process.kill();
      // The current event-loop iteration finishes with a dead disk, and then the machine crashes.
      this.#cluster.world.nextTurn(() => {
        if (node.process === process) this.#crash(node);
      });
    });
  }

  /**
   * Stops and restarts a member. The restart happens even after fault injection has stopped, since nothing else would
   * do it.
   */
  #stopGracefully(node: SimulatedNode): void {
    const { process } = node;
    const pauseMs = this.#random.integer(1000);
    void this.#cluster.stop(node).then(() => {
      process.setTimer(pauseMs, () => this.#cluster.start(node));
    });
  }

  #lag(node: SimulatedNode): void {
    this.#disks.openSlowly(node);
    this.#fallBehind(node, () => {
      const dice = this.#random.integer(4);
      this.#later(1000, () => {
        if (dice === 0 && node.alive) this.#stopGracefully(node);
        if (dice !== 1) return;
        // Transfers leadership to the node, so that the next leader has compacted its log too.
        this.#operator.transfer(node);
        this.#fallBehind(node, () => undefined);
      });
    });
  }

  /** Cuts the node off while the others write so much that it needs a snapshot. */
  #fallBehind(node: SimulatedNode, rejoined: () => void): void {
    const { network, world } = this.#cluster;
    network.isolate(node);
    // The others may have to elect a leader first.
    world.setTimer(node.alive && node.running!.member.isLeader ? 2500 : 500, () => {
      if (this.#active) this.calls.writeMany();
      this.#later(500, () => {
        // These calls are in progress when the snapshot arrives.
        this.calls.begin(node, 3);
        network.rejoin(node);
        rejoined();
      });
    });
  }

  /** Stops injecting faults, but leaves the current ones in place. */
  leave(): void {
    this.#active = false;
  }

  /** Ends the faults of these members and of the links among them. All other faults stay for good. */
  heal(nodes: readonly SimulatedNode[]): void {
    this.leave();
    const { network } = this.#cluster;
    for (const [cure, node] of this.#cures) if (node !== undefined && nodes.includes(node)) cure();
    network.healAmong(nodes);
    network.onVote = undefined;
    this.#links.clear();
    network.weather.loss = 0;
    for (const node of nodes) {
      network.rejoin(node);
      this.#disks.freeDiskSpace(node);
      if (node.process.stopped) node.process.continue();
    }
  }

  /** Ends all faults: heals the network, and resumes or restarts processes. Nodes that no member knows are dropped. */
  calm(): void {
    this.#active = false;
    const { network, nodes } = this.#cluster;
    for (const cure of this.#cures.keys()) cure();
    this.#cures.clear();
    network.healAll();
    for (const node of nodes) network.rejoin(node);
    network.onVote = undefined;
    this.#cluster.onLongWrite = undefined;
    this.#links.clear();
    network.weather.loss = 0;
    for (const node of nodes) {
      this.#disks.freeDiskSpace(node);
      if (node.process.stopped) node.process.continue();
      if (node.process.alive && node.end !== undefined) this.#cluster.crash(node, this.#random.chance(0.5));
      if (!node.process.alive) this.#cluster.start(node);
    }
    this.startAwaited();
  }

  /** See {@link MemberChanges.startAwaited}. */
  startAwaited(): void {
    this.#members.startAwaited();
  }
}
