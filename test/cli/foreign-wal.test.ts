/** `recover`, `--from` and a restore, when they are given a WAL that is not the data directory's own. */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { before, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { MARKER_FILES } from "../../src/recovery/rules/markers.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { pasted } from "../support/pasted.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

const folder = scratchFolder();
const MAIN = `${folder}/main`;

/** Leaves the member's data in the directory `name`, and its WAL in `name.wal`. */
async function runCluster(name: string, writes: number, snapshotCount: number): Promise<void> {
  const cluster = await LocalCluster.start(1, { snapshotCount });
  try {
    await using client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: 60_000 });
    for (let at = 0; at < writes; at++) await client.put(`${name}-${at}`, "value");
    const version = async () => await (await fetch(`${cluster.members[0]!.clientUrl}/version`)).text();
    await until(async () => !(await version()).includes("not_decided"), "a cluster version", 60_000);
    await cluster.stopMember(0);
    const path = `${folder}/${name}`;
    cpSync(cluster.members[0]!.dataDir, path, { recursive: true });
    cpSync(`${path}/member/wal`, `${path}.wal`, { recursive: true });
    rmSync(`${path}/member/wal`, { recursive: true });
  } finally {
    await cluster.close();
  }
}

before(async () => {
  await runCluster("main", 1, 10_000);
  await runCluster("events", 4, 10_000);
  await runCluster("busy", 20, 5);
});

const plan = (path: string, wal: string) =>
  etcdutl("recover", path, `--source-wal-dir=${wal}`, "--member=m0", `--data-dir=${folder}/recovered`);

function copyOfMain(name: string, ...without: string[]): string {
  cpSync(MAIN, `${folder}/${name}`, { recursive: true });
  for (const file of without) rmSync(`${folder}/${name}/member/${file}`);
  return `${folder}/${name}`;
}

test("another cluster's WAL is not replayed, whether the database or the WAL mark shows the owner", async () => {
  const mark = MARKER_FILES.walMark.path.replace("member/", "");
  for (const path of [MAIN, copyOfMain("unmarked", mark), copyOfMain("no-database", "snap/db")])
    for (const wal of [`${folder}/events.wal`, `${folder}/busy.wal`])
      assert.match((await plan(path, wal)).stderr, /does not belong to/);
  const read = await pasted(["etcdctl", "get", "main-0", `--from=${MAIN}`, `--wal-dir=${folder}/events.wal`]);
  assert.match(read.stderr, /does not belong to/);
});

test("the member's own WAL, or an empty directory, is accepted", async () => {
  mkdirSync(`${folder}/empty`);
  for (const wal of [`${MAIN}.wal`, `${folder}/empty`]) assert.match((await plan(MAIN, wal)).stdout, /--yes --plan=/);
});

test("a restore does not set aside the WAL of another cluster, and its database is not mixed with an old WAL", async () => {
  const restore = ["snapshot", "restore", `${MAIN}/member/snap/db`, "--skip-hash-check", "--member=m0"];
  const { stderr } = await etcdutl(...restore, `--data-dir=${copyOfMain("slip")}`, `--wal-dir=${folder}/events.wal`);
  assert.match(stderr, /holds the WAL of another cluster/);
  assert.ok(!readdirSync(`${folder}/events.wal`).includes("set-aside"));
  assert.equal((await etcdutl(...restore, `--data-dir=${folder}/restored`)).code, 0);
  cpSync(`${folder}/restored/member/snap/db`, `${copyOfMain("overwritten")}/member/snap/db`);
  assert.match((await plan(`${folder}/overwritten`, `${MAIN}.wal`)).stderr, /from before the restore/);
});
