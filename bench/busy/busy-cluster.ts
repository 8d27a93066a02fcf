/** Three members in containers that start on a loaded database, and the outages that benchmarks put them through. */
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { EtcdClient } from "../../src/client/index.ts";
import { LoopbackNetwork, type MemberAddress, type MemberNetwork } from "../../test/real/member-network.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "../../test/real/process-cluster.ts";
import { type MemoryGroup, memoryGroup } from "../../test/support/control-group.ts";
import { QUOTA_FLAG, restorePods } from "./pod-database.ts";

/** More memory than any machine has, so the cgroup only measures usage. */
const UNLIMITED_MEGABYTES = 2 ** 24;
const POLL_MS = 250;
const CALL_MS_MAX = 600_000;

export interface BusyClusterOptions {
  readonly kinds: readonly Kind[];
  readonly database: string;
  /** The memory limit of our members. etcd has none. */
  readonly megabytes: number;
  readonly ours: readonly string[];
  /** How long a member may take to catch up. */
  readonly patienceMs: number;
  readonly network?: MemberNetwork;
  /** A folder that receives the members' logs at the end. */
  readonly logs?: string | undefined;
}

export interface Return {
  /** The time from the start of the process until it has caught up. NaN if it never did. */
  readonly seconds: number;
  readonly snapshots: number;
}

export class BusyCluster {
  readonly processes: ProcessCluster;
  /** Each member's peak anonymous memory, in bytes. */
  readonly peakBytes: number[];
  readonly #options: BusyClusterOptions;
  readonly #groups: MemoryGroup[];
  readonly #sampler: NodeJS.Timeout;

  constructor(options: BusyClusterOptions) {
    const network = options.network ?? new LoopbackNetwork();
    const containers: MemberNetwork = { add: () => this.#addContainer(network), close: () => network.close() };
    // --snapshot-count is as kubeadm sets it.
    const flags = [QUOTA_FLAG, "--snapshot-count=10000", "--watch-progress-notify-interval=5s"];
    this.processes = ProcessCluster.empty({ network: containers, flags, ours: options.ours });
    this.peakBytes = options.kinds.map(() => 0);
    this.#options = options;
    this.#groups = [];
    this.#sampler = setInterval(() => {
      for (const [at, group] of this.#groups.entries())
        this.peakBytes[at] = Math.max(this.peakBytes[at]!, group.anonymousBytes());
    }, 100);
  }

  async start(): Promise<void> {
    const { members } = this.processes;
    for (const kind of this.#options.kinds) await this.processes.plan(kind);
    await Promise.all(members.map((member) => restorePods(this.#options.database, member, members)));
    for (const member of members) this.processes.spawn(member, "new");
    await this.processes.ready(CALL_MS_MAX);
  }

  async restart(member: ProcessMember, awayMs: number): Promise<Return> {
    await this.processes.stop(member, "SIGTERM");
    await sleep(awayMs);
    return await this.#return(member);
  }

  /** Stops the member, empties it, and replaces it as etcd's manual says. A kill would fail its open requests. */
  async wipe(member: ProcessMember): Promise<Return> {
    await this.processes.stop(member, "SIGTERM");
    rmSync(member.dataDir, { recursive: true });
    await this.withClient(async ({ cluster }) => {
      await retried(() => cluster.remove(member.id));
      member.id = (await retried(() => cluster.add([member.address.peerUrl]))).member!.id;
    });
    return await this.#return(member);
  }

  /** Runs `work` with a client of the running members, whose timeout is long enough for maintenance. */
  async withClient<T>(work: (client: EtcdClient) => Promise<T>): Promise<T> {
    const client = new EtcdClient({ endpoints: this.processes.endpoints, timeoutMs: CALL_MS_MAX });
    return await work(client).finally(() => client.close());
  }

  /** Whether all three members run, and have the same hash of their keys. The load must have stopped. */
  async agrees(): Promise<boolean> {
    const { endpoints, members } = this.processes;
    if (endpoints.length < members.length) return false;
    return await this.withClient(async ({ maintenance }) => {
      const statuses = await Promise.all(endpoints.map((endpoint) => maintenance.status({ endpoint })));
      const revision = Math.min(...statuses.map(({ header }) => header!.revision));
      const hashes = await Promise.all(endpoints.map((endpoint) => maintenance.hashKv({ endpoint, revision })));
      return new Set(hashes.map(({ hash }) => hash)).size === 1;
    });
  }

  async close(): Promise<void> {
    const { logs, kinds } = this.#options;
    clearInterval(this.#sampler);
    for (const member of this.processes.members) {
      if (member.unexpectedEnd !== undefined) console.log(`${member.name} exited with ${member.unexpectedEnd}`);
      if (logs === undefined) continue;
      mkdirSync(logs, { recursive: true });
      cpSync(this.processes.logFile(member), join(logs, `${kinds.join("-")}-${member.name}.log`));
    }
    await this.processes.close();
    for (const group of this.#groups.splice(0)) group.remove();
  }

  async #addContainer(network: MemberNetwork): Promise<MemberAddress> {
    const isOurs = this.#options.kinds[this.#groups.length] === "ours";
    const group = memoryGroup(isOurs ? this.#options.megabytes : UNLIMITED_MEGABYTES);
    if (typeof group === "string") throw new Error(group);
    this.#groups.push(group);
    const address = await network.add();
    // `ip netns exec` would mount a new /sys, in which the member could not find its memory limit.
    const namespace = address.command.slice(-1).flatMap((name) => ["nsenter", `--net=/run/netns/${name}`]);
    return { ...address, command: [...group.command, ...namespace] };
  }

  /** A member has caught up when it has applied what the others had committed one poll earlier. */
  async #return(member: ProcessMember): Promise<Return> {
    const others = this.processes.running;
    const logLength = this.processes.log(member).length;
    const startMs = performance.now();
    this.processes.spawn(member, "existing");
    let seconds = Number.NaN;
    while (member.process !== undefined && performance.now() - startMs < this.#options.patienceMs) {
      const statuses = await Promise.all(others.map((other) => this.processes.status(other, 5000)));
      const committed = Math.max(...statuses.map((status) => status?.raftIndex ?? Number.POSITIVE_INFINITY));
      await sleep(POLL_MS);
      // A new connection each time: one that has failed would wait out its backoff.
      const probe = new EtcdClient({ endpoints: member.url, timeoutMs: 1000 });
      const status = await probe.maintenance.status().catch(() => undefined);
      await probe.close();
      if ((status?.raftAppliedIndex ?? 0) < committed) continue;
      seconds = (performance.now() - startMs) / 1000;
      break;
    }
    // Read from the log, since a member serves no metrics before it has caught up.
    const logged = this.processes.log(member).slice(logLength);
    return { seconds, snapshots: logged.split("received and saved database snapshot").length - 1 };
  }
}

/** A change of membership is refused until the members have been connected for a few seconds. */
async function retried<T>(change: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await change();
    } catch (error) {
      if (attempt === 30) throw error;
      await sleep(1000);
    }
  }
}

export function returnText({ seconds, snapshots }: Return): string {
  const level = Number.isNaN(seconds) ? "NEVER level" : `level after ${seconds.toFixed(1)} s`;
  return `${level}, snapshots received: ${snapshots}`;
}

/** The servers that a flag names, or both. */
export function kindsOf(name: string | undefined): [title: string, kind: Kind][] {
  const kinds = Object.entries<Kind>({ "etcd-ts": "ours", etcd: "real" });
  const named = kinds.filter(([title]) => title === (name ?? title));
  if (named.length === 0) throw new Error(`expected etcd or etcd-ts, not "${name}"`);
  return named;
}
