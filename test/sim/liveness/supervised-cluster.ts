/**
 * A cluster whose members run the real start loop under a supervisor, which restarts any process that exits. It also
 * records what has really happened to each member, which the members themselves can only infer.
 */
import { damageOf } from "../../../src/base/errors/damage-error.ts";
import { sleep } from "../../../src/base/io/clock.ts";
import { BootstrapError } from "../../../src/etcd/disk/bootstrap-error.ts";
import { MemberRemovedError } from "../../../src/etcd/member/peer/peer-error.ts";
import { LostEntriesError } from "../../../src/etcd/raft/lost-entries-error.ts";
import { quorumOf } from "../../../src/etcd/state/membership/reconfig-check.ts";
import { RecordedRemovalError } from "../../../src/start/refusal.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { type ClusterOptions, isDiskError } from "../cluster.ts";
import type { SimulatedNode } from "../node.ts";
import { RepairCluster } from "../repair/repair-cluster.ts";

const RESTART_MS = 3000;
const POLL_MS = 50;

/** The state of one member's machine. */
export class Machine {
  /** A process has been started, and has not exited. */
  isStarted = false;
  /** An operator works on the member. */
  isBusy = false;
  /** The operator keeps the member stopped. */
  isHeld = false;
  /** The member is never started again. */
  isGone = false;
  hasServed = false;
  /** The member served in its last run, and that run ended with a graceful stop on a working disk. */
  hasStoppedCleanly = false;
  /**
   * What was done to the member's files since it last served. `moved`: they were copied whole, or nothing in their
   * identities is as before. `outdated`: an earlier copy was put back, so they may lack acknowledged writes.
   */
  files: "own" | "moved" | "outdated" = "own";
  hasCreationTimes = true;
  /** The file system gives its files other inode numbers after each power loss. */
  renumbers = false;
  mounts = 0;
  /** What the file system reported at the last start. */
  seen: { readonly numbering: number; readonly hasCreationTimes: boolean } | undefined = undefined;
  /** The member runs as etcd would, which tells its peers and its next run nothing. */
  isEtcd = false;
  /** The peers that have run, and could reach this machine, ever since the member stopped cleanly. */
  witnesses: Set<SimulatedNode> = new Set();
  /** The member has printed the command that vouches for it in its present run. */
  asksForVouching = false;
  /** The operator's steps, for the report of a failure. */
  readonly steps: string[] = [];
  lastExit: Error | undefined = undefined;

  get numbering(): number {
    return this.renumbers ? this.mounts : 0;
  }

  /** Records a start. Files keep their identity if their inode numbers or their creation times can be compared. */
  start(): void {
    const { seen, numbering, hasCreationTimes } = this;
    const isSame = seen === undefined || seen.numbering === numbering || (seen.hasCreationTimes && hasCreationTimes);
    if (!isSame && this.files === "own") this.files = "moved";
    this.seen = { numbering, hasCreationTimes };
    this.isStarted = true;
    this.hasStoppedCleanly = false;
    this.asksForVouching = false;
  }
}

export class SupervisedCluster extends RepairCluster {
  /** The voters after the last membership change that is complete. */
  voters: SimulatedNode[] = [...this.nodes];
  /** True while a membership change may be under way. */
  isChanging = false;
  readonly #machines = new Map<SimulatedNode, Machine>();

  constructor(options: ClusterOptions) {
    super(options);
    const add = this.log.add.bind(this.log);
    this.log.add = (line) => {
      const node = line.level === "info" ? undefined : this.nodes.find(({ name }) => name === line.node);
      if (node !== undefined && Object.values(line.fields).some(offersVouching))
        this.machine(node).asksForVouching = true;
      add(line);
    };
    this.revisions.mayRaise = (name) =>
      this.voters.every((node) => node.name === name && this.machine(node).files === "moved");
    this.world.setRepeating(POLL_MS, () => {
      for (const [node, { witnesses }] of this.#machines)
        for (const peer of witnesses) if (!this.#watches(peer, node)) witnesses.delete(peer);
    });
  }

  #watches(peer: SimulatedNode, node: SimulatedNode): boolean {
    const { network } = this;
    const isAwake = peer.alive && !peer.process.stopped && !this.machine(peer).isEtcd;
    const isReliable = network.weather.loss < 0.01 && !network.lossy.has(peer.name) && !network.lossy.has(node.name);
    // A peer that cannot be asked is no witness.
    if (this.joins.isHidden(peer)) return false;
    return isAwake && isReliable && node.hasPower && network.openSinceMs(peer.name, node.name) !== undefined;
  }

  machine(node: SimulatedNode): Machine {
    return this.#machines.getOrInsertComputed(node, () => new Machine());
  }

  /** The voters that can return, and whose files have all that they acknowledged. */
  get soundVoters(): SimulatedNode[] {
    return this.voters.filter((node) => !this.machine(node).isGone && this.machine(node).files !== "outdated");
  }

  /** Whether a majority with every acknowledged write remains if one more voter loses its data. */
  get canSpareVoter(): boolean {
    return !this.isChanging && this.soundVoters.length > quorumOf(this.voters.length);
  }

  serves(node: SimulatedNode): boolean {
    return node.alive && node.running!.member.isPublished;
  }

  note(node: string, message: string): void {
    this.log.add({ atMs: this.world.now(), node: "operator", level: "info", message, fields: { node } });
  }

  /** Resolves once the condition holds. For work that goes on beside the simulation's main line. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await sleep(this.world, POLL_MS);
  }

  /** Does nothing if the member runs, or must stay down. */
  override start(node: SimulatedNode): void {
    const machine = this.machine(node);
    if (machine.isStarted || machine.isHeld || machine.isGone) return;
    machine.start();
    this.mountDisk(node);
    super.start(node);
  }

  /** Makes the node's disk report file identities as its machine's file system does. */
  mountDisk(node: SimulatedNode): void {
    const machine = this.machine(node);
    node.disk.reportIdentity = (identity) => {
      const [inode, time] = identity.split("@");
      return `${machine.numbering}${inode}@${machine.hasCreationTimes ? time : 0}`;
    };
  }

  override crash(node: SimulatedNode, powerLoss: boolean): void {
    const machine = this.machine(node);
    if (!machine.isStarted) return;
    machine.isStarted = false;
    machine.witnesses.clear();
    if (powerLoss) machine.mounts++;
    super.crash(node, powerLoss);
    this.world.setTimer(RESTART_MS, () => this.start(node));
  }

  /** As SIGTERM: the member stops gracefully, and its process exits. */
  override async stop(node: SimulatedNode): Promise<void> {
    const { process } = node;
    let isClean = this.serves(node) && !this.isDiskBlamed(node);
    await node.stopInProcess().catch((error: unknown) => {
      this.findings.check(isDiskError(error), () => `${node.name} does not stop: ${String(error)}`);
      isClean = false;
    });
    if (!process.alive) return;
    this.crash(node, false);
    const machine = this.machine(node);
    machine.hasStoppedCleanly = isClean;
    if (isClean && !machine.isEtcd) machine.witnesses = new Set(this.nodes.filter((peer) => this.#watches(peer, node)));
  }

  protected override onStarted(node: SimulatedNode, running: RunningMember): void {
    const { member } = running;
    const { process } = node;
    // The only member applies the rest of its WAL and raises its revision when it starts on a copy (ADR 0061).
    if (this.revisions.mayRaise(node.name)) this.revisions.checkReplayed(node.name, node.lives, running);
    void member.ready.then(() => {
      const machine = this.machine(node);
      if (!process.alive || !member.isPublished) return;
      machine.hasServed = true;
      machine.files = "own";
    });
  }

  protected override onExit(node: SimulatedNode, reason: unknown): void {
    const { process } = node;
    const machine = this.machine(node);
    const isRemoval = reason instanceof MemberRemovedError || reason instanceof RecordedRemovalError;
    // A refusal is no fault by itself. It becomes one if it keeps a healed member down.
    const isRefusal = reason instanceof BootstrapError || reason instanceof LostEntriesError;
    const isExpected = isRemoval
      ? this.toBeRemoved.has(node)
      : isRefusal || isDiskError(reason) || damageOf(reason) !== undefined;
    this.findings.check(isExpected, () => `${node.name} exits: ${(reason as Error).stack}`);
    machine.lastExit = reason as Error;
    machine.isGone ||= isRemoval;
    this.note(node.name, `sees the exit: ${String(reason)}`);
    this.world.nextTurn(() => node.process === process && this.crash(node, false));
  }
}

function offersVouching(field: unknown): boolean {
  return typeof field === "string" && field.includes("etcdutl vouch ");
}
