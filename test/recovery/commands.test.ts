/** The backup flags and commands with the directory store. */
import assert from "node:assert/strict";
import { readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Metadata } from "../../src/base/proto/generated/etcdserver.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { readWal } from "../../src/etcd/disk/wal/wal-reader.ts";
import { parseMoment } from "../../src/recovery/backup/moment.ts";
import { DirectoryStore } from "../../src/recovery/backup/store/directory-store.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { startEtcd } from "../../src/start/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";
import { filesIn, writeBase, writeLog } from "./sample-archive.ts";

const FIXTURE = pathToFileURL(`${repository}/test/golden/backup`).href;

test("a member serves while its backup store fails, reports the failure, resumes, and ships its last write on shutdown", async (t) => {
  const folder = scratchFolder(t);
  const backupUrl = `file://${folder}/archive`;
  writeFileSync(`${folder}/archive`, "a file is in the way");
  await assert.rejects(startEtcd({ config: { backupUrl } }), /has no data, and --backup-url cannot be checked/);
  {
    await using etcd = await startEtcd({ config: { backupUrl, backupRefuseEmptyStart: false } });
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    const shows = async (line: RegExp) => line.test(await (await fetch(`${etcd.clientUrl}/metrics`)).text());
    await client.put("a", "1");
    await until(() => shows(/^etcd_ts_backup_failures_total [1-9]/m));
    assert.equal(await shows(/^etcd_ts_backup_restorable_timestamp_seconds 0$/m), true);
    rmSync(`${folder}/archive`);
    await until(() => shows(/^etcd_ts_backup_restorable_timestamp_seconds [1-9]/m));
    await client.put("b", "2");
  }
  assert.match((await etcdutl("backup", "list", backupUrl)).stdout, /restorable .*revision 2\) to .*revision 3\)/);
  for (const stat of filesIn(folder, /./).map((path) => statSync(path)))
    assert.equal(stat.mode & 0o777, stat.isFile() ? 0o600 : 0o700);
});

test("the archive of format 1 restores keys, leases, users and roles, with a raised and compacted revision", async (t) => {
  const dataDir = scratchFolder(t);
  assert.match((await etcdutl("backup", "verify", FIXTURE, "--replay")).stdout, /^OK/m);
  const { stdout } = await etcdutl("backup", "restore", FIXTURE, `--data-dir=${dataDir}`);
  const revision = Number(/^Restored \S+Z \(revision 5\).*\nThe revision is now (\d+)/.exec(stdout)![1]);
  assert.ok(revision > 1e9);
  await using etcd = await startEtcd({ dataDir });
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl], auth: { username: "root", password: "test" } });
  const leased = (await client.get("leased"))!;
  assert.deepEqual(
    [(await client.get("kept"))?.value, await client.get("deleted"), leased.modRevision],
    ["1", undefined, 4],
  );
  assert.equal((await client.leases.timeToLive(leased.lease))?.grantedTtlSeconds, 600);
  assert.deepEqual(await client.auth.rolesOfUser("root"), ["root"]);
  assert.equal((await client.auth.status()).enabled, true);
  assert.equal((await client.get("kept", { revision }))?.value, "1");
  await assert.rejects(client.get("kept", { revision: revision - 1 }), /compacted/);
});

test("--output writes a standard snapshot, also from before a compaction, and overwrites nothing", async (t) => {
  const file = `${scratchFolder(t)}/a.db`;
  await etcdutl("backup", "restore", FIXTURE, "--to-revision=4", `--output=${file}`);
  const bytes = readFileSync(file);
  assert.match((await etcdutl("snapshot", "status", file, "-w=json")).stdout, /"revision":4,"totalKey":3/);
  assert.equal((await etcdutl("snapshot", "restore", file, `--data-dir=${file}.etcd`)).code, 0);
  assert.match((await etcdutl("backup", "restore", FIXTURE, `--output=${file}`)).stderr, /already exists/);
  assert.deepEqual(readFileSync(file), bytes);
  assert.equal((await etcdutl("backup", "restore", FIXTURE, "--to-revision=4", "--to-time=1m ago")).code, 128);
});

test("members get the same cluster ID if and only if they restore the same state, even while the archive grows", async (t) => {
  const folder = scratchFolder(t);
  const writer = new StoreWriter(new DirectoryStore(`${folder}/archive`));
  const peer = (n: number): string => `http://127.0.0.1:${n}`;
  const restore = async (n: number, flags: string[] = []) => {
    const cluster = `--initial-cluster=${[1, 2, 3].map((each) => `m${each}=${peer(each)}`).join()}`;
    const member = [`--name=m${n}`, `--data-dir=${folder}/m${n}`, `--initial-advertise-peer-urls=${peer(n)}`];
    const { stdout, stderr } = await etcdutl(
      "backup",
      "restore",
      `file://${folder}/archive`,
      cluster,
      ...member,
      ...flags,
    );
    const wal = await readWal(processContext().environment.fileSystem, `${folder}/m${n}/member/wal`, {
      index: 0,
      term: 0,
    });
    assert.ok(wal.ok, stderr);
    return { id: Metadata.decode(wal.contents.metadata).clusterID, flags: /--history.*/.exec(stdout)![0].split(" ") };
  };
  await writeBase(writer, 1);
  await writeLog(writer, 3);
  const first = await restore(1);
  await writeLog(writer, 5);
  assert.deepEqual(await restore(2, first.flags), first);
  assert.notEqual((await restore(3)).id, first.id);
});

test("a repeated restore gets a new cluster ID: automatically for one member, and from the token for several", async (t) => {
  const folder = scratchFolder(t);
  await writeBase(new StoreWriter(new DirectoryStore(`${folder}/archive`)), 1);
  let attempts = 0;
  const restore = async (...flags: string[]) => {
    const dataDir = `${folder}/${attempts++}`;
    const { stdout } = await etcdutl(
      "backup",
      "restore",
      `file://${folder}/archive`,
      `--data-dir=${dataDir}`,
      ...flags,
    );
    const { fileSystem } = processContext().environment;
    const wal = await readWal(fileSystem, `${dataDir}/member/wal`, { index: 0, term: 0 });
    assert.ok(wal.ok);
    return { id: Metadata.decode(wal.contents.metadata).clusterID, stdout };
  };
  assert.notEqual((await restore()).id, (await restore()).id);
  const token = "--initial-cluster-token=second";
  assert.equal((await restore(token)).id, (await restore(token)).id);
  const pair = "--initial-cluster=default=http://localhost:2380,other=http://localhost:2381";
  const [first, second] = [await restore(pair), await restore(pair, token)];
  assert.notEqual(first.id, second.id);
  assert.match(first.stdout, /with a new --initial-cluster-token/);
  assert.match(second.stdout, /Restore the other members with .* --initial-cluster-token=second\n/);
});

test("a malformed URL or recipient fails the start, and the error leaks no secret", async (t) => {
  const backupUrl = `file://${scratchFolder(t)}`;
  const s3 = "s3://b?endpoint=http://127.0.0.1:1";
  for (const [config, reason] of [
    [{ backupUrl: "gs://bucket" }, /expected s3:/],
    [{ backupUrl: "~/backup" }, /not expanded/],
    [{ backupUrl: s3.replace("b", "id:hunter2@b") }, /credentials/],
    [{ backupUrl: `${s3}&secret=hunter2` }, /unknown option "secret"/],
    [{ backupUrl: `${s3}&path-style=yes` }, /true or false/],
    [{ backupUrl, backupRecipients: ["AGE-SECRET-KEY-1hunter2"] }, /public keys/],
    [{ backupUrl, backupRecipients: ["age1hunter2"] }, /recipient 1 is not/],
  ] as const)
    await assert.rejects(
      startEtcd({ config }),
      ({ message }: Error) => reason.test(message) && !message.includes("hunter2"),
    );
});

test("a time is RFC 3339, local, or relative", () => {
  const nowMs = Date.UTC(2027, 0, 1, 14, 5);
  for (const text of ["2027-01-01T14:05:00Z", "2027-01-01t15:05:00.0004+01:00", " 2027-01-01 14:05 UTC"])
    assert.equal(parseMoment(text, 0), nowMs);
  assert.equal(parseMoment("2027-01-01 14:05", 0), new Date(2027, 0, 1, 14, 5).getTime());
  assert.equal(parseMoment("1d10m ago", nowMs), nowMs - 87_000_000);
  for (const text of ["", "10m", "-1m ago", "2027-02-30 10:00", "2027-01-01 25:00", "2027-01-01", "999999999d ago"])
    assert.throws(() => parseMoment(text, nowMs), /invalid time/, text);
});
