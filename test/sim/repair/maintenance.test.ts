/** Automatic maintenance with its real timings. SIM_SEED and SIM_SEEDS choose the runs under faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmAction, AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import type { MaintenanceAction } from "../../../src/etcd/member/metrics/maintenance-metrics.ts";
import { RevisionAges } from "../../../src/etcd/state/usage/revision-ages.ts";
import { QuotaAlarm } from "../../../src/features/quota/quota-alarm.ts";
import { damageText, dropChecksums } from "../bit-rot.ts";
import { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { compact, put, requestPut } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";
import { logged, stateOf } from "./runaway-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 1);
const QUOTA_BYTES = 1_000_000;
const MINUTE_MS = 60_000;

type Story = (cluster: RepairCluster, node: SimulatedNode) => Promise<void>;

function simulate(
  story: Story,
  { members = 1, seed = 1, ...flags }: { members?: number; seed?: number } & Partial<MemberConfig> = {},
): Promise<void> {
  const config = {
    quotaBackendBytes: QUOTA_BYTES,
    features: DEFAULT_SERVER_CONFIG.features,
    purgeMs: 30_000,
    ...flags,
  };
  const cluster = new RepairCluster({ seed, members, config });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    await story(cluster, cluster.leader!);
  });
}

const isAlarmed = (node: SimulatedNode): boolean => stateOf(node).alarms.isRaised(AlarmType.NOSPACE);
const count = (node: SimulatedNode, action: MaintenanceAction): number =>
  node.running!.member.metrics.maintenance.actions.get(action)!;

/** Writes until the alarm is raised, or the file has `bytes`. */
async function fill(
  cluster: RepairCluster,
  node: SimulatedNode,
  { keys = 1, bytes = Number.POSITIVE_INFINITY } = {},
): Promise<void> {
  for (let i = 0; !isAlarmed(node) && stateOf(node).backend.sizeBytes < bytes; i++) {
    requestPut(node, `/registry/events/${i % keys}`, 7000).catch(() => undefined);
    await cluster.run(50);
  }
  await cluster.run(500);
}

async function setAlarm(
  cluster: RepairCluster,
  { running }: SimulatedNode,
  action: AlarmAction,
  alarm: AlarmType,
): Promise<void> {
  await cluster.await(
    running!.maintenance.alarm({ action, alarm, memberID: running!.member.memberId }, undefined),
    5000,
    "an alarm",
  );
}

async function restart(cluster: RepairCluster, node: SimulatedNode): Promise<void> {
  cluster.crash(node, true);
  cluster.start(node);
  await cluster.require("it restarts", () => cluster.isWhole);
}

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  test(`a full Kubernetes cluster becomes writable again under crashes and partitions (seed ${seed})`, () =>
    simulate(
      async (cluster, node) => {
        await put(cluster, node, "compact_rev_key", "0");
        await fill(cluster, node);
        await cluster.harm(MINUTE_MS);
        await cluster.requireWritable(2 * MINUTE_MS);
        await cluster.requireRepaired();
        assert.deepEqual(logged(cluster, "hashes differ"), []);
      },
      { members: 3, seed, rescueCompactionRetentionMs: 10_000 },
    ));
}

test("a rescue compaction keeps five minutes; without that rule the simulation fails", async (t) => {
  const story: Story = async (cluster, node) => {
    await put(cluster, node, "compact_rev_key", "0");
    const { revision } = stateOf(node).store;
    const startMs = cluster.world.now();
    await fill(cluster, node);
    await cluster.require("a compaction", () => stateOf(node).store.compactRevision > revision, 6 * MINUTE_MS);
    assert.ok(cluster.world.now() - startMs >= 5 * MINUTE_MS, "recent history was dropped");
    await cluster.requireWritable(MINUTE_MS);
    assert.equal(count(node, "compact"), logged(cluster, "compacted history as a rescue").length);
    assert.equal(count(node, "disarm"), 1);
  };
  await simulate(story);
  t.mock.method(RevisionAges.prototype, "sample", function (this: RevisionAges, _: number, revision: number) {
    this.expiredRevision = revision;
  });
  await assert.rejects(simulate(story), /recent history was dropped/);
});

test("non-Kubernetes history is kept by default, with an early warning; after a compaction the alarm clears within a minute", async () => {
  const story: Story = async (cluster, node) => {
    await fill(cluster, node, { bytes: 0.85 * QUOTA_BYTES });
    await cluster.require("a warning", () => logged(cluster, "set --auto-compaction-retention").length === 1);
    assert.ok(!isAlarmed(node));
    await fill(cluster, node);
    await cluster.run(6 * MINUTE_MS);
    assert.equal(stateOf(node).store.compactRevision, -1, "history was dropped");
    await compact(cluster, node, stateOf(node).store.revision);
    await cluster.requireWritable(MINUTE_MS);
  };
  await simulate(story);
  await assert.rejects(simulate(story, { rescueCompaction: "always" }), /history was dropped/);
});

test("live keys that fill the quota are named and cause no loop; a restart with a larger quota ends the alarm", () =>
  simulate(async (cluster, node) => {
    await put(cluster, node, "compact_rev_key", "0");
    await fill(cluster, node, { keys: 1000 });
    await cluster.run(7 * MINUTE_MS);
    assert.match(fieldText(logged(cluster, "live keys")[0]!.fields["largest-prefixes"]), /^\/registry\/events\/ \d/);
    const before = new Map(node.running!.member.metrics.maintenance.actions);
    await cluster.run(7 * MINUTE_MS);
    assert.deepEqual(node.running!.member.metrics.maintenance.actions, before);
    assert.ok(isAlarmed(node));
    cluster.flags.set(node, { quotaBackendBytes: 2 * QUOTA_BYTES });
    await restart(cluster, node);
    await cluster.requireWritable(MINUTE_MS);
  }));

test("an operator's alarms stay, even right after the quota's; without that rule the simulation fails", async (t) => {
  const story: Story = async (cluster, node) => {
    await fill(cluster, node);
    await setAlarm(cluster, node, AlarmAction.DEACTIVATE, AlarmType.NOSPACE);
    await setAlarm(cluster, node, AlarmAction.ACTIVATE, AlarmType.NOSPACE);
    await compact(cluster, node, stateOf(node).store.revision);
    await cluster.run(2 * MINUTE_MS);
    await restart(cluster, node);
    await cluster.run(MINUTE_MS);
    await setAlarm(cluster, node, AlarmAction.ACTIVATE, AlarmType.CORRUPT);
    await cluster.run(MINUTE_MS);
    assert.equal(stateOf(node).alarms.get(AlarmType.NONE).length, 2, "an operator's alarm was cleared");
    assert.match(fieldText(logged(cluster, "alarm remains")[0]!.fields.members), /\(n1\)/);
  };
  await simulate(story);
  t.mock.getter(QuotaAlarm.prototype, "raisedMs", () => 0);
  await assert.rejects(simulate(story), /an operator's alarm was cleared/);
});

test("members defragment before the quota, one after the other, and the leader last", () =>
  simulate(
    async (cluster, leader) => {
      await fill(cluster, leader, { bytes: 0.87 * QUOTA_BYTES });
      await compact(cluster, leader, stateOf(leader).store.revision);
      await cluster.run(3 * MINUTE_MS);
      const runs = logged(cluster, "defragmented automatically");
      assert.deepEqual(
        cluster.nodes.map((node) => count(node, "defragment")),
        [1, 1, 1],
      );
      assert.equal(runs[2]!.node, leader.name);
      assert.ok(runs[1]!.atMs - runs[0]!.atMs > 5000 && runs[2]!.atMs - runs[1]!.atMs > 5000);
      assert.deepEqual(logged(cluster, "raising alarm"), []);
    },
    { members: 3 },
  ));

test("no defragmentation starts on a nearly full disk; without that rule the simulation fails", async (t) => {
  const story: Story = async (cluster, node) => {
    await fill(cluster, node);
    await compact(cluster, node, stateOf(node).store.revision);
    const limit = cluster.world.setRepeating(100, () => {
      node.disk.capacityBytes = node.disk.usedBytes + 200_000;
    });
    await cluster.run(MINUTE_MS);
    assert.equal(count(node, "defragment"), 0, "the copy took the log's space");
    assert.match(fieldText(logged(cluster, "automatic maintenance failed")[0]!.fields.error), /free disk space/);
    assert.ok(node.running!.member.metrics.maintenance.failures > 0);
    limit.cancel();
    node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    await cluster.requireWritable(MINUTE_MS);
  };
  await simulate(story);
  t.mock.method(SimulatedDisk.prototype, "availableBytes", async () => Number.POSITIVE_INFINITY);
  await assert.rejects(simulate(story), /the copy took the log's space/);
});

test("every member reports differing hashes without an alarm, until the damaged member has repaired itself", () =>
  simulate(
    async (cluster, leader) => {
      const victim = cluster.nodes.find((node) => node !== leader)!;
      const reportsAfterCompaction = async (): Promise<boolean[]> => {
        await put(cluster, leader, "other", "value");
        await compact(cluster, leader, stateOf(leader).store.revision);
        await cluster.run(MINUTE_MS);
        return cluster.nodes.map(({ running }) => running!.member.metrics.maintenance.hasHashMismatch);
      };
      await put(cluster, leader, "key", "a value that rots");
      await cluster.run(1000);
      cluster.crash(victim, false);
      dropChecksums(victim.disk);
      assert.ok(damageText(victim.disk, "a value that rots") > 0);
      cluster.start(victim);
      await cluster.requireRepaired();
      assert.deepEqual(
        await reportsAfterCompaction(),
        cluster.nodes.map((node) => node !== victim),
      );
      assert.equal(logged(cluster, "repaired this member").length, 1);
      const named = logged(cluster, "hashes differ").map(({ fields }) => fieldText(fields["differing-member-ids"]));
      assert.deepEqual(named, Array(3).fill(victim.running!.member.memberId.toString(16)));
      assert.deepEqual(stateOf(leader).alarms.get(AlarmType.NONE), []);
      assert.deepEqual(await reportsAfterCompaction(), [false, false, false]);
    },
    { members: 3 },
  ));

/** A log field that holds a string or a list of strings. */
function fieldText(value: unknown): string {
  const parts = [value].flat();
  assert.ok(parts.every((part) => typeof part === "string"));
  return parts.join();
}
