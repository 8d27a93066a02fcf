/**
 * A cluster whose members are restored from different snapshots. It checks that all members that ever serve hold the
 * same data, by reading that data rather than by any hash.
 */

import { utf8 } from "../../../src/base/bytes.ts";
import {
  AuthRoleAddRequest,
  AuthUserAddRequest,
  CompactionRequest,
  KVService,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
} from "../../../src/base/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { MemberNetwork } from "../../../src/etcd/member/member-parts.ts";
import type { DataProof } from "../../../src/etcd/member/roles.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { restore, takeBackup } from "../backup.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { settled } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

export const CHANGES = ["key", "value", "lease", "other lease", "user", "role", "compaction"] as const;
export type Change = (typeof CHANGES)[number];

export interface Source {
  readonly backup: Uint8Array;
  readonly revision: number;
  readonly revisionBump?: number;
}

const LEASE_TTL_SECONDS = 100_000;

export class ProvingCluster extends RepairCluster {
  /** Members that behave like etcd: they serve without a proof, and offer no summary. */
  readonly stock: Set<SimulatedNode> = new Set();
  /** The method of each repair, by node. */
  readonly repairs: string[] = [];
  /** What the first serving member held, by topic. */
  readonly #served = new Map<string, string>();
  #changes = 0;
  #lease = 1n;

  constructor(seed: number, members: number, config: Partial<MemberConfig> = {}) {
    const { features } = DEFAULT_SERVER_CONFIG;
    super({ seed, members, config: { autoBootstrap: false, features, compactHashCheckTimeMs: 1e9, ...config } });
    const add = this.log.add.bind(this.log);
    this.log.add = (line) => {
      if (line.message === "repaired this member") this.repairs.push(`${line.node} ${line.fields.method as string}`);
      add(line);
    };
  }

  protected override onStarted(node: SimulatedNode, { member }: RunningMember): void {
    if (this.stock.has(node)) skipProof(member.features.proof);
  }

  protected override networkOf(node: SimulatedNode): MemberNetwork {
    const network = super.networkOf(node);
    const summary = network.requests.stateSummary.bind(network.requests);
    network.requests.stateSummary = async (urls, target, request) => {
      const isStock = this.stock.has(this.network.nodeAt(urls)!);
      const response = await summary(urls, target, isStock ? { index: 1, hashesKeys: false } : request);
      return isStock ? "unsupported" : response;
    };
    return network;
  }

  serves({ alive, running }: SimulatedNode): boolean {
    return (
      alive && running!.member.isPublished && running!.member.features.refuseCall(KVService.range.path) === undefined
    );
  }

  get serving(): SimulatedNode[] {
    return this.nodes.filter((node) => this.serves(node));
  }

  async propose(field: RequestField, request: Uint8Array): Promise<void> {
    await this.await(this.serving[0]!.running!.member.proposer.request(field, request), 10_000, "a request");
  }

  /** Makes one change, and saves a snapshot. */
  async snapshotAfter(change: Change): Promise<Source> {
    const count = String(++this.#changes).padStart(4, "0");
    const { store } = this.serving[0]!.running!.member.state;
    if (change === "key" || change === "value") {
      const key = utf8(change === "key" ? `old${count}` : "old");
      await this.propose(RequestField.Put, PutRequest.encode(PutRequest.create({ key, value: utf8(count) })));
    } else if (change === "user") {
      const request = AuthUserAddRequest.create({ name: count, options: { noPassword: true } });
      await this.propose(RequestField.AuthUserAdd, AuthUserAddRequest.encode(request));
    } else if (change === "role")
      await this.propose(RequestField.AuthRoleAdd, AuthRoleAddRequest.encode({ name: count }));
    else if (change === "compaction") {
      const revision = Math.max(store.compactRevision, 1) + 1;
      await this.propose(RequestField.Compaction, CompactionRequest.encode({ revision, physical: false }));
    } else {
      if (change === "other lease")
        await this.propose(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: this.#lease }));
      await this.propose(
        RequestField.LeaseGrant,
        LeaseGrantRequest.encode({ id: ++this.#lease, ttl: LEASE_TTL_SECONDS }),
      );
    }
    await settled(this);
    return { backup: await takeBackup(this), revision: store.revision };
  }

  /** Restores each member from its source, and starts none. */
  async restoreAll(sources: readonly Source[]): Promise<void> {
    this.#served.clear();
    this.acknowledged.length = 0;
    for (const node of this.nodes) node.wipe();
    for (const [i, node] of this.nodes.entries()) {
      // The checkers of Raft and of the revisions assume one history.
      node.onStart = (running) => this.onStarted(node, running);
      const { backup, revisionBump = 0 } = sources[i]!;
      const fresh = Object.create(node, { process: { value: this.world }, logger: { value: node.logger } });
      await this.await(restore(this, fresh, { backup, revisionBump }), 10_000, "a restore");
    }
  }

  /** From now on, checks what the members serve. Stock members are left out, since nothing can stop them in time. */
  watchServedData(): void {
    this.world.setRepeating(20, () => {
      for (const node of this.serving.filter((each) => !this.stock.has(each)))
        for (const [topic, held] of this.#dataOf(node)) {
          if (!this.#served.has(topic)) this.#served.set(topic, held);
          const served = this.#served.get(topic);
          this.findings.check(
            held === served,
            () => `${node.name} serves ${topic} ${held}, and another served ${served}`,
          );
        }
    });
  }

  /** The restored data, which no later write changes, and the revision of the newest acknowledged key. */
  #dataOf({ running }: SimulatedNode): [topic: string, held: string][] {
    const { store, lessor, auth } = running!.member.state;
    const stored = (key: string): string => Buffer.from(store.get(key, store.revision) ?? []).toString("hex");
    const numbers = Array.from({ length: this.#changes + 2 }, (_, i) => i);
    const newest = this.acknowledged.slice(-1).filter((key) => stored(key) !== "");
    return [
      ["keys", ["old", ...numbers.map((i) => `old${String(i).padStart(4, "0")}`)].map(stored).join()],
      ["leases", numbers.filter((i) => lessor.has(BigInt(i))).join()],
      ["users and roles", `${auth.userNames().join()} / ${auth.roleNames().join()}`],
      ...newest.map((key): [string, string] => [key, stored(key)]),
    ];
  }

  /** Writes and compacts through any member that serves, until the result is cancelled. */
  keepBusy(): { cancel(): void } {
    let turns = 0;
    return this.world.setRepeating(150, () => {
      this.write();
      const member = this.serving[0]?.running?.member;
      if (member === undefined || ++turns % 12 !== 0) return;
      const request = CompactionRequest.encode({ revision: member.state.store.revision, physical: false });
      member.proposer.request(RequestField.Compaction, request).catch(() => undefined);
    });
  }

  async requireAllServe(): Promise<void> {
    await this.require("all members serve", () => this.serving.length === this.nodes.length);
    await this.requireRepaired();
  }
}

/** Runs `story` on a cluster that has some keys and a lease. */
export function proving(cluster: ProvingCluster, story: (cluster: ProvingCluster) => Promise<void>): Promise<void> {
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.require("all members vote", () => cluster.isWhole);
    await cluster.propose(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id: 1n, ttl: LEASE_TTL_SECONDS }));
    for (let i = 0; i < 8; i++)
      await cluster.propose(
        RequestField.Put,
        PutRequest.encode(PutRequest.create({ key: utf8("old"), value: utf8("0000") })),
      );
    await story(cluster);
  });
}

/** Two sources that differ in one way. A bump gives different values the same revision and the same size. */
export async function twoSources(cluster: ProvingCluster, change: Change | "bump"): Promise<[Source, Source]> {
  const older = await cluster.snapshotAfter("key");
  if (change === "bump") return [older, { ...older, revisionBump: 1000 }];
  const newer = await cluster.snapshotAfter(change);
  if (change !== "value") return [older, newer];
  return [
    { ...older, revisionBump: 1000 - older.revision },
    { ...newer, revisionBump: 1000 - newer.revision },
  ];
}

/** Makes a member compare nothing at the start, as etcd does. */
function skipProof(proof: DataProof): void {
  Object.assign(proof, { prove: async () => true, untilCompared: async () => undefined });
  Object.defineProperty(proof, "isUnproven", { value: false });
}
