/**
 * The quota guard, through the gRPC handlers and with its real timings. SIM_SEED and SIM_SEEDS choose the runs under
 * faults.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import { AutoDefragmentation } from "../../../src/features/quota/auto-defragmentation.ts";
import { QuotaGuard } from "../../../src/features/quota/rules/quota-guard.ts";
import { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { SimulatedRequests } from "../peer-requests.ts";
import { settled } from "../serving-cluster.ts";
import {
  assertWithinReserve,
  compactOnce,
  deleteWidgets,
  fillWithLargeObjects,
  guardOf,
  LARGE_OBJECT_BYTES,
  logged,
  MINUTE_MS,
  NO_RESCUE,
  NO_SPACE,
  OBJECT_BYTES,
  OVERSHOOT_BYTES,
  QUOTA_BYTES,
  requireAdmitted,
  requireConsistent,
  type Story,
  simulate,
  stateOf,
  TWO_RUNAWAYS,
  WIDGETS,
} from "./runaway-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 1);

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
        await settled(cluster);
        await deleteWidgets(cluster, clients);
        await requireAdmitted(cluster, clients);
        writers[0]!.cancel();
        await requireConsistent(cluster);
        assert.deepEqual(clients.refusals("/registry/leases/"), []);
        assert.deepEqual(logged(cluster, "raising alarm"), []);
        assertWithinReserve(clients);
      },
      { members: 3, seed },
    ));

  test(`large objects are cured within the reserve, beside the API server's compactor (seed ${seed})`, () =>
    simulate(
      async (cluster, clients) => {
        const writers = [clients.renewLeases(), clients.compact()];
        await fillWithLargeObjects(cluster, clients);
        const earlier = clients.calls.get("compactions")?.length ?? 0;
        await deleteWidgets(cluster, clients, LARGE_OBJECT_BYTES);
        const compactions = clients.calls.get("compactions")!.slice(earlier);
        assert.ok(
          compactions.some(({ ended, error }) => ended && error === undefined),
          "the compactor succeeded",
        );
        await requireAdmitted(cluster, clients);
        for (const writer of writers) writer.cancel();
        await requireConsistent(cluster);
        for (const resource of ["/registry/leases/", "compact_rev_key", "compactions"])
          assert.deepEqual(clients.refusals(resource), []);
        assert.deepEqual(logged(cluster, "raising alarm"), []);
        assertWithinReserve(clients);
      },
      { members: 3, seed },
    ));
}

test("a compaction of large objects stays within the reserve, also under a pinned reader; without urgent runs it does not", async (t) => {
  const story =
    (isPinned: boolean): Story =>
    async (cluster, clients) => {
      clients.renewLeases();
      await fillWithLargeObjects(cluster, clients, TWO_RUNAWAYS);
      const reader = isPinned ? stateOf(cluster.leader!).backend.pinCommitted() : undefined;
      await compactOnce(cluster, clients);
      reader?.release();
      assertWithinReserve(clients);
      assert.deepEqual(clients.refusals("/registry/leases/"), []);
    };
  await simulate(story(false), NO_RESCUE);
  await simulate(story(true), NO_RESCUE);
  t.mock.method(AutoDefragmentation.prototype, "isUrgent", () => false);
  await assert.rejects(simulate(story(true), NO_RESCUE), /the file passed the reserve/);
});

test("a compaction finishes although its urgent defragmentations fail", (t) =>
  simulate(async (cluster, clients) => {
    clients.renewLeases();
    await fillWithLargeObjects(cluster, clients, TWO_RUNAWAYS);
    const { backend, store } = stateOf(cluster.leader!);
    let attempts = 0;
    t.mock.method(backend, "defragment", () => {
      if (store.compaction !== undefined) attempts++;
      return Promise.reject(new Error("no space"));
    });
    await compactOnce(cluster, clients);
    assert.ok(attempts >= 1 && attempts <= 4, `${attempts} attempts`);
    assert.notDeepEqual(logged(cluster, "automatic maintenance failed"), []);
  }, NO_RESCUE));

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
    // The history of the last deletions may leave so little room that the renewals reach the quota once more.
    await cluster.run(MINUTE_MS);
    const restrictions = logged(cluster, "the quota is reached").length;
    await cluster.run(2 * MINUTE_MS);
    assert.equal(logged(cluster, "the quota is reached").length, restrictions);
    assert.deepEqual(logged(cluster, "raising alarm"), []);
    assertWithinReserve(clients);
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
      assertWithinReserve(clients);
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
    assertWithinReserve(clients);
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

test("if one member responds as etcd does, NOSPACE is raised at the quota", async (t) => {
  t.mock.method(SimulatedRequests.prototype, "renewLeases", async () => undefined);
  await simulate(alarmAtQuota, { members: 3 });
});

test("a member that is down from the start counts as etcd after a minute, until it answers", () =>
  simulate(
    async (cluster) => {
      const [restarted, absent] = cluster.nodes as [SimulatedNode, SimulatedNode];
      const reserveBytes = (): number => guardOf(restarted)!.reserveBytes;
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
