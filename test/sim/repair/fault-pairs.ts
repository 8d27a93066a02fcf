/**
 * Runs the plans of `test/support/fault-plans.ts`. One cluster of each kind receives the writes. Each plan then starts
 * a new cluster on copies of those files, under a supervisor that restarts any member that exits.
 */

import { AssertionError } from "../../../src/base/assert.ts";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import { parentOf } from "../../../src/base/text/parent-path.ts";
import { makeDurableDirectory } from "../../../src/etcd/disk/data-dir.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { LostEntriesError, StaleLeaderLogError } from "../../../src/etcd/raft/lost-entries-error.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { claimDirectory } from "../../../src/recovery/markers/member-record.ts";
import { RECORD_PATH } from "../../../src/recovery/rules/markers.ts";
import { FakeCall } from "../../support/fake-call.ts";
import {
  expectationOf,
  type Image,
  type Images,
  type Plan,
  type Prepared,
  prepare,
  VALUE_TEXT,
} from "../../support/fault-plans.ts";
import { restore, takeBackup } from "../backup.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { overwrite } from "./healing-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

const CONFIG = { walSegmentBytes: 32 * 1024, maxWals: 2, scrubIntervalMs: 0, features: DEFAULT_SERVER_CONFIG.features };
const [EARLY_KEYS, ALL_KEYS] = [200, 215];
const LATE_MS = 8000;
const RESTART_MS = 3000;
/** The run time of plans after which no member has to serve: longer than a member waits for its peers. */
const WATCH_MS = 36_000;
const HEAL_MS = 120_000;

const expectedValue = (key: string): string => `${VALUE_TEXT}${key} `.repeat(25);

export class PairCluster extends RepairCluster {
  /** The nodes that have exited at least once, with the last reason. */
  readonly exits: Map<SimulatedNode, Error> = new Map();
  /** The members that have served every key since their last start. */
  readonly proven: WeakSet<object> = new WeakSet();
  readonly unreadable: Map<SimulatedNode, string[]> = new Map();

  constructor({ size, isAuto }: Pick<Plan, "size" | "isAuto">, seed = 1) {
    super({ seed, members: size, config: { ...CONFIG, autoBootstrap: isAuto } });
    // The checkers of Raft and of the revisions need the whole history.
    for (const node of this.nodes) node.onStart = undefined;
  }

  protected override onStarted(): void {}

  override start(node: SimulatedNode): void {
    const { disk } = node;
    // A bad sector belongs to a file, so the fault ends when that file is moved aside.
    const parts = this.unreadable.get(node) ?? [];
    for (const path of parts)
      disk.inject({ operations: ["read", "readSync"], path, code: "EIO", times: Number.POSITIVE_INFINITY });
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => {
      if (to.includes("set-aside/") && !to.endsWith(".json")) {
        this.unreadable.delete(node);
        disk.clearFaults();
      }
      return rename(from, to);
    };
    super.start(node);
  }

  protected override onExit(node: SimulatedNode, reason: unknown): void {
    const isVerdict = reason instanceof LostEntriesError || reason instanceof StaleLeaderLogError;
    if ((reason instanceof AssertionError && !isVerdict) || reason instanceof TypeError) super.onExit(node, reason);
    this.exits.set(node, reason as Error);
    this.world.setTimer(0, () => this.crash(node, false));
    this.world.setTimer(RESTART_MS, () => this.start(node));
  }

  /** Undefined if the call fails, or has no response within a second. */
  async call(node: SimulatedNode, path: string, request: Uint8Array, token?: string): Promise<Uint8Array | undefined> {
    const method = node.running?.methods.get(path);
    if (method?.kind !== "unary") return undefined;
    const call = Object.assign(new FakeCall(), { method: path });
    call.metadata = (name) => (name === "token" ? token : undefined);
    method.handle(call, request);
    await this.runUntil(() => call.finished, 1000);
    return call.error === undefined ? call.sent[0] : undefined;
  }

  /** A linearizable read of all keys as root. Reports a response that lacks a key, or has a wrong byte. */
  async read(node: SimulatedNode): Promise<void> {
    const { running } = node;
    if (!node.alive || running?.member.isPublished !== true || this.proven.has(running)) return;
    const credentials = rpc.AuthenticateRequest.encode({ name: "root", password: "secret" });
    const login = await this.call(node, rpc.AuthService.authenticate.path, credentials);
    const request = rpc.RangeRequest.encode(rpc.RangeRequest.create({ key: utf8("key"), rangeEnd: utf8("kez") }));
    const response = await this.call(
      node,
      rpc.KVService.range.path,
      request,
      login && rpc.AuthenticateResponse.decode(login).token,
    );
    if (response === undefined) return;
    const { kvs } = rpc.RangeResponse.decode(response);
    const right = kvs.filter(
      ({ key, value, version }) => utf8Text(value) === expectedValue(utf8Text(key)) && version === 1,
    );
    this.findings.check(
      right.length === ALL_KEYS,
      () => `${node.name} serves ${right.length} of ${ALL_KEYS} keys right`,
    );
    this.findings.check(login !== undefined, () => `${node.name} serves without a login`);
    this.proven.add(running);
  }

  async put(from: number, to: number): Promise<void> {
    await this.require("there is a leader", () => this.leader?.running?.member.isPublished === true);
    const { proposer, state } = this.leader!.running!.member;
    for (let i = from; i < to; i++) {
      const request = rpc.PutRequest.encode(
        rpc.PutRequest.create({ key: utf8(`key${i}`), value: utf8(expectedValue(`key${i}`)) }),
      );
      await this.await(proposer.request(RequestField.Put, request, { identity: state.auth.rootInfo() }), 5000, "a put");
    }
    await this.run(1500);
  }

  async enableAuth(): Promise<void> {
    const { userAdd, userGrantRole, authEnable } = rpc.AuthService;
    for (const [path, request] of [
      [
        userAdd.path,
        rpc.AuthUserAddRequest.encode(rpc.AuthUserAddRequest.create({ name: "root", password: "secret" })),
      ],
      [userGrantRole.path, rpc.AuthUserGrantRoleRequest.encode({ user: "root", role: "root" })],
      [authEnable.path, new Uint8Array(0)],
    ] as const)
      this.findings.check((await this.call(this.leader!, path, request)) !== undefined, () => `${path} fails`);
  }

  images(): Promise<Image[]> {
    return this.await(Promise.all(this.nodes.map(({ disk }) => imageOf(disk, ""))), 10_000, "a copy");
  }
}

export async function imageOf(disk: SimulatedDisk, folder: string): Promise<Image> {
  const image: Image = new Map();
  for (const name of await disk.list(`data/${folder}`.replace(/\/$/, ""))) {
    const path = folder + name;
    if ((await disk.stat(`data/${path}`))?.isDirectory !== true) {
      if (!name.endsWith(".tmp")) image.set(path, disk.contents(`data/${path}`));
    } else for (const [inner, bytes] of await imageOf(disk, `${path}/`)) image.set(inner, bytes);
  }
  return image;
}

/** Writes the files with new inodes, as `cp` does. */
export async function install(disk: SimulatedDisk, { files }: Pick<Prepared, "files">): Promise<void> {
  for (const [path, bytes] of files) {
    await makeDurableDirectory(disk, parentOf(`data/${path}`));
    await overwrite(disk, `data/${path}`, 0, bytes);
    await disk.syncDirectory(parentOf(`data/${path}`));
  }
}

function makeImages(kind: Pick<Plan, "size" | "isAuto">): Promise<Images[]> {
  const cluster = new PairCluster(kind);
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("all members vote", () => cluster.isWhole);
    await cluster.put(0, EARLY_KEYS);
    const backup = await takeBackup(cluster);
    await cluster.enableAuth();
    await cluster.run(3000);
    const old = await cluster.images();
    if (kind.size === 3) {
      cluster.crash(cluster.nodes[2]!, false);
      await cluster.run(5000);
    }
    await cluster.put(EARLY_KEYS, ALL_KEYS);
    for (const node of cluster.nodes) cluster.crash(node, false);
    const current = await cluster.images();
    for (const node of cluster.nodes) {
      node.wipe();
      // A wiped node has no running process yet, so this stand-in uses the simulation's clock.
      const fresh = Object.create(node, { process: { value: cluster.world } }) as SimulatedNode;
      Object.defineProperty(fresh, "logger", { value: node.logger });
      const options = { backup, initialClusterToken: node.config.initialClusterToken };
      await cluster.await(restore(cluster, fresh, options), 10_000, "a restore");
    }
    const restored = await cluster.images();
    return current.map((_, at) => ({ current: current[at]!, old: old[at]!, restored: restored[at]! }));
  });
}

const made = new Map<string, Images[]>();

/** Rejects with SimulationFailure. */
export async function runPlan(plan: Plan): Promise<void> {
  const kind = `${plan.size} ${plan.isAuto}`;
  if (!made.has(kind)) made.set(kind, await makeImages(plan));
  const { serving } = expectationOf(plan);
  const cluster = new PairCluster(plan);
  await supervise(cluster, async () => {
    const { nodes, world } = cluster;
    for (const [at, node] of nodes.entries()) {
      const member = prepare(made.get(kind)![at]!, plan.faults[at]!);
      await cluster.await(install(node.disk, member), 60_000, "a copy");
      // Claims the copied directory, so that the member takes the damaged files for its own.
      if (member.files.has(RECORD_PATH))
        await cluster.await(claimDirectory({ fileSystem: node.disk, dirs: { root: "data" } }), 60_000, "a claim");
      cluster.flags.set(node, { forceNewCluster: member.isForced });
      cluster.unreadable.set(node, member.unreadable);
    }
    const delaysMs = plan.size === 1 ? [0] : plan.isFirstLate ? [LATE_MS, 1000, 0] : [0, LATE_MS, 0];
    for (const [at, node] of nodes.entries()) world.setTimer(delaysMs[at]!, () => cluster.start(node));
    const serves = (node: SimulatedNode): boolean => node.alive && cluster.proven.has(node.running!);
    const startMs = world.now();
    for (;;) {
      await cluster.run(500);
      for (const node of nodes) await cluster.read(node);
      const elapsedMs = world.now() - startMs;
      const isSettled = nodes.every(
        (node) =>
          serves(node) ||
          (cluster.exits.has(node) && plan.faults.flat().length === plan.faults[nodes.indexOf(node)]!.length),
      );
      const missing = serving.filter((at) => !serves(nodes[at]!));
      if (missing.length === 0 && (isSettled || elapsedMs > WATCH_MS)) break;
      cluster.findings.check(elapsedMs < HEAL_MS, () => `members ${missing.join()} do not serve`);
    }
    for (const at of serving.filter((each) => plan.faults[each]!.length === 0))
      cluster.findings.check(
        !cluster.exits.has(nodes[at]!),
        () => `an intact member exits: ${cluster.exits.get(nodes[at]!)}`,
      );
    cluster.findings.raise();
  });
}
