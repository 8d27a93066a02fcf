/** Three members, one of whose database is altered while it is stopped: each check of the cluster finds that member. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { withoutChecksums } from "../../support/page-checksums.ts";

const BEFORE = "a value that is the same everywhere";
const AFTER = "a value that is not same everywhere";

/** Writes a value, stops the member and changes that value in its database. */
async function alterDatabase(cluster: LocalCluster, at: number): Promise<void> {
  await using client = new EtcdClient({ endpoints: cluster.members.map((member) => member.clientUrl) });
  await client.put("shared", BEFORE);
  await cluster.settle();
  await cluster.stopMember(at);
  const path = join(cluster.members[at]!.dataDir, "member/snap/db");
  const bytes = await readFile(path);
  let found = 0;
  for (let i = bytes.indexOf(BEFORE); i >= 0; i = bytes.indexOf(BEFORE, i + 1)) {
    bytes.write(AFTER, i, "utf8");
    found++;
  }
  assert.ok(found > 0, "the value is in the database");
  await writeFile(path, withoutChecksums(bytes));
}

async function corruptMembers(cluster: LocalCluster, at: number): Promise<readonly bigint[]> {
  const { alarms } = cluster.members[at]!.server!.running.member.state;
  for (;;) {
    const raised = alarms.get(AlarmType.CORRUPT);
    if (raised.length > 0) return raised.map((alarm) => alarm.memberID);
    await wait(20);
  }
}

test("a restarted member with diverged data refuses to start, and compaction hashes identify it if it does start", async () => {
  const features = { ...DEFAULT_SERVER_CONFIG.features, CompactHashCheck: true, InitialCorruptCheck: true };
  const cluster = await LocalCluster.start(3, { features, compactHashCheckTimeMs: 200 });
  try {
    const id = cluster.members[1]!.server!.running.member.memberId;
    await cluster.stopMember(1);
    await cluster.startMember(1);
    await alterDatabase(cluster, 1);
    await assert.rejects(cluster.startMember(1), {
      name: "BootstrapError",
      message: `${id.toString(16)} found data inconsistency with peers`,
    });
    await cluster.startMember(1, { features: { ...features, InitialCorruptCheck: false } });
    await using client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl });
    const { revision } = (await client.put("another", "value")).header;
    await client.compact(Number(revision));
    assert.deepEqual(await corruptMembers(cluster, 0), [id]);
    await assert.rejects(client.put("refused", "value"), /corrupt cluster/);
  } finally {
    await cluster.close();
  }
});

test("compaction hashes without a majority are requested again before the whole cluster is blamed", async () => {
  const features = { ...DEFAULT_SERVER_CONFIG.features, CompactHashCheck: true };
  const cluster = await LocalCluster.start(3, { features, compactHashCheckTimeMs: 100 });
  try {
    const leader = cluster.members.findIndex((member) => member.server!.running.member.isLeader);
    const altered = (leader + 1) % 3;
    const late = (leader + 2) % 3;
    const id = cluster.members[altered]!.server!.running.member.memberId;
    await alterDatabase(cluster, altered);
    await cluster.startMember(altered);
    await cluster.stopMember(late);
    await using client = new EtcdClient({ endpoints: cluster.members[leader]!.clientUrl });
    const { revision } = (await client.put("another", "value")).header;
    await client.compact(Number(revision));
    await wait(400);
    await cluster.startMember(late);
    assert.deepEqual(await corruptMembers(cluster, leader), [id]);
  } finally {
    await cluster.close();
  }
});

test("the periodic check of the leader raises the alarm for a member whose database was altered", async () => {
  const cluster = await LocalCluster.start(3, { corruptCheckTimeMs: 300 });
  try {
    const at = cluster.members.findIndex((member) => member.server!.running.member.isLeader);
    const id = cluster.members[at]!.server!.running.member.memberId;
    await alterDatabase(cluster, at);
    await cluster.startMember(at);
    assert.deepEqual(await corruptMembers(cluster, (at + 1) % 3), [id]);
  } finally {
    await cluster.close();
  }
});

test("members with equal data raise no alarm", async () => {
  const features = { ...DEFAULT_SERVER_CONFIG.features, CompactHashCheck: true };
  const said = new Set<string>();
  const logger: Logger = { ...SILENT_LOGGER, info: (message) => said.add(message), with: () => SILENT_LOGGER };
  const config = { features, compactHashCheckTimeMs: 100, corruptCheckTimeMs: 100 };
  const cluster = await LocalCluster.start(3, config, logger);
  try {
    await using client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl });
    const checks = ["finished peer corruption check", "successfully checked hash on whole cluster"];
    for (let round = 0; round < 10 || (round < 500 && !checks.every((check) => said.has(check))); round++) {
      const { revision } = (await client.put("key", `${round}`)).header;
      if (round % 3 === 2) await client.compact(Number(revision));
      await wait(60);
    }
    for (const check of checks) assert.ok(said.has(check), check);
    for (const { server } of cluster.members)
      assert.deepEqual(server!.running.member.state.alarms.get(AlarmType.NONE), []);
  } finally {
    await cluster.close();
  }
});
