/** The program with --initial-cluster-state=auto, through the life of a StatefulSet. */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { freePort } from "../support/free-port.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 120_000;

async function threeMembers(
  t: TestContext,
  flagsOf: (at: number) => string[],
): Promise<{ cluster: ProcessCluster; client: EtcdClient }> {
  const cluster = await ProcessCluster.start(["ours", "ours", "ours"], {
    flags: ["--initial-cluster-state=auto"],
    flagsOf,
  });
  const client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: LIMIT_MS });
  t.after(() => Promise.all([client.close(), cluster.close()]));
  await client.put("key", "value");
  return { cluster, client };
}

async function restart(
  cluster: ProcessCluster,
  members: readonly ProcessMember[],
  data: "kept" | "wiped",
): Promise<void> {
  await Promise.all(members.map((member) => cluster.stop(member, "SIGKILL")));
  for (const member of members) {
    if (data === "wiped") rmSync(member.dataDir, { recursive: true });
    cluster.spawn(member, "new");
  }
}

describe("--initial-cluster-state=auto", { concurrency: true, skip: SKIP_WITHOUT_PROGRAM }, () => {
  test("three members grow to five, and survive a full restart", async (t) => {
    const { cluster, client } = await threeMembers(t, () => []);
    assert.ok(!existsSync(join(cluster.members[0]!.dataDir, "bootstrap.json")));
    for (const member of [await cluster.plan("ours"), await cluster.plan("ours")]) cluster.spawn(member, "new");
    await cluster.ready(LIMIT_MS);
    const { members } = await client.cluster.list({ linearizable: true });
    assert.deepEqual(
      members.map(({ isLearner }) => isLearner),
      Array(5).fill(false),
    );
    await restart(cluster, cluster.members, "kept");
    await cluster.ready(LIMIT_MS);
    assert.deepEqual((await client.cluster.list({ linearizable: true })).members, members);
    assert.equal((await client.get("key"))?.value, "value");
  });

  test("two wiped members of three wait: they are alive, not ready, and say why", async (t) => {
    const metricsUrl = `http://127.0.0.1:${await freePort()}`;
    const { cluster } = await threeMembers(t, (at) => (at === 0 ? [`--listen-metrics-urls=${metricsUrl}`] : []));
    await cluster.stop(cluster.members[2]!, "SIGKILL");
    const wiped = cluster.members.slice(0, 2);
    await restart(cluster, wiped, "wiped");
    const lastLine = (member: ProcessMember): string => cluster.log(member).trimEnd().split("\n").at(-1)!;
    await until(() => wiped.every((member) => lastLine(member).includes("m2 does not respond")), "both wait", LIMIT_MS);
    assert.equal((await fetch(`${metricsUrl}/livez`)).status, 200);
    assert.equal((await fetch(`${metricsUrl}/readyz`)).status, 503);
    for (const member of wiped) {
      await cluster.stop(member, "SIGTERM");
      assert.ok(!existsSync(join(member.dataDir, "member/wal")));
    }
  });
});
