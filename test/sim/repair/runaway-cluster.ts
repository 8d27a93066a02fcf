/**
 * A simulated cluster with a small quota and the clients of a Kubernetes control plane. Includes the steps to recover
 * from a "runaway": a resource that grows without limit.
 */

import assert from "node:assert/strict";
import { utf8 } from "../../../src/base/bytes.ts";
import {
  CompactionRequest,
  CompareTarget,
  DeleteRangeRequest,
  TxnRequest,
  TxnResponse,
} from "../../../src/base/proto/generated/rpc.ts";
import { BoltFile } from "../../../src/etcd/disk/bolt/bolt-file.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { MemberState } from "../../../src/etcd/member/member-state.ts";
import type { QuotaPolicy } from "../../../src/features/quota/feature.ts";
import type { QuotaGuard } from "../../../src/features/quota/rules/quota-guard.ts";
import type { UnaryMethod } from "../../../src/wire/grpc/server-call.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { assertUsageEqualsScan } from "../../support/usage-scan.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { put } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

export const QUOTA_BYTES = 2_000_000;
const LIMIT_BYTES = 1.25 * QUOTA_BYTES;
export const OBJECT_BYTES = 5000;
export const LARGE_OBJECT_BYTES: number = QUOTA_BYTES / 100;
/** The writes of one commit, and the pages that it copies. */
export const OVERSHOOT_BYTES = 80_000;
export const MINUTE_MS = 60_000;
export const WIDGETS = "/registry/example.com/widgets/";
export const NO_SPACE = "etcdserver: mvcc: database space exceeded";
/** Two runaway resources. The second takes a third of the reserve. */
export const TWO_RUNAWAYS: string[] = [WIDGETS, "/registry/secrets/"];
export const NO_RESCUE = { rescueCompaction: "never" } as const;

export const stateOf = (node: SimulatedNode): MemberState => node.running!.member.state;
const isRestricting = (node: SimulatedNode): boolean => guardOf(node)!.isRestricting;
export const logged = (cluster: RepairCluster, text: string): RepairCluster["log"]["lines"] =>
  cluster.log.lines.filter(({ message }) => message.includes(text));

/** The clients of a control plane. */
class Clients {
  /** The calls by resource. A call whose member crashed never finishes. */
  readonly calls: Map<string, FakeCall[]> = new Map();
  /** The largest database file of any member, after any commit. */
  largestFileBytes = 0;
  readonly #cluster: RepairCluster;

  constructor(cluster: RepairCluster) {
    this.#cluster = cluster;
  }

  put(resource: string, name: string, value: string): FakeCall {
    const success = [{ requestPut: { key: utf8(resource + name), value: utf8(value) } }];
    return this.#call(resource, "Txn", TxnRequest.encode({ success }));
  }

  delete(resource: string, name: string): FakeCall {
    return this.#call(resource, "DeleteRange", DeleteRangeRequest.encode({ key: utf8(resource + name) }));
  }

  compactTo(revision: number): FakeCall {
    return this.#call("compactions", "Compact", CompactionRequest.encode({ revision }));
  }

  async outcome(call: FakeCall): Promise<string> {
    await this.#cluster.require("a response", () => call.finished, 10_000);
    return call.error?.message ?? "ok";
  }

  /** Repeats a write until `cancel()` is called on the result. */
  every(periodMs: number, write: (round: number) => void): { cancel(): void } {
    let round = 0;
    return this.#cluster.world.setRepeating(periodMs, () => write(round++));
  }

  renewLeases(): { cancel(): void } {
    return this.every(500, (round) => this.put("/registry/leases/", `nodes/${round % 5}`, "x".repeat(300)));
  }

  grow(resource: string = WIDGETS, objectBytes: number = OBJECT_BYTES): { cancel(): void } {
    const periodMs = (70 * objectBytes) / OBJECT_BYTES;
    return this.every(periodMs, (round) => this.put(resource, `ns/${round}`, "x".repeat(objectBytes)));
  }

  /** The API server's compactor: every 20 s it claims a round, and then compacts to the revision of the one before. */
  compact(): { cancel(): void } {
    const key = utf8("compact_rev_key");
    let version = 1;
    let revision = 0;
    let claim: FakeCall | undefined;
    return this.every(1000, (second) => {
      if (claim?.sent[0] !== undefined) {
        const { header, succeeded } = TxnResponse.decode(claim.sent[0]);
        assert.ok(succeeded, "the compactor lost its round");
        if (revision > 0) this.compactTo(revision);
        [version, revision, claim] = [version + 1, header!.revision, undefined];
      }
      if (second % 20 > 0) return;
      const compare = [{ key, target: CompareTarget.VERSION, version }];
      const success = [{ requestPut: { key, value: utf8(`${revision}`) } }];
      claim = this.#call("compact_rev_key", "Txn", TxnRequest.encode({ compare, success }));
    });
  }

  refusals(resource: string): string[] {
    const messages = (this.calls.get(resource) ?? []).map(({ error }) => error?.message ?? "");
    return messages.filter((message) => message.startsWith(NO_SPACE));
  }

  #call(resource: string, method: string, request: Uint8Array): FakeCall {
    const { alive, random } = this.#cluster;
    const call = new FakeCall();
    if (!this.calls.has(resource)) this.calls.set(resource, []);
    this.calls.get(resource)!.push(call);
    const serving = alive.filter(({ running }) => running!.member.isPublished);
    if (serving.length === 0) return call;
    const { methods } = serving[random.integer(serving.length)]!.running!;
    (methods.get(`/etcdserverpb.KV/${method}`) as UnaryMethod).handle(call, request);
    return call;
  }
}

export type Story = (cluster: RepairCluster, clients: Clients) => Promise<void>;
type Options = { members?: number; seed?: number; isKubernetes?: boolean } & Partial<MemberConfig>;

export function simulate(
  story: Story,
  { members = 1, seed = 1, isKubernetes = true, ...flags }: Options = {},
): Promise<void> {
  const config = {
    quotaBackendBytes: QUOTA_BYTES,
    features: DEFAULT_SERVER_CONFIG.features,
    purgeMs: 30_000,
    rescueCompactionRetentionMs: 20_000,
    ...flags,
  };
  const cluster = new RepairCluster({ seed, members, config });
  const clients = new Clients(cluster);
  const { commit } = BoltFile.prototype;
  // A defragmentation can remove a peak between any two samples.
  BoltFile.prototype.commit = async function (this: BoltFile, ...parameters) {
    const times = await commit.apply(this, parameters);
    clients.largestFileBytes = Math.max(clients.largestFileBytes, this.sizeBytes);
    return times;
  };
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    if (isKubernetes) await put(cluster, cluster.leader!, "compact_rev_key", "0");
    await story(cluster, clients);
  }).finally(() => {
    BoltFile.prototype.commit = commit;
  });
}

export function assertWithinReserve({ largestFileBytes }: Clients): void {
  assert.ok(largestFileBytes < LIMIT_BYTES + OVERSHOOT_BYTES, `the file passed the reserve: ${largestFileBytes}`);
}

/** Deletes each widget as the API server does one with two finalizers, and retries what is refused. */
export async function deleteWidgets(
  cluster: RepairCluster,
  clients: Clients,
  objectBytes: number = OBJECT_BYTES,
): Promise<void> {
  const marked = (finalizers: string): string =>
    `{"metadata":{"deletionTimestamp":"2027-01-01T00:00:00Z","finalizers":${finalizers}}}`.padEnd(objectBytes + 70);
  const names: string[] = [];
  stateOf(cluster.leader!).store.index.scan(WIDGETS, `${WIDGETS}~`, Number.POSITIVE_INFINITY, ({ key, isLive }) => {
    if (isLive) names.push(key.slice(WIDGETS.length));
  });
  const endMs = cluster.world.now() + 20 * MINUTE_MS;
  for (const name of names) {
    for (const value of [marked('["a","b"]'), marked('["a"]')])
      while ((await clients.outcome(clients.put(WIDGETS, name, value))) !== "ok") {
        assert.ok(cluster.world.now() < endMs, "the cure is stuck");
        await cluster.run(1000);
      }
    assert.equal(await clients.outcome(clients.delete(WIDGETS, name)), "ok");
    await cluster.run(20);
  }
}

export async function fillWithLargeObjects(
  cluster: RepairCluster,
  clients: Clients,
  resources: string[] = [WIDGETS],
): Promise<void> {
  for (const resource of resources) {
    const runaway = clients.grow(resource, LARGE_OBJECT_BYTES);
    await cluster.require("a refusal", () => clients.refusals(resource).length > 0);
    runaway.cancel();
  }
}

/**
 * Compacts a one-member cluster. That removes the lease renewals between the objects, and so copies nearly every leaf.
 */
export async function compactOnce(cluster: RepairCluster, clients: Clients): Promise<void> {
  const { store } = stateOf(cluster.leader!);
  assert.equal(await clients.outcome(clients.compactTo(store.revision)), "ok");
  await cluster.require("the compaction ends", () => store.compaction === undefined);
  await cluster.run(1000);
}

export async function requireAdmitted(cluster: RepairCluster, clients: Clients): Promise<void> {
  await cluster.require("the restriction ends", () => !cluster.nodes.some(isRestricting));
  assert.equal(await clients.outcome(clients.put(WIDGETS, "ns/new", "x")), "ok");
  assert.equal(await clients.outcome(clients.put("/registry/events/", "ns/new", "x")), "ok");
}

export async function requireConsistent(cluster: RepairCluster): Promise<void> {
  const isQuiet = (): boolean => {
    const stores = cluster.nodes.map((node) => stateOf(node).store);
    const positions = new Set(stores.map(({ revision, compactRevision }) => `${revision} ${compactRevision}`));
    return positions.size === 1 && stores.every(({ compaction }) => compaction === undefined);
  };
  await cluster.require("the members are at one revision", isQuiet);
  for (const node of cluster.nodes) assertUsageEqualsScan(stateOf(node).store);
  const hashing = Promise.all(cluster.nodes.map(({ running }) => running!.maintenance.hashKv(0)));
  const hashes = await cluster.await(hashing, MINUTE_MS, "the hashes");
  assert.equal(new Set(hashes.map(({ hash }) => hash)).size, 1);
  assert.deepEqual(logged(cluster, "hashes differ"), []);
}

export function guardOf(node: SimulatedNode): QuotaGuard | undefined {
  return (node.running!.member.features.space as QuotaPolicy).limits.guard;
}
