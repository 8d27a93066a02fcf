/** Growth, replacement, recovery and a full quota under a kube-apiserver that is never restarted. */
import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../../src/client/index.ts";
import { etcdutl } from "../../support/etcdutl.ts";
import { poller } from "../../support/until.ts";
import { ProcessCluster, type ProcessMember } from "../process-cluster.ts";
import { absent, missing } from "../reference.ts";
import { ControlPlane } from "./control-plane.ts";

const skip = absent("kube-apiserver", "kubectl") || missing("etcd");
const LIMIT_MS = 180_000;

async function apiServer(t: TestContext, cluster: ProcessCluster, args: readonly string[] = []): Promise<ControlPlane> {
  let plane: ControlPlane | undefined;
  t.after(async () => {
    await plane?.close();
    await cluster.close();
  });
  const etcdServers = cluster.members.map(({ url }) => url);
  plane = await ControlPlane.start({
    folder: join(cluster.folder, "plane"),
    etcdServers,
    args,
    withoutControllers: true,
  });
  await plane.until("the namespace exists", ["get", "namespace", "default"], () => true);
  return plane;
}

/** Polls slowly: each attempt may start a kubectl. */
const eventually = poller({ limitMs: LIMIT_MS, intervalMs: 2000 });

describe("self-repair under Kubernetes", { concurrency: true, skip }, () => {
  for (const kind of ["real", "ours"] as const) {
    test(`one member grows to three, one is wiped, two are lost and recovered (leader: ${kind})`, async (t) => {
      const flagsOf = (at: number): string[] => (at === 0 ? [] : [`--join=${first.url}`, "--join-replace"]);
      // A stalled machine must not move the leadership.
      const cluster = await ProcessCluster.start([kind], { flagsOf, flags: ["--election-timeout=5000"] });
      const first: ProcessMember = cluster.members[0]!;
      const others = [await cluster.plan("ours"), await cluster.plan("ours")];
      const plane = await apiServer(t, cluster);
      const acknowledged: string[] = [];
      let attempts = 0;
      const write = (): boolean => {
        const name = `map-${attempts++}`;
        return plane.kubectl(["create", "configmap", name]).code === 0 && acknowledged.push(name) > 0;
      };
      const startAndVote = async (members: readonly ProcessMember[]): Promise<void> => {
        for (const member of members) cluster.spawn(member, "new", [member]);
        const serves = (member: ProcessMember): boolean =>
          cluster.log(member).split("--- starts").at(-1)!.includes("ready to serve client");
        await eventually("the members vote", () => write() && members.every(serves));
        assert.equal((await cluster.ready(LIMIT_MS)).name, first.name);
        await using client = new EtcdClient({ endpoints: first.url });
        assert.deepEqual(
          (await client.cluster.list()).members.map(({ isLearner }) => isLearner),
          [false, false, false],
        );
      };
      const lose = async (member: ProcessMember): Promise<void> => {
        await cluster.stop(member, "SIGKILL");
        rmSync(member.dataDir, { recursive: true });
      };

      await startAndVote(others);

      const wiped = others[0]!;
      const oldId = wiped.id;
      await lose(wiped);
      await startAndVote([wiped]);
      assert.notEqual(wiped.id, oldId);

      await cluster.hashes(LIMIT_MS);
      await Promise.all(others.map(lose));
      await cluster.stop(first, "SIGKILL");
      renameSync(first.dataDir, `${first.dataDir}.old`);
      const identity = [`--name=${first.name}`, `--initial-advertise-peer-urls=${first.address.peerUrl}`];
      const recovery = await etcdutl(
        "recover",
        `${first.dataDir}.old`,
        `--data-dir=${first.dataDir}`,
        ...identity,
        "--yes",
      );
      assert.equal(recovery.code, 0, recovery.stderr);
      cluster.spawn(first, "new", [first]);
      await cluster.ready(LIMIT_MS);
      await startAndVote(others);

      const hasAll = (listed: string): boolean => acknowledged.every((name) => listed.includes(`/${name}\n`));
      await plane.until("every acknowledged write is listed", ["get", "configmaps", "-o", "name"], hasAll);
      assert.equal(new Set((await cluster.hashes(LIMIT_MS)).hashes).size, 1);
      t.diagnostic(`${acknowledged.length} of ${attempts} writes succeeded`);
    });
  }

  test("churn that hits a small quota becomes writable again with no operator, under an etcd leader", async (t) => {
    // The default of five minutes is tested in the simulator.
    const small = ["--quota-backend-bytes=6000000", "--rescue-compaction-retention=2s"];
    const cluster = await ProcessCluster.start(["real", "ours", "ours"], { flagsOf: (at) => (at === 0 ? [] : small) });
    const plane = await apiServer(t, cluster, ["--etcd-compaction-interval=20s"]);
    await cluster.moveLeader(cluster.members[0]!, LIMIT_MS);
    await using client = new EtcdClient({ endpoints: cluster.endpoints });
    plane.must(["create", "configmap", "churn"]);
    await eventually("the API server compacts", async () => (await client.get("compact_rev_key")) !== undefined);
    for (let round = 0; ; round++) {
      assert.ok(round < 100, "the quota is reached");
      const data = { text: String(round).padEnd(900_000, "x") };
      const object = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "churn" }, data });
      const { stderr } = plane.kubectl(["replace", "--validate=false", "-f", "-"], object);
      if (stderr.includes("database space exceeded")) break;
      await delay(100);
    }
    let attempts = 0;
    await eventually(
      "writes work again",
      () => plane.kubectl(["create", "configmap", `after-${attempts++}`]).code === 0,
    );
    const logs = cluster.members.map((member) => cluster.log(member));
    for (const line of ["compacted history as a rescue", "defragmented automatically", "cleared this member's NOSPACE"])
      assert.ok(logs.join().includes(line), line);
    assert.doesNotMatch(logs[0]!, /starting defragment/);
  });
});
