/** `etcdutl recover` on the directories of killed members. Each implementation serves what the other one wrote. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, existsSync, readdirSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { freePort } from "../support/free-port.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "./process-cluster.ts";
import { eventually, missing, type RunResult } from "./reference.ts";

const skip = missing("etcd");
/** Keeps puts out of the database, so that only the WAL has them. */
const LATE_COMMITS = "--backend-batch-interval=1h";

async function start(t: TestContext, kinds: readonly Kind[], flags: readonly string[] = []): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.start(kinds, { flags });
  t.after(() => cluster.close());
  return cluster;
}

function connect(t: TestContext, { url }: ProcessMember): EtcdClient {
  const client = new EtcdClient({ endpoints: url, timeoutMs: 60_000 });
  t.after(() => client.close());
  return client;
}

function recover({ name, dataDir, address }: ProcessMember, ...args: string[]): Promise<RunResult> {
  const flags = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${address.peerUrl}`];
  const isReplaced = (flag: string): boolean => args.some((arg) => arg.split("=")[0] === flag.split("=")[0]);
  return etcdutl("recover", ...flags.filter((flag) => !isReplaced(flag)), ...args);
}

/** The output on one line. */
async function succeeds(running: Promise<RunResult>): Promise<string> {
  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, stderr);
  return stdout.replace(/\s+/g, " ");
}

async function fails(running: Promise<RunResult>, message: RegExp): Promise<void> {
  const { code, stderr } = await running;
  assert.match(stderr, message);
  assert.notEqual(code, 0);
}

async function serve(t: TestContext, cluster: ProcessCluster, member: ProcessMember): Promise<EtcdClient> {
  cluster.spawn(member, "existing");
  await cluster.ready();
  return connect(t, member);
}

function fileTimes({ dataDir }: ProcessMember): string[] {
  const names = readdirSync(dataDir, { recursive: true, encoding: "utf8" });
  return names.map((name) => `${name} ${statSync(join(dataDir, name), { bigint: true }).ctimeNs}`);
}

for (const [kind, otherKind] of [
  ["ours", "real"],
  ["real", "ours"],
] as const) {
  test(`the newest of two directories is recovered with its WAL tail (${kind} to ${otherKind})`, {
    skip,
  }, async (t) => {
    const cluster = await start(t, [kind, kind, kind], [LATE_COMMITS, "--snapshot-count=50"]);
    const leader = await cluster.ready();
    const [stale, newest] = cluster.members.filter((member) => member !== leader) as [ProcessMember, ProcessMember];
    const target = await cluster.plan(otherKind);
    const old = connect(t, leader);
    await fails(recover(target, stale.dataDir, "--yes"), /is in use/);
    await cluster.stop(stale, "SIGTERM");
    await fails(recover(target, stale.dataDir, "--yes"), /the cluster still answers/);

    await old.auth.addRole("reader");
    const lease = await leader.admin.leaseGrant({ ttl: 3600 });
    for (let at = 0; at < 60; at++) await old.put(`key-${at}`, `value-${at}`, { lease: lease.id });
    const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
    const before = await leader.admin.range(everything);
    await Promise.all([leader, newest].map((member) => cluster.stop(member, "SIGKILL")));
    const files = [stale, newest].map(fileTimes);

    const partial = await succeeds(recover(target, stale.dataDir));
    assert.match(partial, /Acknowledged writes after entry \d+/);
    const planId = (text: string): string => /--plan=\w+/.exec(text)![0];
    await fails(recover(target, stale.dataDir, newest.dataDir, "--yes", planId(partial)), /have changed/);
    const plan = await succeeds(recover(target, stale.dataDir, newest.dataDir));
    assert.match(
      plan,
      new RegExp(`${newest.name}, which has the newest state. WAL entries to replay: [1-9].*No acknowledged`),
    );
    assert.equal(existsSync(target.dataDir), false);
    assert.match(await succeeds(recover(target, stale.dataDir, newest.dataDir, "--yes", planId(plan))), /--join=/);
    assert.deepEqual([stale, newest].map(fileTimes), files);

    const client = await serve(t, cluster, target);
    const after = await target.admin.range(everything);
    assert.deepEqual(after.kvs, before.kvs);
    assert.ok(after.header!.revision >= before.header!.revision + 1e9);
    assert.notEqual(after.header!.clusterId, before.header!.clusterId);
    await assert.rejects(client.get("key-0", { revision: before.header!.revision }), { kind: "Compacted" });
    assert.deepEqual(await client.auth.roles(), ["reader"]);
    await client.leases.revoke(lease.id);
    assert.equal(await client.get("key-59"), undefined);
  });

  test(`a lone member is rescued after a mistaken member add (${kind})`, { skip }, async (t) => {
    const cluster = await start(t, [kind]);
    const member = await cluster.ready();
    const old = connect(t, member);
    await old.put("key", "value");
    const { header } = await old.cluster.add([`http://127.0.0.1:${await freePort()}`]);
    await assert.rejects(old.put("unacknowledged", "", { timeoutMs: 300 }));
    await cluster.stop(member, "SIGKILL");
    const kept = `${member.dataDir}.old`;
    renameSync(member.dataDir, kept);
    assert.doesNotMatch(await succeeds(recover(member, kept, "--yes")), /--join/);
    const client = await serve(t, cluster, member);
    await client.put("other", "value");
    assert.equal((await client.get("key"))?.value, "value");
    assert.notEqual((await client.maintenance.status()).header!.clusterId, header!.clusterId);
    // The new cluster at the old address does not count as the old one.
    await succeeds(recover(await cluster.plan(kind), kept));
  });
}

test("the backup archive is used only if it is newer than the directories", async (t) => {
  const flags: string[] = [];
  const cluster = await start(t, ["ours"], flags);
  const member = await cluster.ready();
  await cluster.stop(member, "SIGTERM");
  const stale = `${member.dataDir}.stale`;
  cpSync(member.dataDir, stale, { recursive: true });
  const archive = `file://${cluster.folder}/archive`;
  flags.push(`--backup-url=${archive}`);
  const { header } = await (await serve(t, cluster, member)).put("key", "only in the archive");
  const restore = [
    "backup",
    "restore",
    archive,
    `--to-revision=${header.revision}`,
    `--output=${cluster.folder}/trial.db`,
  ];
  await eventually("the put is shipped", () => succeeds(etcdutl(...restore)), 60_000);
  await cluster.stop(member, "SIGTERM");

  const target = await cluster.plan("ours");
  assert.match(await succeeds(recover(target, member.dataDir, ...flags)), /m0, which has the newest state/);
  assert.match(await succeeds(recover(target, stale, ...flags, "--yes")), /Use the backup archive/);
  await fails(recover(await cluster.plan("ours"), target.dataDir, ...flags), /not a backup of cluster/);
  assert.equal((await (await serve(t, cluster, target)).get("key"))?.value, "only in the archive");
});

test("bad input is named, and nothing is written", async (t) => {
  const cluster = await start(t, ["ours"], [LATE_COMMITS]);
  const member = await cluster.ready();
  const { dataDir } = member;
  await connect(t, member).put("key", "value");
  await cluster.stop(member, "SIGKILL");
  const target = await cluster.plan("ours");
  const inFolder = (name: string): string => join(cluster.folder, name);

  await fails(etcdutl("recover", dataDir), /needs --data-dir, --name, --initial-advertise-peer-urls/);
  await fails(recover(target, "--yes"), /needs the data directory/);
  await fails(recover(target, join(dataDir, "member/snap/db"), "--yes"), /is not a data directory/);
  await fails(recover(target, dataDir, "--initial-advertise-peer-urls=nowhere"), /--initial-advertise-peer-urls: /);
  await fails(recover(target, dataDir, `--data-dir=${cluster.folder}`), /not empty/);
  symlinkSync(dataDir, inFolder("link"));
  await fails(recover(target, dataDir, "--yes", `--data-dir=${inFolder("link/a/b")}`), /never changes its inputs/);
  cpSync(join(dataDir, "member/snap"), inFolder("damaged/member/snap"), { recursive: true });
  writeFileSync(inFolder("damaged/member/snap/db"), "x".repeat(20_000));
  await fails(recover(target, dataDir, inFolder("damaged"), "--yes"), /cannot read ".*damaged"/);

  const walDir = inFolder("wal");
  renameSync(join(dataDir, "member/wal"), walDir);
  assert.match(await succeeds(recover(target, dataDir)), /WAL is unusable .* --source-wal-dir/);
  assert.match(await succeeds(recover(target, dataDir, `--source-wal-dir=${walDir}`)), /entries to replay: [1-9]/);

  const { peerUrl } = member.address;
  const proxy = createServer((socket) => socket.destroy()).listen(Number(new URL(peerUrl).port), "127.0.0.1");
  t.after(() => proxy.close());
  await once(proxy, "listening");
  await fails(recover(target, dataDir, `--source-wal-dir=${walDir}`, "--yes"), /may still be running/);
  await succeeds(recover(target, dataDir, `--source-wal-dir=${walDir}`, `--assume-down=${peerUrl}`));
  assert.equal(existsSync(target.dataDir), false);
});

test("stock etcd runs a cluster that was restored in one step without its leases", { skip }, async (t) => {
  const cluster = await start(t, ["real", "real", "ours"]);
  const [first] = cluster.members as [ProcessMember];
  await cluster.ready();
  const old = connect(t, first);
  await old.put("key", "kept");
  await old.put("lock", "holder", { lease: await old.lease(600) });
  const snapshot = join(cluster.folder, "snapshot.db");
  writeFileSync(snapshot, await buffer(old.maintenance.snapshot()));
  await old.close();
  for (const member of cluster.members) await cluster.stop(member, "SIGKILL");

  const flags = [`--member=${first.name}`, `--data-dir=${first.dataDir}`, "--drop-leases", "--bump-revision=0"];
  const { stdout, stderr } = await etcdutl("snapshot", "restore", snapshot, ...flags);
  const lines = stdout.match(/(?<=^ {2}etcdutl ).*/gm) ?? [];
  assert.equal(lines.length, 2, stdout + stderr);
  for (const line of lines) await succeeds(etcdutl(...line.split(" ")));
  for (const member of cluster.members) cluster.spawn(member, "new");
  await cluster.ready();
  const hashes = new Set<number>();
  for (const member of cluster.members) {
    const client = connect(t, member);
    assert.deepEqual([(await client.get("key"))?.value, await client.get("lock")], ["kept", undefined]);
    assert.equal((await client.get("lock", { revision: 3 }))?.value, "holder");
    assert.deepEqual(await client.leases.list(), []);
    hashes.add((await client.maintenance.hashKv()).hash);
  }
  assert.equal(hashes.size, 1);
});
