/**
 * Real members on real files: how damage shows, where clients go, `etcdutl verify`, and the commands of the last line.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { damageOf } from "../../../src/base/errors/damage-error.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { NodeFileSystem } from "../../../src/base/io/node/file-system.ts";
import { remedyText } from "../../../src/base/remedy/problem.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { damageRemedy, foreignDatabaseRemedy } from "../../../src/start/next-step.ts";
import { ForeignDatabaseError } from "../../../src/start/refusal.ts";
import { etcdutl } from "../../support/etcdutl.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { withoutChecksums } from "../../support/page-checksums.ts";

const timeout = 120_000;
const VALUE = "balance=1000";

const databaseOf = (dataDir: string): string => join(dataDir, "member/snap/db");

function segmentOf(dataDir: string): string {
  const directory = join(dataDir, "member/wal");
  return join(directory, readdirSync(directory).find((name) => name.endsWith(".wal"))!);
}

/** In place, so that a running member's file stays the same file. */
function flip(path: string): void {
  const bytes = readFileSync(path);
  assert.ok(bytes.includes(VALUE), `${path} holds the value`);
  const fd = openSync(path, "r+");
  for (let at = bytes.indexOf(VALUE); at >= 0; at = bytes.indexOf(VALUE, at + 1)) writeSync(fd, "9", at + 8);
  closeSync(fd);
}

/** A stopped member of a cluster of one, with a snapshot of it in `backup.db` beside its directory. */
async function stoppedMember(t: { after(end: () => unknown): void }, snapshotCount = 10_000) {
  const cluster = await LocalCluster.start(1, { snapshotCount, walSegmentBytes: 1 << 20 });
  t.after(() => cluster.close());
  const { dataDir, clientUrl, server } = cluster.members[0]!;
  const { config } = server!.running.member;
  const backup = `${dataDir}-backup.db`;
  {
    await using client = new EtcdClient({ endpoints: clientUrl });
    await client.put("key", VALUE);
    for (let i = 0; i < 30; i++) await client.put(`other${i}`, "x".repeat(200));
    const chunks = [];
    for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
    writeFileSync(backup, Buffer.concat(chunks));
  }
  while (snapshotCount < 30 && !readdirSync(join(dataDir, "member/snap")).some((name) => name.endsWith(".snap")))
    await wait(20);
  await cluster.stopMember(0);
  return {
    dataDir,
    backup,
    cluster,
    config,
    /** The commands that the refused start names. */
    async commands(): Promise<string[]> {
      const damage = damageOf(await cluster.startMember(0).catch((error: unknown) => error));
      assert.ok(damage !== undefined, "the start is refused for damage");
      const remedy = await damageRemedy(damage, config, { fileSystem: new NodeFileSystem(), clock: new NodeClock() });
      return remedy.flatMap(({ command }) => command?.join(" ") ?? []);
    },
    async valueAfterStart(directory: string): Promise<string | undefined> {
      await cluster.startMember(0, { dataDir: directory });
      await using client = new EtcdClient({ endpoints: clientUrl });
      return (await client.get("key"))?.value;
    },
  };
}

test("the scrubber's finding shows in the health pages and metrics, and clients use the others", {
  timeout,
}, async () => {
  const cluster = await LocalCluster.start(3, { scrubIntervalMs: 1000, walSegmentBytes: 1 << 20 });
  try {
    await using client = new EtcdClient({ endpoints: cluster.members.map(({ clientUrl }) => clientUrl) });
    const { revision } = (await client.put("key", VALUE)).header;
    const { dataDir, clientUrl, server } = cluster.members[0]!;
    const { member } = server!.running;
    const page = async (path: string): Promise<string> => {
      const response = await fetch(clientUrl + path);
      return `${response.status} ${await response.text()}`;
    };
    while (member.state.store.revision < revision || member.metrics.disk.scrubs === 0) await wait(20);
    await member.state.backend.commit();
    assert.match(await page("/readyz"), /^200/);
    const seen: string[] = [];
    const watching = (async () => {
      for await (const event of client.watch("last")) return void seen.push(event.type);
    })();
    flip(databaseOf(dataDir));
    while (member.damage.current === undefined || member.isLeader) await wait(20);
    assert.match(await page("/readyz"), /^503 \[-\]data_corruption failed: the disk is damaged: .*db: page \d+/);
    assert.match(await page("/health"), /^503 .*DISK DAMAGED/);
    for (const path of ["/livez", "/health?serializable=true"]) assert.match(await page(path), /^200/);
    assert.match(
      await page("/metrics"),
      /etcd_ts_disk_damaged\{part="database"\} 1\netcd_ts_disk_damaged\{part="wal"\} 0/,
    );
    for (let i = 0; i < 9; i++) {
      await client.put(`k${i}`, "written");
      assert.equal((await client.get("key"))?.value, VALUE);
    }
    await client.put("last", "value");
    await watching;
    assert.equal(seen.length, 1);
  } finally {
    await cluster.close();
  }
});

test("etcdutl verify distinguishes intact files, files without checksums and damaged files", { timeout }, async (t) => {
  const { dataDir, backup, cluster } = await stoppedMember(t);
  const verify = async (path: string): Promise<string> => {
    const { code, stdout, stderr } = await etcdutl("verify", path);
    return `${code} ${stdout}${stderr}`;
  };
  assert.match(
    await verify(dataDir),
    /^0 database: ok, checksums verified\nwal: ok, checksums verified up to entry \d+\nstart: .* would restart \(.*\n$/,
  );
  writeFileSync(`${backup}.gz`, gzipSync(readFileSync(backup)));
  for (const path of [backup, `${backup}.gz`]) assert.equal(await verify(path), "0 database: ok, checksums verified\n");
  await cluster.startMember(0);
  assert.match(await verify(dataDir), /^1 .*is in use/);
  await cluster.stopMember(0);
  assert.match(await verify(join(dataDir, "member")), /^1 .*is not a data directory/);
  for (const path of [backup, databaseOf(dataDir), segmentOf(dataDir)]) flip(path);
  assert.match(await verify(backup), /^1 database: damaged: .*page \d+ at offset \d+: checksum/);
  assert.match(await verify(dataDir), /^1 database: damaged: .*checksum.*\nwal: damaged: .*\.wal at byte \d+/);
  for (const path of [backup, databaseOf(dataDir)]) writeFileSync(path, withoutChecksums(readFileSync(path)));
  assert.match(await verify(databaseOf(dataDir)), /^0 database: not covered by checksums yet/);
  assert.match(await verify(backup), /^1 .*expected sha256/);
});

for (const [size, expected] of [
  [1, /^1 database: ok.*\nwal: damaged: .*the only voter has applied entry.*\nstart: .* would refuse/],
  [
    2,
    /^1 database: ok.*\nwal: damaged: .*the database has applied entry.*\nstart: .*does not vote until it has caught up/,
  ],
] as const)
  test(`etcdutl verify judges the rolled-back WAL of one voter of ${size} as a start does`, { timeout }, async (t) => {
    const cluster = await LocalCluster.start(size, { walSegmentBytes: 1 << 20 });
    t.after(() => cluster.close());
    const { dataDir, clientUrl } = cluster.members[0]!;
    cpSync(segmentOf(dataDir), `${dataDir}-old.wal`);
    {
      await using client = new EtcdClient({ endpoints: clientUrl, timeoutMs: timeout });
      await client.put("key", VALUE);
    }
    const id = cluster.members[0]!.server!.running.member.memberId.toString(16);
    await cluster.stopMember(0);
    cpSync(`${dataDir}-old.wal`, segmentOf(dataDir));
    rmSync(join(dataDir, "member/wal-mark"));
    const { code, stdout } = await etcdutl("verify", dataDir);
    assert.match(`${code} ${stdout}`, expected);
    writeFileSync(join(dataDir, "member/wal-mark"), `${id} 1000`);
    assert.match((await etcdutl("verify", dataDir)).stdout, /wal: damaged: .*\nstart: .* would refuse/);
    cpSync(dataDir, `${dataDir}-copy`, { recursive: true });
    const copy = await etcdutl("verify", `${dataDir}-copy`);
    assert.match(`${copy.code} ${copy.stdout}`, /^0 .*\nwal: a copy .*had reached entry 1000\nstart: .* would start/);
    // As a follower of etcd leaves it. The mark is stale then.
    writeFileSync(databaseOf(dataDir), withoutChecksums(readFileSync(databaseOf(dataDir))));
    assert.equal((await etcdutl("verify", dataDir)).code, size === 1 ? 1 : 0);
  });

test("recover reports the WAL problems that a start would find", { timeout }, async (t) => {
  const { dataDir, config } = await stoppedMember(t);
  const id = readFileSync(join(dataDir, "member/wal-mark"), "utf8").split(" ")[0];
  const target = [
    "--name=a",
    `--data-dir=${dataDir}.new`,
    `--initial-advertise-peer-urls=${config.advertisePeerUrls[0]!.text}`,
  ];
  const plan = async (mark: string): Promise<string> => {
    writeFileSync(join(dataDir, "member/wal-mark"), mark);
    const { stdout, stderr } = await etcdutl("recover", dataDir, ...target);
    return (stdout + stderr).replace(/\s+/g, " ");
  };
  assert.match(await plan(`${id} 1 0 0`), /No acknowledged write/);
  for (const mark of [`${id} 1000 0 0`, `${id} 1 0 1000`])
    assert.match(await plan(mark), /to 1000, which .* had, are lost/);
  rmSync(databaseOf(dataDir));
  assert.match(await plan("\0"), /The last writes in .* the damaged \S*member.wal-mark/);
});

test("a damaged database beside a WAL with the whole history: the named command brings it back", {
  timeout,
}, async (t) => {
  const member = await stoppedMember(t);
  flip(databaseOf(member.dataDir));
  const commands = await member.commands();
  assert.equal(commands.length, 1);
  execFileSync("sh", ["-c", commands[0]!]);
  assert.equal(await member.valueAfterStart(member.dataDir), VALUE);
});

const HARMS: Record<string, (dataDir: string) => void> = {
  "a damaged database": (dataDir) => flip(databaseOf(dataDir)),
  "a missing database": (dataDir) => rmSync(databaseOf(dataDir)),
  "a damaged WAL": (dataDir) => flip(segmentOf(dataDir)),
  "a missing WAL": (dataDir) => rmSync(join(dataDir, "member/wal"), { recursive: true }),
  "a WAL without its end": (dataDir) => {
    const bytes = readFileSync(segmentOf(dataDir));
    writeFileSync(segmentOf(dataDir), bytes.fill(0, 4096));
  },
};

for (const [harm, inflict] of Object.entries(HARMS))
  test(`the only member has ${harm}: the named command brings the data back`, { timeout }, async (t) => {
    const member = await stoppedMember(t, 10);
    inflict(member.dataDir);
    const [program, ...args] = (await member.commands()).at(-1)!.replace("SNAPSHOT_FILE", member.backup).split(" ");
    assert.equal(program, "etcdutl");
    const { code, stderr } = await etcdutl(...args, ...(args[0] === "recover" ? ["--yes"] : []));
    assert.equal(code, 0, stderr);
    assert.equal(await member.valueAfterStart(member.dataDir), VALUE);
  });

test("another cluster's snapshot was copied over the database: the named command restores it", {
  timeout,
}, async (t) => {
  const [member, other] = [await stoppedMember(t), await stoppedMember(t)];
  cpSync(other.backup, databaseOf(member.dataDir));
  assert.match((await etcdutl("verify", member.dataDir)).stdout, /^database: damaged: .*is of another cluster/);
  await assert.rejects(member.cluster.startMember(0), ForeignDatabaseError);
  const [, command] = /`etcdutl (snapshot restore [^`]+)`/.exec(
    remedyText(await foreignDatabaseRemedy(member.config, new NodeFileSystem(), { clusterCase: "alone" })),
  )!;
  const { code, stderr } = await etcdutl(...command!.replace("SNAPSHOT_FILE", other.backup).split(" "));
  assert.equal(code, 0, stderr);
  assert.equal(await member.valueAfterStart(member.dataDir), VALUE);
});

test("a restored member refuses its old --wal-dir, and each suggested fix serves the snapshot's data", {
  timeout,
}, async (t) => {
  const { backup, cluster, config, dataDir } = await stoppedMember(t);
  const walDir = `${dataDir}-wal`;
  renameSync(join(dataDir, "member/wal"), walDir);
  const withClient = async (paths: { dataDir: string; walDir: string }, value?: string) => {
    await cluster.startMember(0, paths);
    const client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl });
    if (value !== undefined) await client.put("key", value);
    const found = await client.get("key");
    await client.close();
    await cluster.stopMember(0);
    return found?.value;
  };
  await withClient({ dataDir, walDir }, "mistake");

  const peer = config.advertisePeerUrls[0]!.text;
  const member = [`--name=${config.name}`, `--initial-advertise-peer-urls=${peer}`];
  const restored = `${dataDir}-restored`;
  const same = [`--initial-cluster=${config.name}=${peer}`, `--initial-cluster-token=${config.initialClusterToken}`];
  await etcdutl("snapshot", "restore", backup, `--data-dir=${restored}`, ...member, ...same);
  await assert.rejects(cluster.startMember(0, { dataDir: restored, walDir }), /is from before the restore/);
  cpSync(join(restored, "member/wal"), `${walDir}-copied`, { recursive: true });
  for (let starts = 0; starts < 2; starts++)
    assert.equal(await withClient({ dataDir: restored, walDir: `${walDir}-copied` }), VALUE);

  const step = remedyText(
    await foreignDatabaseRemedy({ ...config, walDir }, new NodeFileSystem(), { clusterCase: "alone" }),
  );
  assert.match(step, /cannot use its old --wal-dir.*This is the only voter.*`etcdutl/);
  const [, command] = /`etcdutl (snapshot restore [^`]+)`/.exec(step)!;
  assert.equal((await etcdutl(...command!.replace("SNAPSHOT_FILE", backup).split(" "))).code, 0);
  const oldLog = `${walDir}/set-aside/restore-1`;
  await assert.rejects(cluster.startMember(0, { dataDir, walDir: oldLog }), ForeignDatabaseError);
  assert.equal(await withClient({ dataDir, walDir }), VALUE);
});
