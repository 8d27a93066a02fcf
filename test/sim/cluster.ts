/**
 * A cluster of simulated members with invariant checkers, and the operations that a fault injector uses on it. One seed
 * determines the whole run.
 */

import { FileError } from "../../src/base/io/file-system.ts";
import { BackendFatalError, BackendOutOfSpaceError } from "../../src/etcd/disk/bolt/errors.ts";
import { BootstrapError } from "../../src/etcd/disk/bootstrap-error.ts";
import { WalWriteError } from "../../src/etcd/disk/wal/wal-problem.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { MemberRemovedError } from "../../src/etcd/member/peer/peer-error.ts";
import { memberId } from "../../src/etcd/state/membership/member.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import { assertEqualsFullScan, type LeasedStore } from "../support/full-scan.ts";
import { SimulatedClock } from "./clock.ts";
import { ClientWorld } from "./kv-client.ts";
import { DRIFT_MAX } from "./lease-client.ts";
import { memberNetwork } from "./member-network.ts";
import { SimulatedNetwork } from "./network.ts";
import { LogRing, SimulatedNode } from "./node.ts";
import type { ProcessClockOptions } from "./process-clock.ts";
import { RaftChecker } from "./raft-checker.ts";
import { SeededRandom } from "./random.ts";
import { RevisionLog } from "./revision-log.ts";
import { Findings, Violation } from "./violation.ts";

export interface ClusterOptions {
  readonly seed: number;
  readonly members: number;
  readonly config?: Partial<MemberConfig>;
  /** Overrides parts of `config`. Called at each start of a member. */
  readonly drawConfig?: (() => Partial<MemberConfig>) | undefined;
  /** Simulates busy machines: time passes while members compute, for some more than for others. */
  readonly busy?: boolean;
  /** Gives some members slow disks. */
  readonly slowDisks?: boolean;
  /** Called before each start of each member. The simulation's own tests plant bugs here. */
  readonly plant?: (running: RunningMember) => void;
}

/** Small limits, so that snapshots to disk and to lagging followers are frequent. */
export const CONFIG: Partial<MemberConfig> & Pick<MemberConfig, "features"> = {
  heartbeatIntervalMs: 50,
  electionTicks: 10,
  snapshotCount: 60,
  snapshotCatchupEntries: 20,
  purgeMs: 1000,
  maxSnapshots: 1,
  maxWals: 1,
  backendBatchIntervalMs: 50,
  backendBatchIntervalMaxMs: 200,
  backendBatchBytes: 20_000,
  compactionBatchLimit: 20,
  compactionSleepIntervalMs: 5,
  leaseCheckpointMs: 1000,
  watchQueuedBytes: 10_000,
  backendCacheBytes: 1 << 20,
  // No data is corrupt here, so no corruption check may report any.
  corruptCheckTimeMs: 4000,
  compactHashCheckTimeMs: 1500,
  features: { ...DEFAULT_SERVER_CONFIG.features, CompactHashCheck: true, InitialCorruptCheck: true },
};

/** The time limit of a graceful stop, which allows for a stalled disk. */
const STOP_MS = 30_000;

export class SimulatedCluster {
  readonly seed: number;
  readonly world: SimulatedClock;
  readonly random: SeededRandom;
  readonly log: LogRing;
  readonly findings: Findings;
  readonly network: SimulatedNetwork;
  readonly raft: RaftChecker;
  readonly revisions: RevisionLog;
  readonly shared: ClientWorld;
  /** All current and intended members. */
  nodes: SimulatedNode[];
  readonly #options: ClusterOptions;
  readonly #initial: Map<string, string[]>;
  #nextNode: number;
  /** Nodes whose current process met an injected fault, and may exit because of it. */
  readonly #faulty: Set<SimulatedNode>;
  /** Nodes whose removal has been requested. */
  readonly toBeRemoved: Set<SimulatedNode>;
  /** Called when a member has applied part of a write that takes many event-loop iterations. */
  onLongWrite: ((node: SimulatedNode) => void) | undefined;
  crashes: number;
  starts: number;
  /** The number of starts that first replayed the WAL into the database. */
  replays = 0;
  /** The names of the nodes that have begun such a replay since it was last checked. */
  readonly #replaying: Set<string> = new Set();

  constructor(options: ClusterOptions) {
    this.seed = options.seed;
    this.#options = options;
    this.world = new SimulatedClock();
    this.random = new SeededRandom(options.seed);
    this.log = new LogRing();
    const add = this.log.add.bind(this.log);
    this.log.add = (line) => {
      if (line.message.endsWith("replaying it before the start")) this.#replaying.add(line.node);
      add(line);
    };
    this.findings = new Findings();
    this.network = new SimulatedNetwork(this.world, this.random.fork());
    this.raft = new RaftChecker(this.findings);
    this.revisions = new RevisionLog(this.findings, () => this.world.now());
    this.shared = new ClientWorld({
      world: this.world,
      findings: this.findings,
      revisions: this.revisions,
      // A member serves clients once it has published itself.
      nodes: () => this.nodes.filter(({ running }) => running?.member.isPublished === true),
    });
    this.nodes = [];
    this.#initial = new Map();
    this.#nextNode = 1;
    this.#faulty = new Set();
    this.toBeRemoved = new Set();
    this.onLongWrite = undefined;
    this.crashes = 0;
    this.starts = 0;
    for (let i = 1; i <= options.members; i++) this.#initial.set(`n${i}`, [`http://n${i}:2380`]);
    for (const name of this.#initial.keys()) this.#newNode(name, this.#initial, "new");
  }

  #newNode(
    name: string,
    initialCluster: ReadonlyMap<string, readonly string[]>,
    initialClusterState: "new" | "existing",
  ): SimulatedNode {
    this.#nextNode++;
    const node = new SimulatedNode({
      name,
      world: this.world,
      log: this.log,
      random: this.random.fork(),
      diskLatencyMs: this.#options.slowDisks === true ? [2, 2, 2, 2, 20, 60][this.random.integer(6)]! : 2,
      clock: this.#drawClock(),
      config: { ...CONFIG, initialCluster, initialClusterState, ...this.#options.config },
    });
    node.onStart = (running) => {
      this.starts++;
      if (running.member.state.backend.file.wasMapped) this.#checkSavedIndex(name, running.member.state);
      this.raft.attach(name, node.lives, running);
      this.revisions.attach(name, node.lives, running);
      const { hub } = running.member;
      const prepare = hub.prepare.bind(hub);
      hub.prepare = (events) => {
        this.onLongWrite?.(node);
        prepare(events);
      };
      this.#options.plant?.(running);
      if (this.#replaying.has(name)) this.#checkReplay(node, running);
    };
    node.onEnd = (reason) => {
      if (reason instanceof MemberRemovedError || isDiskError(reason)) return;
      this.findings.report(`${name} ended: ${String(reason)}`);
    };
    this.nodes.push(node);
    this.network.add(node);
    return node;
  }

  #checkReplay({ name, lives }: SimulatedNode, running: RunningMember): void {
    try {
      this.revisions.checkReplayed(name, lives, running);
      this.#replaying.delete(name);
      this.replays++;
    } catch (error) {
      if (!isDiskError(error)) throw error;
    }
  }

  #checkSavedIndex(name: string, state: LeasedStore): void {
    try {
      assertEqualsFullScan(state);
    } catch (error) {
      if (!isDiskError(error))
        this.findings.report(`the saved index of ${name} is not its database's: ${String(error)}`);
    }
  }

  get alive(): SimulatedNode[] {
    return this.nodes.filter((node) => node.alive);
  }

  get leader(): SimulatedNode | undefined {
    const leaders = this.alive.filter((node) => node.running!.member.isLeader);
    return leaders.sort((a, b) => b.running!.member.header.raftTerm - a.running!.member.header.raftTerm)[0];
  }

  /** Starts a node that is not running. If it exits during the start, the caller must start it again. */
  start(node: SimulatedNode): void {
    const options = { network: memberNetwork(this.network, node), config: this.#options.drawConfig?.() ?? {} };
    const { electionTicks, heartbeatIntervalMs } = { ...node.config, ...options.config };
    this.shared.electionsMs.add(electionTicks * heartbeatIntervalMs);
    node.start(options).catch((error: unknown) => {
      if (isDiskError(error) && this.#faulty.has(node)) {
        node.end ??= error as Error;
        return;
      }
      // The member persisted its own removal before it was killed.
      const isRemoval = error instanceof BootstrapError && /permanently removed from the cluster/.test(error.message);
      if (isRemoval && this.toBeRemoved.has(node)) {
        node.end ??= new MemberRemovedError();
        return;
      }
      // A node that the cluster has dropped may find no peer that knows it.
      if (this.nodes.includes(node)) this.findings.report(`${node.name} does not start: ${String(error)}`);
    });
  }

  startAll(): void {
    for (const node of this.nodes) this.start(node);
  }

  /** Kills a node. Its next process gets a new clock. */
  crash(node: SimulatedNode, powerLoss: boolean): void {
    this.crashes++;
    // A full disk stays full after the process has exited.
    if (node.disk.capacityBytes === Number.MAX_SAFE_INTEGER) this.#faulty.delete(node);
    node.kill({ powerLoss, clock: this.#drawClock() });
  }

  /** Draws a clock with an offset and a slight drift, and possibly the delays of a busy machine. */
  #drawClock(): ProcessClockOptions {
    const rate = 1 + ((this.random.integer(2001) - 1000) / 1000) * (DRIFT_MAX / 2);
    const random = this.random.fork();
    const chance = this.#options.busy === true ? [0, 0.02, 0.3][random.integer(3)]! : 0;
    const workMs = (): number => (random.chance(chance) ? random.integer(10) : 0);
    return { rate, wallOffsetMs: this.random.integer(2000) - 1000, workMs };
  }

  /**
   * Stops a member gracefully, while its process keeps running. The stop must be quick and leave no file open. Never
   * settles if the member crashes meanwhile.
   */
  async stop(node: SimulatedNode): Promise<void> {
    const { process, disk, name } = node;
    const overdue = this.world.setTimer(STOP_MS, () => {
      if (process.alive) this.findings.report(`${name} takes more than ${STOP_MS} ms to stop`);
    });
    try {
      await node.stopInProcess();
    } catch (error) {
      if (!isDiskError(error) || !this.#faulty.has(node))
        this.findings.report(`${name} does not stop: ${String(error)}`);
    }
    overdue.cancel();
    // A read that a client no longer waits for may still hold a database that was replaced.
    // A stop does not wait for a disk that stalls under the saved index.
    const open = disk.openPaths("named").filter((path) => !path.endsWith("/saved-index"));
    this.findings.check(open.length === 0, () => `${name} was stopped and left files open: ${open.join()}`);
  }

  /** Whether a fault was injected into the node's disk since its last start. */
  isDiskBlamed(node: SimulatedNode): boolean {
    return this.#faulty.has(node);
  }

  /** From now on, failures of the node may be attributed to its disk. */
  blameDisk(node: SimulatedNode): void {
    this.#faulty.add(node);
  }

  /** A fresh node, as the operator sets it up after `member add`. */
  prepareJoin(name = `n${this.#nextNode}`): SimulatedNode {
    const cluster = new Map<string, readonly string[]>([...this.#initial, [name, [`http://${name}:2380`]]]);
    for (const node of this.nodes) cluster.set(node.name, node.peerUrls);
    return this.#newNode(name, cluster, "existing");
  }

  forget(node: SimulatedNode): void {
    this.nodes = this.nodes.filter((each) => each !== node);
  }

  newMemberId(node: SimulatedNode): bigint {
    return memberId(node.peerUrls, "", Math.floor(this.world.wallNow() / 1000));
  }

  /** Runs events for the duration. Throws the first finding at the event that caused it. */
  async run(durationMs: number): Promise<void> {
    const until = this.world.now() + durationMs;
    this.world.setTimer(durationMs, () => undefined);
    await this.world.runWhile(() => {
      this.findings.raise();
      return this.world.now() < until;
    });
  }

  /** Runs until the condition holds; false when it does not within the time. */
  async runUntil(condition: () => boolean, withinMs: number): Promise<boolean> {
    const until = this.world.now() + withinMs;
    while (!condition()) {
      if (this.world.now() >= until) return false;
      await this.run(50);
    }
    return true;
  }

  /** Runs until the work is done. A rejection is passed on to the caller. */
  async await<T>(work: Promise<T>, withinMs: number, what: string): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    work.then(mark, mark);
    if (!(await this.runUntil(() => settled, withinMs))) throw new Violation(`${what} takes more than ${withinMs} ms`);
    return work;
  }
}

export function isDiskError(error: unknown): boolean {
  const kinds = [FileError, WalWriteError, BackendFatalError, BackendOutOfSpaceError];
  return kinds.some((kind) => error instanceof kind);
}
