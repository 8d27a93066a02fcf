/** The program with --initial-cluster-state=auto, through the life of a StatefulSet. */

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { temporaryFolder } from "../real/reference.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { freePort } from "../support/free-port.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { until } from "../support/until.ts";

const LIMIT_MS = 120_000;

async function threeMembers(
  t: TestContext,
  flagsOf: (at: number) => string[],
): Promise<{ cluster: ProcessCluster; client: EtcdClient }> {
  const cluster = ProcessCluster.empty({
    flags: ["--initial-cluster-state=auto"],
    flagsOf,
  });
  for (let i = 0; i < 3; i++) await cluster.plan("ours");
  for (const member of cluster.members) cluster.spawn(member, "new");
  const client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: LIMIT_MS });
  t.after(() => Promise.all([client.close(), cluster.close()]));
  await cluster.ready(LIMIT_MS);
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
    if (data === "wiped") {
      rmSync(member.dataDir, { recursive: true });
      mkdirSync(join(member.dataDir, "lost+found"), { recursive: true });
    }
    cluster.spawn(member, "new");
  }
}

describe("--initial-cluster-state=auto", { concurrency: true, skip: SKIP_WITHOUT_PROGRAM }, () => {
  test("three members grow to five, and survive a full restart", async (t) => {
    const { cluster, client } = await threeMembers(t, () => []);
    assert.doesNotMatch(readFileSync(join(cluster.members[0]!.dataDir, "member/record.json"), "utf8"), /"bootstrap"/);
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

  test("empty members restore the backup only if asked to; one wiped member rejoins and never restores", async (t) => {
    const archive = temporaryFolder("archive");
    const flags = [`--backup-url=${pathToFileURL(archive.path).href}`];
    const { cluster, client } = await threeMembers(t, () => flags);
    t.after(archive.remove);
    const first = cluster.members[0]!;
    const metrics = async ({ url }: ProcessMember): Promise<string> => (await fetch(`${url}/metrics`)).text();
    const writtenSeconds = Date.now() / 1000;
    await until(
      async () => {
        await delay(500);
        await client.put("tick", "");
        const pages = await Promise.all(cluster.members.map(metrics));
        return pages.some(
          (page) => Number(/^etcd_ts_backup_restorable_timestamp_seconds (.*)$/m.exec(page)?.[1]) > writtenSeconds,
        );
      },
      "the key is archived",
      LIMIT_MS,
    );

    await restart(cluster, cluster.members, "wiped");
    await until(() => first.unexpectedEnd === "1", "the first member refuses", LIMIT_MS);
    assert.match(cluster.log(first), /add --initial-cluster-from-backup/);

    flags.push("--initial-cluster-from-backup");
    await restart(cluster, cluster.members, "kept");
    await cluster.ready(LIMIT_MS);
    const { revision, hashes } = await cluster.hashes();
    assert.ok(revision > 1e9);
    assert.equal(new Set(hashes).size, 1);
    for (const member of cluster.members) assert.match(await metrics(member), /action="restore"} 1/);

    await restart(cluster, [first], "wiped");
    await cluster.ready(LIMIT_MS);
    assert.match(await metrics(first), /action="restore"} 0/);
    assert.equal((await client.get("key"))?.value, "value");
  });

  test("two wiped members of three wait and say why, until the third is recovered", async (t) => {
    const metricsUrl = `http://127.0.0.1:${await freePort()}`;
    const { cluster, client } = await threeMembers(t, (at) =>
      at === 0 ? [`--listen-metrics-urls=${metricsUrl}`] : [],
    );
    const survivor = cluster.members[2]!;
    await cluster.hashes(LIMIT_MS);
    await cluster.stop(survivor, "SIGKILL");
    const wiped = cluster.members.slice(0, 2);
    await restart(cluster, wiped, "wiped");
    const lastLine = (member: ProcessMember): string => cluster.log(member).trimEnd().split("\n").at(-1)!;
    await until(() => wiped.every((member) => lastLine(member).includes("m2 does not respond")), "both wait", LIMIT_MS);
    assert.equal((await fetch(`${metricsUrl}/livez`)).status, 200);
    assert.equal((await fetch(`${metricsUrl}/readyz`)).status, 503);

    for (const member of wiped) await cluster.stop(member, "SIGTERM");
    const { name, dataDir, address } = survivor;
    renameSync(dataDir, `${dataDir}.old`);
    const identity = [`--name=${name}`, `--initial-advertise-peer-urls=${address.peerUrl}`];
    const recovery = await etcdutl("recover", `${dataDir}.old`, `--data-dir=${dataDir}`, ...identity, "--yes");
    assert.equal(recovery.code, 0, recovery.stderr);
    await restart(cluster, cluster.members, "kept");
    await cluster.ready(LIMIT_MS);
    assert.equal((await client.get("key"))?.value, "value");
  });
});
