/**
 * One simulated member across restarts: the real `MemberLoop` and `runMember` on a simulated process, disk and, in a
 * cluster, network.
 *
 * A "life" is one run of the process. It starts with {@link SimulatedNode.start}, and ends with
 * {@link SimulatedNode.kill} (power loss or kill -9) or when the member reports a fatal error. Only the disk carries
 * over between lives.
 */

import { hostUrl } from "../../src/base/go/go-url.ts";
import type { LogFields, Logger } from "../../src/base/io/logger.ts";
import type { Bcrypt } from "../../src/etcd/api/services/auth/password-hasher.ts";
import { dataDir } from "../../src/etcd/disk/data-dir.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { type MemberConfig, memberConfig } from "../../src/etcd/member/config/member-config.ts";
import { type MemberNetwork, NO_NETWORK } from "../../src/etcd/member/member-parts.ts";
import { MemberRemovedError } from "../../src/etcd/member/peer/peer-error.ts";
import { handOverLeadership } from "../../src/etcd/member/raft/leadership-transfer.ts";
import type { LaunchPlan } from "../../src/start/launch-plan.ts";
import { MemberLoop, type MemberRun } from "../../src/start/member-loop.ts";
import type { RepairEnvironment } from "../../src/start/repair/repair-environment.ts";
import { type RunningMember, runMember } from "../../src/start/running-member.ts";
import type { SimulatedClock } from "./clock.ts";
import { SimulatedDisk } from "./disk.ts";
import { ProcessClock, type ProcessClockOptions } from "./process-clock.ts";
import type { SeededRandom } from "./random.ts";

/** Real bcrypt takes real time and a thread pool, so here a hash is a prefix plus the password. */
const TOY_BCRYPT: Bcrypt = {
  hash: (password) => Promise.resolve(`toy:${password}`),
  hashSync: (password) => `toy:${password}`,
  compare: (password, hash) => Promise.resolve(hash === `toy:${password}`),
};

const DISCONNECTED_MS = 100;
const MEMORY_LIMITS = { memoryBytes: 8 * 2 ** 30, heapBytes: 4 * 2 ** 30 };

export interface LogLine {
  readonly atMs: number;
  readonly node: string;
  readonly level: string;
  readonly message: string;
  readonly fields: LogFields;
}

/** The newest log lines of all nodes. */
export class LogRing {
  readonly #lines: LogLine[] = [];
  readonly #linesMax: number;

  constructor(linesMax = 4000) {
    this.#linesMax = linesMax;
  }

  add(line: LogLine): void {
    this.#lines.push(line);
    if (this.#lines.length > 2 * this.#linesMax) this.#lines.splice(0, this.#linesMax);
  }

  get lines(): readonly LogLine[] {
    return this.#lines;
  }

  text(last: number): string {
    return this.#lines.slice(-last).map(lineText).join("\n");
  }
}

function lineText({ atMs, node, level, message, fields }: LogLine): string {
  const json = JSON.stringify(fields, (_key, value: unknown) => (typeof value === "bigint" ? value.toString() : value));
  return `${atMs.toFixed(2)} ${node} ${level} ${message} ${json}`;
}

class RingLogger implements Logger {
  readonly #ring: LogRing;
  readonly #world: SimulatedClock;
  readonly #node: string;
  readonly #fields: LogFields;

  constructor(ring: LogRing, world: SimulatedClock, node: string, fields: LogFields) {
    this.#ring = ring;
    this.#world = world;
    this.#node = node;
    this.#fields = fields;
  }

  debug(): void {}
  info(message: string, fields: LogFields = {}): void {
    this.#add("info", message, fields);
  }
  warn(message: string, fields: LogFields = {}): void {
    this.#add("warn", message, fields);
  }
  error(message: string, fields: LogFields = {}): void {
    this.#add("error", message, fields);
  }
  with(fields: LogFields): Logger {
    return new RingLogger(this.#ring, this.#world, this.#node, { ...this.#fields, ...fields });
  }

  #add(level: string, message: string, fields: LogFields): void {
    this.#ring.add({
      atMs: this.#world.now(),
      node: this.#node,
      level,
      message,
      fields: { ...this.#fields, ...fields },
    });
  }
}

export interface SimulatedNodeOptions {
  readonly name: string;
  readonly world: SimulatedClock;
  readonly random: SeededRandom;
  readonly log: LogRing;
  readonly config?: Partial<MemberConfig>;
  readonly tornSectors?: boolean;
  readonly diskLatencyMs?: number;
  readonly capacityBytes?: number;
  /** The clock of the first process. */
  readonly clock?: ProcessClockOptions;
}

export interface StartOptions {
  readonly network?: MemberNetwork | undefined;
  readonly config?: Partial<MemberConfig>;
  /**
   * How the member reaches peers and archives while it is stopped. If set, the loop continues when a member stops, and
   * `onEnd` is called only when the process would exit. Otherwise no peer responds, and the test handles each stop.
   */
  readonly ports?: {
    environment(usual: RepairEnvironment): RepairEnvironment;
    isDialed(): Promise<boolean>;
  };
}

const unreachable = (): Promise<never> => Promise.reject(new Error("connection refused"));
type Ways = "admin" | "peers" | "hashKv" | "withPeerDatabase" | "archive" | "backup" | "sourceDialer";
const NOBODY: Pick<RepairEnvironment, Ways> = {
  admin: {
    list: unreachable,
    addLearner: unreachable,
    remove: unreachable,
    promote: unreachable,
    requireRoot: unreachable,
  },
  peers: {
    listen: async () => async () => undefined,
    probe: async () => ({ kind: "silent", reason: "connection refused" }),
    isCompatible: unreachable,
  },
  hashKv: unreachable,
  withPeerDatabase: unreachable,
  archive: undefined,
  backup: undefined,
  sourceDialer: { dial: unreachable, password: () => "" },
};

export class SimulatedNode {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly config: MemberConfig;
  readonly #world: SimulatedClock;
  readonly #random: SeededRandom;
  readonly #log: LogRing;
  disk: SimulatedDisk;
  /** The current process, or the last one. */
  process: ProcessClock;
  /** Set while the member runs. */
  running: RunningMember | undefined;
  /** The fatal error with which the last process exited. */
  end: Error | undefined;
  /** False from a power loss until the next start. The machine is then silent, instead of refusing connections. */
  hasPower = true;
  lives: number;
  /** The simulated time at which the current process started. */
  startedMs: number;
  /** Called with each member before it starts to tick. */
  onStart: ((running: RunningMember) => void) | undefined;
  onEnd: ((reason: Error) => void) | undefined;
  /** For each open call to the member, a function that ends it when its connection breaks. */
  readonly calls: Set<() => void>;
  #next: ProcessClock | undefined;
  /** The member was stopped while its process keeps running, so another member may be started in it. */
  #isVacant: boolean;
  #isStopping: boolean;
  #onMemberEnd: ((reason: Error) => void) | undefined;

  constructor(options: SimulatedNodeOptions) {
    const { name, world, random } = options;
    const peerUrl = hostUrl("http", `${name}:2380`);
    this.name = name;
    this.peerUrls = [peerUrl.text];
    this.config = {
      ...memberConfig(
        {
          ...DEFAULT_SERVER_CONFIG,
          name,
          dataDir: "data",
          initialCluster: `${name}=${peerUrl.text}`,
          advertisePeerUrls: [peerUrl],
          advertiseClientUrls: [hostUrl("http", `${name}:2379`)],
          walSegmentBytes: 256 * 1024,
        },
        MEMORY_LIMITS,
      ),
      // Steps take no simulated time, so any time budget would fit a whole write into one event-loop iteration.
      writeStepsMs: 0,
      ...options.config,
    };
    this.#world = world;
    this.#random = random;
    this.#log = options.log;
    this.process = new ProcessClock(world, options.clock);
    this.disk = new SimulatedDisk({
      clock: this.process,
      random: random.fork(),
      ...(options.capacityBytes === undefined ? {} : { capacityBytes: options.capacityBytes }),
      ...(options.tornSectors === undefined ? {} : { tornSectors: options.tornSectors }),
      ...(options.diskLatencyMs === undefined ? {} : { latencyMs: options.diskLatencyMs }),
    });
    this.running = undefined;
    this.end = undefined;
    this.lives = 0;
    this.startedMs = 0;
    this.onStart = undefined;
    this.onEnd = undefined;
    this.calls = new Set();
    this.#next = undefined;
    this.#isVacant = true;
    this.#isStopping = false;
  }

  get alive(): boolean {
    return this.process.alive && this.running !== undefined && this.end === undefined && !this.#isStopping;
  }

  get logger(): Logger {
    return new RingLogger(this.#log, this.#world, this.name, {});
  }

  /**
   * Starts the process. Rejects with the member's error if it refuses to start; never settles if it is killed first.
   */
  async start(options: StartOptions = {}): Promise<RunningMember> {
    if (!this.#isVacant) throw new Error(`${this.name} runs already`);
    this.#isVacant = false;
    // After a crash, the disk was already created with the next process's clock.
    const process = this.#next ?? this.process;
    this.#next = undefined;
    this.process = process;
    // Otherwise the member would find no data directory, and found its own cluster.
    this.disk.isMovedAway = false;
    this.hasPower = true;
    this.end = undefined;
    const config = { ...this.config, ...options.config };
    const platform = {
      clock: process,
      random: this.#random.fork(),
      fileSystem: this.disk,
      logger: this.logger,
      cpuWait: () => process.cpuWait(),
    };
    const closing = new AbortController();
    const usual = {
      ...platform,
      ...NOBODY,
      config,
      dirs: dataDir(config.dataDir, config.walDir),
      closed: closing.signal,
    };
    const environment = options.ports?.environment(usual) ?? usual;
    const first = Promise.withResolvers<RunningMember>();
    let hasStarted = false;
    this.lives++;
    this.startedMs = this.#world.now();
    const exit = (reason: unknown): void => {
      if (!hasStarted) first.reject(reason as Error);
      if (!hasStarted || !process.alive) return;
      this.end = reason as Error;
      this.onEnd?.(this.end);
    };
    const launch = async (plan: LaunchPlan): Promise<MemberRun> => {
      const ended = Promise.withResolvers<Error>();
      this.#onMemberEnd = (reason) => {
        this.end = reason;
        if (options.ports === undefined) this.onEnd?.(reason);
        else ended.resolve(reason);
      };
      const network = plan.network(options.network ?? NO_NETWORK);
      const onEnd = (reason: Error): void => (process.alive ? this.#onMemberEnd?.(reason) : undefined);
      if (hasStarted) [this.lives, this.startedMs, this.end] = [this.lives + 1, this.#world.now(), undefined];
      const running = await runMember(plan.config, platform, {
        network,
        stored: plan.stored,
        standby: plan.standby,
        bcrypt: TOY_BCRYPT,
        mayRestart: options.ports !== undefined,
        onEnd,
      });
      const open = async (ready: Promise<void>): Promise<void> => {
        // As in the real server, the member is unreachable until its initial corruption check has finished.
        if (running.isRestarted && config.features.InitialCorruptCheck) await running.corruption.initialCheck();
        if (!process.alive) return new Promise(() => undefined);
        this.running = running;
        hasStarted = true;
        this.onStart?.(running);
        running.member.start();
        first.resolve(running);
        const early = await Promise.race([ready, ended.promise]);
        if (early !== undefined) throw early;
      };
      return { running, ended: ended.promise, clientPorts: [], open, close: () => this.#stopMember(running) };
    };
    const ports = { isDialed: options.ports?.isDialed ?? (async () => false), release() {} };
    MemberLoop.start(environment, { ports, mayRestart: options.ports !== undefined, closing, launch })
      .then((loop) => loop.ended)
      .then(exit, exit);
    return await first.promise;
  }

  /** Called when a peer has rejected this member because it was removed from the cluster. */
  removedByPeers(): void {
    if (this.end === undefined) this.#onMemberEnd?.(new MemberRemovedError());
  }

  /** Kills the process. With power loss, only synced data is sure to be on the disk at the next start. */
  kill(options: { readonly powerLoss?: boolean; readonly clock?: ProcessClockOptions } = {}): void {
    this.process.kill();
    this.hasPower = options.powerLoss === false;
    this.running = undefined;
    this.calls.clear();
    this.#isVacant = true;
    this.#isStopping = false;
    const process = new ProcessClock(this.#world, options.clock ?? {});
    this.#next = process;
    this.disk = this.disk.crash({ powerLoss: options.powerLoss ?? true, clock: process });
  }

  /** Kills the process and replaces its disk with an empty one. */
  wipe(): void {
    this.kill();
    this.disk = new SimulatedDisk({ clock: this.#next!, random: this.#random.fork(), latencyMs: 2 });
  }

  /** Kills the process and gives it another disk, by default an empty one. Returns the disk that it had. */
  swapDisk(disk?: SimulatedDisk): SimulatedDisk {
    this.kill({ powerLoss: false });
    const [before, clock] = [this.disk, this.#next!];
    this.disk =
      disk?.crash({ powerLoss: false, clock }) ??
      new SimulatedDisk({ clock, random: this.#random.fork(), latencyMs: 2 });
    return before;
  }

  /**
   * Stops the member gracefully, as a program that embeds the server does: the process keeps running, and may start it
   * again.
   */
  async stopInProcess(): Promise<void> {
    const { running, process } = this;
    this.#isStopping = true;
    try {
      // As in the real server: transfer leadership, become unreachable, and then end the clients' calls.
      if (running !== undefined) await handOverLeadership(running.member);
      if (this.process === process) await this.#stopMember(running);
    } finally {
      // Skipped if the member crashed and restarted meanwhile.
      if (this.process === process) {
        this.#isVacant = true;
        this.#isStopping = false;
      }
    }
  }

  async #stopMember(running: RunningMember | undefined): Promise<void> {
    const { process } = this;
    this.running = undefined;
    for (const end of this.calls) end();
    this.calls.clear();
    await new Promise<void>((resolve) => process.setTimer(DISCONNECTED_MS, resolve));
    await running?.stop();
  }

  /** Stops the member gracefully; afterwards the process is gone, and the disk keeps everything. */
  async stop(): Promise<void> {
    await this.running?.stop();
    this.kill({ powerLoss: false });
  }
}
