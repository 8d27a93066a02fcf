/** A simulated operator, who maintains members between and during the faults. No step loses an acknowledged write. */
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { FileError } from "../../../src/base/io/file-system.ts";
import { siteOf } from "../../../src/start/start-mode.ts";
import type { Image } from "../../support/fault-plans.ts";
import { ignore } from "../harm-tools.ts";
import type { SimulatedNode } from "../node.ts";
import type { SeededRandom } from "../random.ts";
import { imageOf, install } from "../repair/fault-pairs.ts";
import { Reconfiguration } from "./reconfiguration.ts";
import { defragment, FORMER_PROGRAMS, hideMarkers, leaveAs, revealMarkers } from "./stopped-files.ts";
import type { SupervisedCluster } from "./supervised-cluster.ts";

export const STEPS = {
  outage: "keeps a member down while the others write",
  defragment: "defragments a running member",
  defragmentOffline: "defragments a stopped member",
  move: "moves a data directory to another disk",
  listen: "starts a member at a new listen address",
  fileSystem: "boots a kernel that reports other creation times or inode numbers",
  backup: "copies the files of a running member, or puts such a copy back",
  upgrade: "starts a member on the files of etcd or of an earlier release",
  etcd: "runs etcd on a member's files for a while",
  members: "changes the membership",
  lose: "loses a member for good",
} as const;
export type Step = keyof typeof STEPS;

export class Operator {
  readonly #cluster: SupervisedCluster;
  readonly #random: SeededRandom;
  readonly #steps: readonly Step[];
  readonly #members: Reconfiguration;
  /** A file backup of each member, with the voters at that time. */
  readonly #backups = new Map<SimulatedNode, { readonly files: Image; readonly voters: readonly SimulatedNode[] }>();
  #addresses = 0;
  #isActive = false;

  constructor(cluster: SupervisedCluster, { random, steps }: { random: SeededRandom; steps: readonly Step[] }) {
    this.#steps = steps;
    this.#cluster = cluster;
    this.#random = random;
    this.#members = new Reconfiguration(cluster, random.fork());
  }

  start(meanMs: number): void {
    const next = (): void => {
      this.#cluster.world.setTimer(this.#random.integer(2 * meanMs), () => {
        if (!this.#isActive) return;
        this.step();
        next();
      });
    };
    this.#isActive = true;
    next();
  }

  /** Begins no further step. Those under way are finished without delay. */
  stop(): void {
    this.#isActive = false;
  }

  /** Begins a random step on a random member, unless that member is not ready for one. */
  step(): void {
    const cluster = this.#cluster;
    const step = this.#steps[this.#random.integer(this.#steps.length)]!;
    const node = cluster.nodes[this.#random.integer(cluster.nodes.length)]!;
    const machine = cluster.machine(node);
    if (machine.isBusy || machine.isGone || !machine.hasServed) return;
    machine.isBusy = true;
    this.#do(step, node).then(
      () => void (machine.isBusy = false),
      (error: unknown) => cluster.findings.report(`the step ${step} fails: ${(error as Error).stack}`),
    );
  }

  async #do(step: Step, node: SimulatedNode): Promise<void> {
    const cluster = this.#cluster;
    const random = this.#random;
    const machine = cluster.machine(node);
    switch (step) {
      case "outage":
        return this.#whileDown(node, step, () => this.#pause(10_000));
      case "defragment":
        if (!cluster.serves(node)) return;
        this.#record(node, step);
        return void node.running!.maintenance.defragment().catch(ignore);
      case "defragmentOffline":
        return this.#whileDown(node, step, () => defragment(node, cluster.world));
      case "move":
        return this.#whileDown(node, step, async () => {
          if (machine.files === "own") machine.files = "moved";
          await this.#install(node, await imageOf(node.disk, ""));
        });
      case "listen":
        return this.#whileDown(node, step, async () => this.#listenElsewhere(node));
      case "fileSystem":
        return this.#whileDown(node, step, async () => {
          machine.hasCreationTimes = random.chance(0.3);
          machine.renumbers = random.chance(0.5);
          machine.mounts++;
        });
      case "backup":
        return this.#backups.get(node)?.voters === cluster.voters ? this.#putBack(node) : this.#backUp(node);
      case "upgrade":
        return this.#upgrade(node);
      case "etcd":
        return this.#runEtcd(node);
      case "members":
        return void this.#members.change();
      case "lose":
        if (!cluster.canSpareVoter || !cluster.voters.includes(node)) return;
        this.#record(node, step);
        machine.isGone = true;
        cluster.crash(node, true);
    }
  }

  #record(node: SimulatedNode, what: string): void {
    this.#cluster.note(node.name, what);
    this.#cluster.machine(node).steps.push(`${what} at ${this.#cluster.world.now().toFixed(0)} ms`);
  }

  #pause(maxMs: number): Promise<void> {
    const { world } = this.#cluster;
    const endMs = world.now() + this.#random.integer(maxMs);
    return this.#cluster.until(() => !this.#isActive || world.now() >= endMs);
  }

  /** Stops or kills the member, does the work, and starts the member again. */
  async #whileDown(node: SimulatedNode, what: string, work: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    const machine = cluster.machine(node);
    machine.isHeld = true;
    if (node.alive && this.#random.chance(0.7)) void cluster.stop(node);
    else cluster.crash(node, this.#random.chance(0.5));
    await cluster.until(() => !machine.isStarted);
    // The operator makes sure of free space first.
    node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    this.#record(node, `${what} after ${machine.hasStoppedCleanly ? "a clean stop" : "a crash"}`);
    await work();
    await this.#pause(1000);
    machine.isHeld = false;
    cluster.start(node);
  }

  async #install(node: SimulatedNode, files: Image): Promise<void> {
    const { hasPower } = node;
    node.swapDisk();
    node.hasPower = hasPower;
    this.#cluster.mountDisk(node);
    await install(node.disk, { files });
  }

  /** As a new pod with the old volume. Two pods that are hidden until they serve could not reach each other. */
  #listenElsewhere(node: SimulatedNode): void {
    const { flags, joins } = this.#cluster;
    flags.set(node, { ...flags.get(node), listenPeerUrls: [hostUrl("http", `10.0.0.${++this.#addresses}:2380`)] });
    if (joins.behindService.size === 0 && this.#random.chance(0.5)) joins.behindService.add(node);
  }

  async #backUp(node: SimulatedNode): Promise<void> {
    const cluster = this.#cluster;
    if (!cluster.serves(node) || cluster.isChanging) return;
    const { voters } = cluster;
    // The copy fails if a file vanishes meanwhile, and never ends if the machine crashes.
    void imageOf(node.disk, "").then(
      (files) => this.#backups.set(node, { files, voters }),
      (error: unknown) => cluster.findings.check(error instanceof FileError, () => `a copy fails: ${String(error)}`),
    );
  }

  async #putBack(node: SimulatedNode): Promise<void> {
    const cluster = this.#cluster;
    if (!cluster.canSpareVoter) return;
    const machine = cluster.machine(node);
    const { files } = this.#backups.get(node)!;
    this.#backups.delete(node);
    // The member counts as outdated at once, so that no other one loses its data meanwhile.
    machine.files = "outdated";
    cluster.crash(node, true);
    await this.#whileDown(node, "put back", () => this.#install(node, files));
  }

  async #upgrade(node: SimulatedNode): Promise<void> {
    const cluster = this.#cluster;
    if (!cluster.serves(node)) return;
    const program = FORMER_PROGRAMS[this.#random.integer(FORMER_PROGRAMS.length)]!;
    const { address } = siteOf(node.running!.member.config);
    await this.#whileDown(node, `upgrade from ${program}`, async () => {
      // No earlier release records its stop.
      cluster.machine(node).witnesses.clear();
      await leaveAs(node.disk, program, address);
    });
  }

  async #runEtcd(node: SimulatedNode): Promise<void> {
    if (!this.#cluster.serves(node)) return;
    const machine = this.#cluster.machine(node);
    await this.#whileDown(node, "change to etcd", async () => {
      machine.isEtcd = true;
      await hideMarkers(node.disk);
    });
    await this.#pause(8000);
    await this.#whileDown(node, "change from etcd", async () => {
      machine.isEtcd = false;
      await revealMarkers(node.disk);
    });
  }
}
