/**
 * A simulated source cluster, and a standby member that follows it. Each wipe or restore of the source starts a new
 * lineage. Every state that the standby serves must be a state of the source, and all must belong to one lineage.
 */

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { concatBytes, latin1, utf8, utf8Text } from "../../../src/base/bytes.ts";
import { sleep } from "../../../src/base/io/clock.ts";
import { FOLLOW_PROMOTE, FOLLOW_RESET, type FollowStatus } from "../../../src/base/proto/follow-methods.ts";
import { PutRequest, RangeRequest, SnapshotResponse } from "../../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { Member } from "../../../src/etcd/member/member.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { executeRange } from "../../../src/etcd/state/kv/range.ts";
import { createMember, memberId } from "../../../src/etcd/state/membership/member.ts";
import type { Store } from "../../../src/etcd/state/mvcc/store.ts";
import { ContinuousBackup } from "../../../src/features/backup/continuous-backup.ts";
import { loadAccounts, userChanges } from "../../../src/features/standby/rules/user-changes.ts";
import type { SourceLink } from "../../../src/features/standby/source-link.ts";
import type { Standby } from "../../../src/features/standby/standby.ts";
import { PROMOTING } from "../../../src/features/standby/standby.ts";
import { Archive } from "../../../src/recovery/backup/archive/archive.ts";
import { restoreSnapshot } from "../../../src/recovery/backup/restore/snapshot-source.ts";
import { StoreWriter } from "../../../src/recovery/backup/writer/archive-writer.ts";
import type { RepairEnvironment } from "../../../src/start/repair/repair-environment.ts";
import { MemoryStore } from "../../recovery/memory-store.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { wholeJob } from "../../support/whole-job.ts";
import { SimulatedClock } from "../clock.ts";
import { CONFIG } from "../cluster.ts";
import { memberNetwork } from "../member-network.ts";
import { SimulatedNetwork } from "../network.ts";
import { LogRing, SimulatedNode } from "../node.ts";
import type { ProcessClock } from "../process-clock.ts";
import { SeededRandom } from "../random.ts";
import { type LinkWorld, SimulatedLink, unavailable } from "./simulated-link.ts";
import { type ProxyOptions, SimulatedProxy } from "./simulated-proxy.ts";
import { SourceMeter } from "./source-meter.ts";

export const ROOT_PASSWORD = "secret";
export const PROXY_URL = "http://proxy:2379";

/** The keys at each revision. */
type Line = Map<number, string>;

export interface SourceBackup {
  readonly bytes: Uint8Array;
  readonly line: Line;
}

interface WorldOptions {
  readonly members?: number;
  readonly config?: Partial<MemberConfig>;
  readonly ships?: boolean;
  /** False for thousands of keys or revisions: the keys at each revision are not kept. */
  readonly isRecorded?: boolean;
}

export class FollowWorld implements LinkWorld {
  readonly world: SimulatedClock = new SimulatedClock();
  readonly log: LogRing = new LogRing();
  readonly random: SeededRandom;
  readonly sources: SimulatedNode[];
  readonly standby: SimulatedNode;
  readonly calls: string[] = [];
  readonly objects: Map<string, Uint8Array> = new Map();
  readonly archive: Archive = new Archive(new MemoryStore(this.objects));
  readonly meter: SourceMeter = new SourceMeter();
  readonly powerless: WeakSet<ProcessClock> = new WeakSet();
  isCut = false;
  bytesPerMs: number = Infinity;
  stockBytes: number | undefined = undefined;
  onServed: LinkWorld["onServed"] = undefined;
  /** A proxy that listens at {@link PROXY_URL}. */
  proxy: ProxyOptions | undefined = undefined;
  /** The members that the standby has no route to. */
  readonly hidden: Set<string> = new Set();
  password: string = ROOT_PASSWORD;
  readonly #isRecorded: boolean;
  readonly #network: SimulatedNetwork;
  readonly #lines: Line[] = [new Map([[1, ""]])];
  /** The revisions that the standby has served under each of its cluster IDs. */
  readonly #served = new Map<bigint, Line>();

  constructor(seed: number, options: WorldOptions = {}) {
    this.#isRecorded = options.isRecorded ?? true;
    const { world } = this;
    this.random = new SeededRandom(seed);
    this.#network = new SimulatedNetwork(world, this.random.fork());
    const names = ["s1", "s2", "s3"].slice(0, options.members ?? 1);
    const initialCluster = new Map(names.map((name) => [name, [`http://${name}:2380`]]));
    this.sources = names.map((name) => this.#source(name, { initialCluster }));
    this.standby = this.#node("standby", {
      follow: names.map((name) => `http://${name}:2379`),
      joinUser: "root",
      followLimits: { smallEventsMax: 3, requestBytesMax: 200 },
      ...options.config,
    });
    this.standby.onStart = ({ member }) => {
      if (!this.#served.has(member.clusterId)) this.#served.set(member.clusterId, new Map());
      const isCopy = (): boolean =>
        member.features.source !== undefined && standbyOf(member)!.status().problem !== PROMOTING;
      this.#record(member, this.#served.get(member.clusterId)!, isCopy);
      const writer = new StoreWriter(new MemoryStore(this.objects, () => sleep(member.clock, 5)));
      if (options.ships) member.features.add(new ContinuousBackup(member, this.standby.disk, { writer }));
    };
  }

  #node(name: string, config: Partial<MemberConfig>): SimulatedNode {
    const { world, log } = this;
    const small = { ...CONFIG, keysPerStep: 8, corruptCheckTimeMs: 0, heartbeatIntervalMs: 100, ...config };
    return new SimulatedNode({ name, world, log, random: this.random.fork(), diskLatencyMs: 2, config: small });
  }

  #source(name: string, config: Partial<MemberConfig>): SimulatedNode {
    const node = this.#node(name, config);
    this.#network.add(node);
    node.onStart = ({ member }) => this.#record(member, this.#lines.at(-1)!);
    return node;
  }

  /** A source with a few keys, and a standby that has them. */
  static async start(...options: ConstructorParameters<typeof FollowWorld>): Promise<FollowWorld> {
    const world = new FollowWorld(...options);
    await world.startSources();
    for (const key of ["a", "b", "c"]) await world.put(key, "first");
    world.startStandby();
    await world.untilEqual();
    return world;
  }

  #record(member: Member, line: Line, counts = (): boolean => true): void {
    if (!this.#isRecorded) return;
    const note = (): void => {
      const { store } = member.state;
      if (!counts()) return;
      const keys = keysText(store);
      assert.equal(
        line.get(store.revision) ?? keys,
        keys,
        `revision ${store.revision} of ${member.config.name} changed`,
      );
      line.set(store.revision, keys);
    };
    const notify = member.hub.notify.bind(member.hub);
    member.hub.notify = (events, revision) => {
      note();
      notify(events, revision);
    };
    member.onApplied.add(note);
  }

  assertOneLine(): void {
    for (const served of this.#served.values())
      assert.ok(
        this.#lines.some((line) => [...served].every(([revision, keys]) => line.get(revision) === keys)),
        "the standby has served only states of one history of the source",
      );
  }

  get leader(): Member | undefined {
    const leaders = this.sources.flatMap(({ alive, running }) =>
      alive && running!.member.isLeader ? running!.member : [],
    );
    return leaders.sort((a, b) => b.header.raftTerm - a.header.raftTerm)[0];
  }

  get copy(): Member {
    return this.standby.running!.member;
  }

  get status(): FollowStatus | undefined {
    return this.standby.running && standbyOf(this.standby.running.member)?.status();
  }

  logged(message: RegExp): number {
    return this.log.lines.filter((line) => line.node === "standby" && message.test(line.message)).length;
  }

  async until(condition: () => boolean, what: string, withinMs = 120_000): Promise<void> {
    const endMs = this.world.now() + withinMs;
    await this.world.runWhile(() => this.world.now() < endMs && !condition());
    assert.ok(condition(), `${what}: ${JSON.stringify(this.status)} ${this.standby.end}\n${this.log.text(15)}`);
  }

  startSource(node: SimulatedNode): void {
    void node.start({ network: memberNetwork(this.#network, node) });
  }

  async startSources(): Promise<void> {
    for (const node of this.sources) this.startSource(node);
    const isUp = (): boolean => this.sources.every(({ running }) => running?.member.isPublished);
    await this.until(() => isUp() && this.leader !== undefined, "the source starts");
  }

  /** Kills the standby and starts it again. */
  restartStandby(config: Partial<MemberConfig> = {}): void {
    this.standby.kill();
    this.startStandby(config);
  }

  /** If the start is refused, `standby.end` has the reason. */
  startStandby(config: Partial<MemberConfig> = {}): void {
    const { standby } = this;
    const environment = (usual: RepairEnvironment): RepairEnvironment => {
      const { process } = standby;
      const dial = async (endpoint: string): Promise<SourceLink> => {
        await sleep(process, this.isCut ? 3000 : 1);
        const node = this.sources.find(({ name }) => endpoint.includes(name));
        if (this.isCut) throw unavailable("dial timed out");
        if (endpoint === PROXY_URL && this.proxy !== undefined) return new SimulatedProxy(this, process, this.proxy);
        if (!node?.alive || this.hidden.has(node.name) || !node.running!.member.isPublished)
          throw unavailable("connection refused");
        return new SimulatedLink(this, process, node);
      };
      return { ...usual, sourceDialer: { dial, password: () => this.password } };
    };
    standby.start({ config, ports: { environment, isDialed: async () => false } }).catch((error: Error) => {
      standby.end = error;
    });
  }

  /** Proposes without running the clock. Rejects if the source has no leader, or refuses. */
  async propose(field: RequestField, request: Uint8Array): Promise<void> {
    const { proposer, state } = this.leader!;
    await proposer.request(field, request, { identity: state.auth.rootInfo() });
  }

  request(field: RequestField, request: Uint8Array): Promise<void> {
    return this.world.runUntil(this.propose(field, request));
  }

  put(key: string, value: string, lease = 0n): Promise<void> {
    return this.request(RequestField.Put, PutRequest.encode({ key: utf8(key), value: utf8(value), lease }));
  }

  /** Waits until the standby's keys, leases and users equal the source's. */
  async untilEqual(): Promise<void> {
    const isEqual = (): boolean => {
      const theirs = this.leader?.state;
      if (theirs === undefined || this.status?.state !== "following" || !this.copy.isPublished) return false;
      const own = this.copy.state;
      if (own.store.revision !== theirs.store.revision || own.lessor.size !== theirs.lessor.size) return false;
      if (!isDeepStrictEqual(leasesOf(own, "with keys"), leasesOf(theirs, "with keys"))) return false;
      return userChanges(loadAccounts(own.backend), loadAccounts(theirs.backend)).length === 0;
    };
    for (let i = 0; i < 1500 && !isEqual(); i++) await this.world.run(100);
    await this.until(isEqual, "the standby reaches its source", 0);
    assert.equal(keysText(this.copy.state.store), keysText(this.leader!.state.store));
    this.assertOneLine();
  }

  async backUpSource(): Promise<SourceBackup> {
    const { maintenance } = this.sources.find(({ running }) => running?.member === this.leader)!.running!;
    const line = this.#lines.at(-1)!;
    const save = async (): Promise<SourceBackup> => {
      const snapshot = await maintenance.snapshot();
      const parts: Uint8Array[] = [];
      for await (const piece of snapshot.chunks) parts.push(new Uint8Array(piece));
      snapshot.close();
      return { bytes: concatBytes([...parts, snapshot.digest()]), line };
    };
    return await this.world.runUntil(save());
  }

  /** Without a backup the source begins empty. Without a token it keeps its cluster ID, as under stock etcd. */
  async replaceSource(options: { backup?: SourceBackup; revisionBump?: number; token?: string } = {}): Promise<void> {
    const { backup, revisionBump = 0, token } = options;
    const line: Line = new Map([[1, ""]]);
    this.#lines.push(line);
    for (const node of this.sources) node.wipe();
    for (const node of backup === undefined ? [] : this.sources) {
      const restore = async (): Promise<void> => {
        const { name, disk, logger, config, peerUrls } = node;
        const file = await disk.open("backup.db", "create");
        await file.writev([backup!.bytes], 0);
        await file.close();
        await restoreSnapshot(
          { fileSystem: disk, clock: this.world, logger, resolve: async () => "10.0.0.1" },
          {
            ...{
              snapshotPath: "backup.db",
              name,
              dataDir: config.dataDir,
              walDir: "",
              peerURLs: peerUrls,
              revisionBump,
            },
            initialCluster: this.sources.map((each) => `${each.name}=${each.peerUrls.join()}`).join(),
            initialClusterToken: token ?? config.initialClusterToken,
          },
        );
      };
      await this.world.runUntil(restore());
    }
    let restoredRevision = 1;
    const [first] = this.sources as [SimulatedNode];
    const { onStart } = first;
    first.onStart = (running) => {
      first.onStart = onStart;
      restoredRevision = running.member.state.store.revision - revisionBump;
      onStart!(running);
    };
    await this.startSources();
    for (const [revision, keys] of backup?.line ?? []) if (revision <= restoredRevision) line.set(revision, keys);
  }

  /** Adds a member to the source, and then removes and stops another. */
  async replaceMember(old: SimulatedNode, name: string): Promise<void> {
    const peerUrls = [`http://${name}:2380`];
    const leading = (): SimulatedNode => this.sources.find(({ running }) => running?.member === this.leader)!;
    // A cluster refuses changes until its members have been connected for a while.
    await this.world.run(6000);
    await this.world.runUntil(
      leading().running!.cluster.addMember(createMember({ id: memberId(peerUrls, "", 1), peerURLs: peerUrls })),
    );
    const initialCluster = new Map([
      ...this.sources.map((node) => [node.name, [...node.peerUrls]] as const),
      [name, peerUrls],
    ]);
    const added = this.#source(name, { initialCluster, initialClusterState: "existing" });
    this.sources.push(added);
    this.startSource(added);
    await this.until(() => added.running?.member.isPublished === true, `${name} joins`);
    await this.world.run(6000);
    await this.world.runUntil(leading().running!.cluster.removeMember(old.running!.member.memberId));
    old.kill();
    this.sources.splice(this.sources.indexOf(old), 1);
    await this.until(() => this.leader !== undefined, "the source has a leader");
  }

  /**
   * Starts another one-member cluster with the first member's IDs, as happens with default flags. It is not in
   * `sources`.
   */
  async startTwin(): Promise<SimulatedNode> {
    const [{ name, config }] = this.sources as [SimulatedNode];
    const twin = this.#node(name, config);
    const line: Line = new Map([[1, ""]]);
    this.#lines.unshift(line);
    twin.onStart = ({ member }) => this.#record(member, line);
    void twin.start();
    await this.until(() => twin.running?.member.isPublished === true, "the twin starts");
    return twin;
  }

  /** `etcdctl follow promote` or `reset`, without running the clock. The call has the rights of root. */
  async command(
    name: "promote" | "reset",
    request: object = {},
    call: FakeCall = new FakeCall(),
  ): Promise<Record<string, unknown>> {
    const { methods, gate, member } = this.standby.running!;
    const { path } = name === "promote" ? FOLLOW_PROMOTE : FOLLOW_RESET;
    const method = methods.get(path)!;
    const { identify } = gate;
    gate.identify = (_call, settle) => settle(member.state.auth.rootInfo(), undefined);
    if (method.kind === "unary") method.handle(call, SnapshotResponse.encode({ blob: utf8(JSON.stringify(request)) }));
    gate.identify = identify;
    while (!call.ended) await sleep(member.clock, 10);
    return call.error === undefined
      ? JSON.parse(utf8Text(SnapshotResponse.decode(call.sent[0]!).blob))
      : { error: call.error.message };
  }
}

export function keysText(store: Store): string {
  const everything = RangeRequest.create({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });
  return executeRange(store, everything).kvs.map(latin1).join("\n");
}

/** The ID of each lease, with its TTL if it is one of `ttls`. */
export function leasesOf({ lessor }: Member["state"], ttls: "all" | "with keys"): Map<bigint, number> {
  const leases = wholeJob(lessor.list(1000));
  return new Map(leases.map(({ id, keys, ttlSeconds }) => [id, ttls === "all" || keys?.size ? ttlSeconds : 0]));
}

function standbyOf(member: Member): Standby | undefined {
  return member.features.source as Standby | undefined;
}
