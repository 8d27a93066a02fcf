/**
 * A cluster whose members can be made sick one by one. Each has a network namespace, an ext4 file system on a loop
 * device, and control groups for its disk and its CPU. Clients have a further namespace, so network faults hit them
 * too, while this process still reaches every member. Needs root and control groups of version 1.
 *
 * Everything is removed when this process exits, also on a signal.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { constants, getPriority } from "node:os";
import { join } from "node:path";
import { type ControlGroup, type CpuGroup, cpuGroup, type DiskGroup, diskGroup } from "../support/control-group.ts";
import { delayingRelay } from "../support/delaying-relay.ts";
import { smallFileSystem } from "../support/small-file-system.ts";
import { type MemberAddress, NamespaceNetwork } from "./member-network.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "./process-cluster.ts";

/** The image is sparse. */
const DISK_MEGABYTES = 8192;
/** At this rate, writing one page would take more than half an hour. */
const STALLED_BYTES_PER_SECOND = 2;

export interface SickClusterOptions {
  /** The command of our members. */
  readonly ours?: readonly string[];
  /** All members are on one disk, and share its limit. */
  readonly sharesDisk?: boolean | undefined;
  /** The round-trip time that is added between the members. */
  readonly roundTripMs?: number | undefined;
}

interface Disk {
  readonly path: string;
  readonly group: DiskGroup;
}

interface Machine {
  readonly disk: Disk;
  readonly cpu: CpuGroup;
  readonly listenPeerUrl: string;
}

const exitOn = (signal: NodeJS.Signals): never => process.exit(128 + constants.signals[signal]);
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, exitOn);

export class SickCluster {
  readonly processes: ProcessCluster;
  readonly #options: SickClusterOptions;
  readonly #network: NamespaceNetwork;
  readonly #machines: Machine[];
  readonly #children: ChildProcess[];
  /** One function for each current fault, which ends it. */
  readonly #cures: (() => void)[];
  /** Cleanup functions, run in reverse order. */
  readonly #removals: (() => void)[];
  readonly #onExit: () => void;

  constructor(options: SickClusterOptions = {}) {
    this.processes = ProcessCluster.empty({
      ...(options.ours === undefined ? {} : { ours: options.ours }),
      network: { add: () => this.#addMachine(), close: () => this.#remove() },
      dataDirOf: (at) => join(this.#machines[at]!.disk.path, `m${at}`),
      flagsOf: (at) => [`--listen-peer-urls=${this.#machines[at]!.listenPeerUrl}`],
    });
    this.#options = options;
    this.#network = new NamespaceNetwork();
    this.#machines = [];
    this.#children = [];
    this.#cures = [];
    this.#removals = [() => rmSync(this.processes.folder, { recursive: true }), () => this.#network.close()];
    this.#onExit = () => this.#remove();
    process.on("exit", this.#onExit);
  }

  /** Resolves to the leader. */
  async start(kinds: readonly Kind[]): Promise<ProcessMember> {
    for (const kind of kinds) await this.processes.plan(kind);
    await this.#network.add();
    for (const member of this.processes.members) this.processes.spawn(member, "new");
    return await this.processes.ready();
  }

  /** Runs a program in the clients' namespace. */
  spawnClient(command: readonly string[]): ChildProcess {
    return this.#spawn([...this.#network.enter(this.#machines.length), ...command]);
  }

  limitDisk({ at }: ProcessMember, iops: number): void {
    const { group } = this.#machines[at]!.disk;
    group.limit(iops);
    this.#cures.push(() => group.limit(0));
  }

  /** Stalls the member's disk, so that none of its writes completes. */
  stallDisk({ at }: ProcessMember): void {
    const { group } = this.#machines[at]!.disk;
    group.limit(0, STALLED_BYTES_PER_SECOND);
    this.#cures.push(() => group.limit(0));
  }

  /** Whether a thread of the member is blocked in I/O, which Linux shows as the state D. */
  waitsForDisk(member: ProcessMember): boolean {
    const threads = `/proc/${member.process!.pid}/task`;
    return readdirSync(threads).some((id) => readFileSync(join(threads, id, "stat"), "utf8").includes(") D "));
  }

  /** Another program writes to the member's disk without a pause, within the same limit. */
  occupyDisk({ at }: ProcessMember): void {
    const { path, group } = this.#machines[at]!.disk;
    const writer = ["dd", "if=/dev/zero", `of=${join(path, "neighbour")}`, "bs=64k", "oflag=direct", "status=none"];
    const child = this.#spawn([...group.command, ...writer]);
    this.#cures.push(() => child.kill("SIGKILL"));
  }

  limitCpu({ at }: ProcessMember, cpus: number): void {
    const { cpu } = this.#machines[at]!;
    cpu.limit(cpus);
    this.#cures.push(() => cpu.limit(0));
  }

  freeze(member: ProcessMember): void {
    this.processes.freeze(member);
    this.#cures.push(() => member.process?.kill("SIGCONT"));
  }

  /** Drops packets in both directions, with members and with clients. */
  losePackets({ at }: ProcessMember, share: number): void {
    this.#cures.push(this.#network.losePackets(at, share));
  }

  /** Cuts the link in both directions. */
  cutLink(members: readonly [ProcessMember, ProcessMember]): void {
    this.#network.cut(members[0].at, members[1].at);
    this.#network.cut(members[1].at, members[0].at);
    this.#cures.push(() => this.#network.heal());
  }

  /** Ends all faults. */
  heal(): void {
    for (const cure of this.#cures.splice(0).reverse()) cure();
  }

  async close(): Promise<void> {
    // A process that waits for a stalled disk cannot be killed.
    this.heal();
    await this.processes.close();
  }

  #spawn([program, ...args]: readonly string[]): ChildProcess {
    const child = spawn(program!, args, { stdio: ["ignore", "pipe", "inherit"] });
    this.#children.push(child);
    return child;
  }

  async #addMachine(): Promise<MemberAddress> {
    const { sharesDisk, roundTripMs } = this.#options;
    const address = await this.#network.add();
    const disk = (sharesDisk ? this.#machines[0]?.disk : undefined) ?? this.#addDisk();
    const cpu = this.#removedLater(cpuGroup(0));
    // `nice` counts only within a group. The kernel weighs a process with 1024, and each step of `nice` with 1.25.
    writeFileSync(join(cpu.path, "cpu.shares"), String(Math.round(1024 / 1.25 ** getPriority())));
    const command = [...disk.group.command, ...cpu.command, ...this.#network.enter(this.#machines.length)];
    this.#machines.push({ disk, cpu, listenPeerUrl: address.peerUrl });
    if (roundTripMs === undefined) return { ...address, command };
    const relay = await delayingRelay(address.peerUrl, { host: this.#network.bridgeHost, roundTripMs });
    this.#removals.push(relay.close);
    return { ...address, command, peerUrl: relay.url };
  }

  #addDisk(): Disk {
    const fileSystem = smallFileSystem(DISK_MEGABYTES, "ext4");
    if (typeof fileSystem === "string") throw new Error(fileSystem);
    this.#removals.push(fileSystem.remove);
    return { path: fileSystem.path, group: this.#removedLater(diskGroup(fileSystem.path, 0)) };
  }

  #removedLater<Group extends ControlGroup>(group: Group): Group {
    this.#removals.push(() => {
      const pause = new Int32Array(new SharedArrayBuffer(4));
      while (readFileSync(join(group.path, "tasks"), "utf8") !== "") Atomics.wait(pause, 0, 0, 10);
      group.remove();
    });
    return group;
  }

  /** Synchronous, since it also runs on exit. */
  #remove(): void {
    process.off("exit", this.#onExit);
    for (const child of [...this.#children, ...this.processes.running.map((member) => member.process!)])
      child.kill("SIGKILL");
    this.heal();
    for (const remove of this.#removals.splice(0).reverse()) remove();
  }
}
