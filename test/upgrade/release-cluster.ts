/** A cluster of processes in which each member runs a release of its own. It works with and without authentication. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type Credentials, EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { eventually } from "../real/reference.ts";
import { until } from "../support/until.ts";
import { command, type Release } from "./past-releases.ts";

export const LIMIT_MS = 120_000;
export const ROOT: Credentials = { username: "root", password: "secret" };

/** Resolves to the output; rejects with it if the program fails. */
export async function run(release: Release, program: "etcdctl" | "etcdutl", ...args: string[]): Promise<string> {
  const [node, ...before] = command(release, program);
  const ran = promisify(execFile)(node!, [...before, ...args], { timeout: 2 * LIMIT_MS });
  const { stdout } = await ran.catch((error: Error & { stdout: string }) => {
    throw new Error(`${release.version}: ${error.message}\n${error.stdout}`);
  });
  return stdout;
}

export class ReleaseCluster {
  readonly processes: ProcessCluster;
  /** The command of the next process to start. */
  readonly #command: string[] = [];
  readonly #clients: Map<ProcessMember, EtcdClient> = new Map();

  private constructor() {
    // Raft snapshots are frequent, so that a release starts from one that another release wrote.
    this.processes = ProcessCluster.empty({ ours: this.#command, flags: ["--bcrypt-cost=4", "--snapshot-count=100"] });
  }

  /** The members have addresses, but do not run yet. */
  static async plan(size: number): Promise<ReleaseCluster> {
    const cluster = new ReleaseCluster();
    for (let i = 0; i < size; i++) {
      const member = await cluster.processes.plan("ours");
      cluster.#clients.set(member, new EtcdClient({ endpoints: member.url, auth: ROOT, timeoutMs: LIMIT_MS }));
    }
    return cluster;
  }

  get members(): readonly ProcessMember[] {
    return this.processes.members;
  }

  client(member: ProcessMember): EtcdClient {
    return this.#clients.get(member)!;
  }

  start(member: ProcessMember, release: Release, flags: readonly string[] = []): void {
    this.#command.splice(0, this.#command.length, ...command(release, "etcd"), ...flags);
    this.processes.spawn(member, "new");
  }

  /** Waits until the member serves a linearizable read. */
  async healthy(member: ProcessMember): Promise<void> {
    const isReady = (): boolean => this.log(member).includes("ready to serve client requests");
    await until(() => member.process === undefined || isReady(), `${member.name} starts`, LIMIT_MS);
    assert.equal(member.unexpectedEnd, undefined, `${member.name} has exited:\n${this.log(member).slice(-3000)}`);
    await eventually(`${member.name} is healthy`, () => this.client(member).range("health"), LIMIT_MS);
  }

  /** Since the member's last start. */
  log(member: ProcessMember): string {
    return this.processes.log(member).split("--- starts").at(-1)!;
  }

  async makeLeader(member: ProcessMember): Promise<void> {
    const attempt = async (): Promise<true | undefined> => {
      const statuses = await Promise.all(this.members.map((each) => this.client(each).maintenance.status()));
      const leader = this.members[statuses.findIndex(({ header, leader }) => leader === header!.memberId)];
      if (leader === member) return true;
      if (leader !== undefined) await this.client(leader).maintenance.moveLeader(statuses[member.at]!.header!.memberId);
      return undefined;
    };
    await eventually(`${member.name} leads`, attempt, LIMIT_MS);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
    await this.processes.close();
  }
}
