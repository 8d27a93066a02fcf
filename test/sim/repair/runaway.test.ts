/** The quota guard, through the gRPC handlers and with its real timings. SIM_SEED and SIM_SEEDS choose the runs under faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { QuotaGuard } from "../../../src/core/space/quota-guard.ts";
import type { UnaryMethod } from "../../../src/net/transport/grpc/server-call.ts";
import { AlarmType, DeleteRangeRequest, TxnRequest } from "../../../src/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/server/default-config.ts";
import type { MemberConfig } from "../../../src/server/member-config.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { assertUsageEqualsScan } from "../../support/usage-scan.ts";
import { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { SimulatedRequests } from "../peer-requests.ts";
import { supervise } from "../scenario.ts";
import { put, settled } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 1);
const QUOTA_BYTES = 2_000_000;
const LIMIT_BYTES = 1.25 * QUOTA_BYTES;
const OBJECT_BYTES = 5000;
/** The writes of one commit, and the pages that it copies. */
const OVERSHOOT_BYTES = 80_000;
const MINUTE_MS = 60_000;
const WIDGETS = "/registry/example.com/widgets/";
const NO_SPACE = "etcdserver: mvcc: database space exceeded";

const stateOf = (node: SimulatedNode) => node.running!.member.state;
const isRestricting = (node: SimulatedNode): boolean => stateOf(node).admission!.guard!.isRestricting;
const logged = (cluster: RepairCluster, text: string) =>
  cluster.log.lines.filter(({ message }) => message.includes(text));

/** The clients of a control plane. */
class Clients {
  /** The calls by resource. A call whose member crashed never finishes. */
  readonly calls = new Map<string, FakeCall[]>();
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

  async outcome(call: FakeCall): Promise<string> {
    await this.#cluster.require("a response", () => call.finished, 10_000);
    return call.error?.message ?? "ok";
  }

  /** Repeats a write until the result's `cancel()`. */
  every(periodMs: number, write: (round: number) => void): { cancel(): void } {
    let round = 0;
    return this.#cluster.world.setRepeating(periodMs, () => write(round++));
  }

  renewLeases(): { cancel(): void } {
    return this.every(500, (round) => this.put("/registry/leases/", `nodes/${round % 5}`, "x".repeat(300)));
  }

  grow(resource = WIDGETS): { cancel(): void } {
    return this.every(70, (round) => this.put(resource, `ns/${round}`, "x".repeat(OBJECT_BYTES)));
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
    for (const node of serving)
      this.largestFileBytes = Math.max(this.largestFileBytes, stateOf(node).backend.sizeBytes);
    const { methods } = serving[random.integer(serving.length)]!.running!;
    (methods.get(`/etcdserverpb.KV/${method}`) as UnaryMethod).handle(call, request);
    return call;
  }
}

type Story = (cluster: RepairCluster, clients: Clients) => Promise<void>;
type Options = { members?: number; seed?: number; isKubernetes?: boolean } & Partial<MemberConfig>;

function simulate(story: Story, { members = 1, seed = 1, isKubernetes = true, ...flags }: Options = {}): Promise<void> {
  const config = {
    quotaBackendBytes: QUOTA_BYTES,
    features: DEFAULT_SERVER_CONFIG.features,
    purgeMs: 30_000,
    rescueCompactionRetentionMs: 20_000,
    ...flags,
  };
  const cluster = new RepairCluster({ seed, members, config });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    if (isKubernetes) await put(cluster, cluster.leader!, "compact_rev_key", "0");
    await story(cluster, new Clients(cluster));
  });
}

/** Deletes each widget as the API server does one with two finalizers, and retries what is refused. */
async function deleteWidgets(cluster: RepairCluster, clients: Clients): Promise<void> {
  const marked = (finalizers: string): string =>
    `{"metadata":{"deletionTimestamp":"2027-01-01T00:00:00Z","finalizers":${finalizers}}}`.padEnd(OBJECT_BYTES + 70);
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

async function requireAdmitted(cluster: RepairCluster, clients: Clients): Promise<void> {
  await cluster.require("the restriction ends", () => !cluster.nodes.some(isRestricting));
  assert.equal(await clients.outcome(clients.put(WIDGETS, "ns/new", "x")), "ok");
  assert.equal(await clients.outcome(clients.put("/registry/events/", "ns/new", "x")), "ok");
}

async function requireConsistent(cluster: RepairCluster): Promise<void> {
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

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  test(`a resource grows without end under crashes, partitions and snapshots, and is cured (seed ${seed})`, () =>
    simulate(
      async (cluster, clients) => {
        const writers = [clients.renewLeases(), clients.grow()];
        await cluster.harm(MINUTE_MS);
        await cluster.requireRepaired();
        await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 0);
        cluster.wipe(cluster.nodes.find((node) => node !== cluster.leader)!);
        await cluster.requireRepaired();
        assert.notDeepEqual(logged(cluster, "applied snapshot"), [], "a member installed a snapshot");
        writers[1]!.cancel();
        assert.ok(clients.largestFileBytes < LIMIT_BYTES + OVERSHOOT_BYTES, `${clients.largestFileBytes}`);
        await settled(cluster);
        await deleteWidgets(cluster, clients);
        await requireAdmitted(cluster, clients);
        writers[0]!.cancel();
        await requireConsistent(cluster);
        assert.deepEqual(clients.refusals("/registry/leases/"), []);
        assert.deepEqual(logged(cluster, "raising alarm"), []);
        // The cure's compactions copy pages, which may extend the file until the next defragmentation.
        assert.ok(clients.largestFileBytes < 1.5 * QUOTA_BYTES, `${clients.largestFileBytes}`);
      },
      { members: 3, seed },
    ));
}

test("only the culprit and events are refused, with no loop of maintenance; without the guard the simulation fails", async (t) => {
  const story: Story = async (cluster, clients) => {
    clients.renewLeases();
    const runaway = clients.grow();
    await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 0);
    await cluster.run(MINUTE_MS);
    const before = logged(cluster, "defragmented").length;
    await cluster.run(5 * MINUTE_MS);
    assert.deepEqual(clients.refusals("/registry/leases/"), [], "a lease renewal failed");
    assert.ok(logged(cluster, "defragmented").length - before <= 1, "defragmentations repeat");
    // The renewals write a fortieth of the quota every 75 s.
    assert.ok(logged(cluster, "as a rescue").length <= 5, "compactions repeat");
    assert.match(clients.refusals(WIDGETS).at(-1)!, /exceeded: \/registry\/example.com\/widgets\/ holds 9\d% /);
    assert.match(await clients.outcome(clients.put("/registry/events/", "ns/a", "x")), /refused .*widgets/);
    assert.equal(await clients.outcome(clients.put("/registry/deployments/", "ns/a", "x")), "ok");
    assert.equal(await clients.outcome(clients.put("", "compact_rev_key", "1")), "ok");
    assert.equal(logged(cluster, "the quota is reached").length, 1);
    runaway.cancel();
    await deleteWidgets(cluster, clients);
    await requireAdmitted(cluster, clients);
    const restrictions = logged(cluster, "the quota is reached").length;
    await cluster.run(2 * MINUTE_MS);
    assert.equal(logged(cluster, "the quota is reached").length, restrictions);
    assert.deepEqual(logged(cluster, "raising alarm"), []);
  };
  await simulate(story);
  t.mock.method(QuotaGuard.prototype, "refuses", () => false);
  await assert.rejects(simulate(story), /a lease renewal failed/);
});

test("one object that is rewritten without end is refused until its history has expired", () =>
  simulate(
    async (cluster, clients) => {
      clients.renewLeases();
      const runaway = clients.every(40, () => clients.put(WIDGETS, "ns/big", "x".repeat(OBJECT_BYTES)));
      await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 20);
      assert.match(clients.refusals(WIDGETS)[0]!, /widgets\/ holds 9\d% of the data \(5.0 kB live, [\d.]+ MB history/);
      await deleteWidgets(cluster, clients);
      runaway.cancel();
      await requireAdmitted(cluster, clients);
      assert.deepEqual(clients.refusals("/registry/leases/"), []);
      assert.deepEqual(logged(cluster, "raising alarm"), []);
    },
    { members: 3 },
  ));

test("a second runaway is refused too; many small ones use up the reserve, and NOSPACE stops them at its end", () =>
  simulate(async (cluster, clients) => {
    const first = clients.grow();
    await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 0);
    first.cancel();
    clients.grow("/registry/secrets/");
    await cluster.require("a second refusal", () => clients.refusals("/registry/secrets/").length > 0);
    assert.match(clients.refusals("/registry/secrets/")[0]!, /exceeded: \/registry\/secrets\/ holds/);
    assert.deepEqual(logged(cluster, "raising alarm"), []);
    clients.every(70, (round) => clients.put(`/registry/kind${round}/`, "a", "x".repeat(OBJECT_BYTES)));
    await cluster.require("the alarm", () => stateOf(cluster.leader!).alarms.isRaised(AlarmType.NOSPACE));
    await cluster.run(10_000);
    assert.ok(clients.largestFileBytes < LIMIT_BYTES + OVERSHOOT_BYTES, `${clients.largestFileBytes}`);
    assert.equal(await clients.outcome(clients.put("/registry/leases/", "a", "x")), NO_SPACE);
  }));

const alarmAtQuota: Story = async (cluster, clients) => {
  await cluster.run(5000);
  clients.grow();
  await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 10);
  assert.deepEqual(new Set(clients.refusals(WIDGETS)), new Set([NO_SPACE]));
  assert.ok(stateOf(cluster.leader!).alarms.isRaised(AlarmType.NOSPACE));
  assert.ok(clients.largestFileBytes < QUOTA_BYTES + OVERSHOOT_BYTES, `${clients.largestFileBytes}`);
};

test("without compact_rev_key, or with --quota-guard=never, NOSPACE comes at the quota; 'always' needs no key", async () => {
  await simulate(alarmAtQuota, { isKubernetes: false });
  await simulate(alarmAtQuota, { quotaGuard: "never" });
  await assert.rejects(simulate(alarmAtQuota, { isKubernetes: false, quotaGuard: "always" }), /widgets\/ holds/);
});

test("beside a member that answers as etcd does, NOSPACE comes at the quota", async (t) => {
  t.mock.method(SimulatedRequests.prototype, "renewLeases", async () => undefined);
  await simulate(alarmAtQuota, { members: 3 });
});

test("a member that is down from the start counts as etcd after a minute, until it answers", () =>
  simulate(
    async (cluster) => {
      const [restarted, absent] = cluster.nodes as [SimulatedNode, SimulatedNode];
      const reserveBytes = (): number => stateOf(restarted).admission!.guard!.reserveBytes;
      await settled(cluster);
      for (const node of [restarted, absent]) cluster.crash(node, false);
      cluster.start(restarted);
      await cluster.run(MINUTE_MS / 2);
      assert.equal(reserveBytes(), QUOTA_BYTES / 4);
      await cluster.run(MINUTE_MS);
      assert.equal(reserveBytes(), 0);
      cluster.start(absent);
      await cluster.require("the reserve is back", () => reserveBytes() > 0, MINUTE_MS);
    },
    { members: 3 },
  ));

test("without disk space for a reserve, NOSPACE comes at the quota", async (t) => {
  t.mock.method(SimulatedDisk.prototype, "availableBytes", async () => 1000);
  await simulate(alarmAtQuota);
});

test("a prefix quota holds on three members and after a restart, and a deletion frees it at once", () =>
  simulate(
    async (cluster, clients) => {
      const write = async (name: string): Promise<string> => {
        await settled(cluster);
        return await clients.outcome(clients.put("/a/", name, "x".repeat(30_000)));
      };
      for (const name of ["1", "2", "3"]) assert.equal(await write(name), "ok");
      for (const node of cluster.nodes) {
        cluster.crash(node, true);
        cluster.start(node);
        await cluster.requireRepaired();
      }
      assert.match(await write("4"), /exceeded: \/a\/ holds 90 kB, .* --prefix-quota of 100 kB/);
      assert.equal(await write("3"), "ok");
      assert.equal(await clients.outcome(clients.put("/b/", "1", "x".repeat(30_000))), "ok");
      await clients.outcome(clients.delete("/a/", "1"));
      assert.equal(await write("4"), "ok");
      assert.equal(logged(cluster, "exceed a prefix quota").length, 1);
      await requireConsistent(cluster);
    },
    { members: 3, isKubernetes: false, prefixQuota: ["/a/=100kB"] },
  ));
