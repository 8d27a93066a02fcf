/**
 * The machines of one run of a procedure. It is a black box: processes, their directories, the JSON gateway and the
 * command-line tools. Nothing here blocks the event loop, so that many runs go on at once.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freePort, releasePort } from "../../support/free-port.ts";
import { starvation } from "../chaos/starvation.ts";
import { OUR_ETCD, reference, temporaryFolder } from "../reference.ts";
import { Harm, Outage, Refusal } from "./procedure.ts";

export type Kind = "etcd" | "ours";

export interface Machine {
  readonly name: string;
  dataDir: string;
  readonly clientUrl: string;
  peerUrl: string;
  /** Default: the peer URL. */
  listenPeerUrl?: string;
  /** Given at every start, after the usual ones. */
  flags: readonly string[];
  running: { readonly child: ChildProcess; readonly ended: Promise<void> } | undefined;
}

interface ListedMember {
  readonly ID: string;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

export interface StartOptions {
  readonly flags?: readonly string[];
  /** Default: the site's server. */
  readonly command?: readonly string[];
  readonly uid?: number;
}

/** A timeout that only a failing run reaches. */
const PATIENCE_MS = 60_000;
const STARVED_MS_MAX = 300_000;
const QUICK = ["--heartbeat-interval=50", "--election-timeout=500"];

export const base64 = (text: string): string => Buffer.from(text).toString("base64");
export const clusterOf = (machines: readonly Machine[]): string =>
  machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");

/** Runs a program, and rejects with its output if it fails. */
export async function shell(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { timeout: PATIENCE_MS })).stdout;
}

export class Site {
  readonly folder: string;
  readonly server: readonly string[];
  readonly etcdutl: readonly string[];
  /** The keys that every member must have. A procedure that goes back in time resets it. */
  acknowledged: readonly string[] = [];
  /** How long {@link insist} tries. Time in which the members wait for a CPU does not count. */
  patienceMs: number = PATIENCE_MS;
  readonly #flags: readonly string[];
  readonly #machines: Machine[] = [];
  readonly #ports: number[] = [];
  readonly #removeFolder: () => void;
  #written = 0;

  /** Every member starts with `flags`, and with short election timeouts. */
  constructor(kind: Kind, flags: readonly string[] = ["--strict-reconfig-check=false"]) {
    this.#flags = [...QUICK, ...flags];
    const { path, remove } = temporaryFolder(`procedure-${kind}`);
    this.folder = path;
    this.#removeFolder = remove;
    const [node, etcd] = OUR_ETCD as [string, string];
    this.server = kind === "ours" ? OUR_ETCD : [reference("etcd")!];
    this.etcdutl = kind === "ours" ? [node, join(dirname(etcd), "etcdutl.js")] : [reference("etcdutl")!];
  }

  async freeUrl(): Promise<string> {
    const port = await freePort();
    this.#ports.push(port);
    return `http://127.0.0.1:${port}`;
  }

  async machine(name: string): Promise<Machine> {
    const clientUrl = await this.freeUrl();
    const peerUrl = await this.freeUrl();
    const flags = [`--initial-cluster=${name}=${peerUrl}`];
    const machine = { name, dataDir: join(this.folder, name), clientUrl, peerUrl, flags, running: undefined };
    this.#machines.push(machine);
    return machine;
  }

  /** A new cluster of the members a, b and so on, with some keys. */
  async cluster(size: number): Promise<[Machine, ...Machine[]]> {
    const machines: Machine[] = [];
    for (const name of "abcde".slice(0, size)) machines.push(await this.machine(name));
    for (const machine of machines) machine.flags = [`--initial-cluster=${clusterOf(machines)}`];
    await this.up(machines);
    return machines as [Machine, ...Machine[]];
  }

  start(machine: Machine, { flags = [], command = this.server, uid }: StartOptions = {}): void {
    const { name, dataDir, clientUrl, peerUrl, listenPeerUrl = peerUrl } = machine;
    const usual = [
      ...[`--name=${name}`, `--data-dir=${dataDir}`, ...this.#flags],
      ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
      ...[`--listen-peer-urls=${listenPeerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    ];
    const log = openSync(`${dataDir}.log`, "w");
    const child = spawn(command[0]!, [...command.slice(1), ...usual, ...machine.flags, ...flags], {
      cwd: this.folder,
      stdio: ["ignore", log, log],
      ...(uid === undefined ? {} : { uid, gid: uid }),
    });
    closeSync(log);
    machine.running = { child, ended: new Promise((resolve) => child.once("close", () => resolve())) };
  }

  /** Starts them all, and then requires that they {@link serve}. */
  async up(machines: readonly Machine[], options?: StartOptions): Promise<void> {
    for (const machine of machines) this.start(machine, options);
    await this.serve(machines);
  }

  async stop(machines: readonly Machine[], signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const stopping = machines.flatMap(({ running }) => running ?? []);
    for (const machine of machines) machine.running = undefined;
    for (const { child } of stopping) child.kill(signal);
    await Promise.all(stopping.map(({ ended }) => ended));
  }

  /** One call through the JSON gateway. Rejects with the error's text. */
  async call<Response>(machine: Machine, path: string, request: object = {}, limitMs = 3000): Promise<Response> {
    const asked = { method: "POST", body: JSON.stringify(request), signal: AbortSignal.timeout(limitMs) };
    const response = await fetch(`${machine.clientUrl}/v3/${path}`, asked);
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Response;
  }

  /** Retries the attempt until it succeeds. Gives up at once if a member has exited unexpectedly. */
  async insist<T>(machine: Machine, attempt: () => Promise<T>): Promise<T> {
    let starvedMs: (() => number) | undefined;
    for (const endMs = performance.now() + this.patienceMs; ; await sleep(100)) {
      try {
        return await attempt();
      } catch (error) {
        this.#requireRunning(machine);
        starvedMs ??= starvation(this.#machines.map(({ running }) => running?.child.pid));
        const lateMs = performance.now() - endMs;
        if (lateMs > starvedMs()) throw new Outage(`${machine.name}: ${String(error)}\n${this.#logEnd(machine)}`);
        if (lateMs > STARVED_MS_MAX)
          throw new Error(`this machine is too busy to tell whether ${machine.name} serves: ${String(error)}`);
      }
    }
  }

  /** Writes a new key, and adds it to {@link acknowledged}. */
  write(machine: Machine): Promise<void> {
    return this.insist(machine, () => this.writeOnce(machine));
  }

  /** One attempt to {@link write}. */
  async writeOnce(machine: Machine): Promise<void> {
    const key = `/k/${this.#written++}`;
    await this.call(machine, "kv/put", { key: base64(key), value: base64(key) });
    this.acknowledged = [...this.acknowledged, key];
  }

  /** Each member takes a write, and then has every acknowledged key. Throws {@link Harm} otherwise. */
  async serve(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) await this.write(machine);
    for (const machine of machines) {
      const range = { key: base64("/k/"), range_end: base64("/k0") };
      type Listed = { kvs?: { key: string; value: string }[] };
      const { kvs = [] } = await this.insist(machine, () => this.call<Listed>(machine, "kv/range", range));
      const wrong = kvs.find(({ key, value }) => key !== value);
      if (wrong !== undefined) throw new Harm("serves wrong data", `${machine.name} has ${JSON.stringify(wrong)}`);
      const lost = this.acknowledged.filter((key) => !kvs.some((kv) => kv.key === base64(key)));
      if (lost.length > 0) throw new Harm("loses an acknowledged write", `${machine.name} lacks ${lost.join(" ")}`);
    }
  }

  /** etcd's own etcdctl. */
  etcdctl(machine: Machine, ...args: string[]): Promise<string> {
    return shell(reference("etcdctl")!, `--endpoints=${machine.clientUrl}`, "--command-timeout=30s", ...args);
  }

  /** Adds empty machines to the cluster of `first`, each as a learner that is then promoted. */
  async grow(first: Machine, others: readonly Machine[]): Promise<void> {
    const members = [first];
    for (const machine of others) {
      await this.join(members, machine);
      members.push(machine);
      await this.serve(members);
    }
  }

  /** Adds an empty machine as a learner, starts it and promotes it. A call that timed out may have had its effect. */
  async join(members: readonly Machine[], machine: Machine): Promise<void> {
    const first = members[0]!;
    await this.insist(first, async () => {
      if ((await this.listed(first, machine)) !== undefined) return;
      await this.call(first, "cluster/member/add", { peerURLs: [machine.peerUrl], isLearner: true }, 20_000);
    });
    // The new member asks any of the others for the member list.
    for (const member of members) await this.insist(member, () => this.listed(member, machine));
    machine.flags = [`--initial-cluster=${clusterOf([...members, machine])}`, "--initial-cluster-state=existing"];
    this.start(machine);
    await this.insist(first, async () => {
      const { ID, isLearner } = (await this.listed(first, machine))!;
      if (isLearner) await this.call(first, "cluster/member/promote", { ID }, 20_000);
    });
  }

  /** The entry with the peer URL of `machine` in the member list, from a linearizable read at `asked`. */
  async listed(asked: Machine, machine: Machine): Promise<ListedMember | undefined> {
    const request = { linearizable: true };
    const { members } = await this.call<{ members: ListedMember[] }>(asked, "cluster/member/list", request);
    return members.find(({ peerURLs }) => peerURLs.includes(machine.peerUrl));
  }

  /** The log of the machine's last run. */
  log({ dataDir }: Machine): string {
    return readFileSync(`${dataDir}.log`, "utf8");
  }

  /** The ends of the logs of the members that should be running. */
  logEnds(): string {
    const started = this.#machines.filter(({ running }) => running !== undefined);
    return started.map((machine) => `--- ${machine.name}\n${this.#logEnd(machine)}`).join("");
  }

  async close(): Promise<void> {
    await this.stop(this.#machines, "SIGKILL");
    this.#removeFolder();
    for (const port of this.#ports.splice(0)) releasePort(port);
  }

  /**
   * Throws if a member has exited. Exit code 0 of a member other than `asked` is ignored: it was removed from the
   * cluster, and the check on `asked` may still reveal that as a harm.
   */
  #requireRunning(asked: Machine): void {
    for (const machine of this.#machines) {
      const end = machine.running?.child.exitCode ?? machine.running?.child.signalCode ?? undefined;
      if (end === undefined || (end === 0 && machine !== asked)) continue;
      const message = `${machine.name} exited with ${end}\n${this.#logEnd(machine)}`;
      throw end === 1 ? new Refusal(message) : new Outage(message);
    }
  }

  #logEnd(machine: Machine): string {
    return this.log(machine).slice(-2500);
  }
}
