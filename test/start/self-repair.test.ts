/** Repairs over real files, sockets and archives, inside one process. */
import assert from "node:assert/strict";
import {
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { DamageError, damageOf } from "../../src/base/errors/damage-error.ts";
import { type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { emptyDatabase } from "../../src/etcd/disk/bolt/empty-database.ts";
import { dataDir } from "../../src/etcd/disk/data-dir.ts";
import type { ServerConfig } from "../../src/etcd/member/config/config.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../src/recovery/backup/open-archive.ts";
import { restoreLoss } from "../../src/recovery/backup/repair/archived-database.ts";
import { newestRestorePoint } from "../../src/recovery/backup/restore/first-start.ts";
import { temporaryFolder } from "../real/reference.ts";
import { LocalCluster } from "../support/local-cluster.ts";

const timeout = 180_000;
const VALUE = "balance=1000";
const SHORT_LOG = { autoMaintenance: true, snapshotCount: 10, walSegmentBytes: 64 * 1024 };

function flip(path: string): void {
  const bytes = readFileSync(path);
  assert.ok(bytes.includes(VALUE), `${path} holds the value`);
  const fd = openSync(path, "r+");
  for (let at = bytes.indexOf(VALUE); at >= 0; at = bytes.indexOf(VALUE, at + 1)) writeSync(fd, "9", at + 8);
  closeSync(fd);
}

async function untilShipped(url: string, revision: number): Promise<void> {
  const archive = await openArchive(url, { mayBeMissing: true });
  while (!(await listArchive(archive)).histories.some(({ periods }) => periods.at(-1)?.to.revision === revision))
    await wait(100);
  archive.close();
}

async function start(t: TestContext, size: number, config: Partial<ServerConfig>) {
  const lines: string[] = [];
  const add = (message: string, fields = {}): void => void lines.push(`${message} ${Object.values(fields).join()}`);
  const logger: Logger = { ...SILENT_LOGGER, warn: add, error: add, with: () => logger };
  const cluster = await LocalCluster.start(size, { ...SHORT_LOG, ...config }, logger);
  t.after(() => cluster.close());
  const member = cluster.members[0]!;
  const database = join(member.dataDir, "member/snap/db");
  return {
    cluster,
    member,
    database,
    logged: (text: string): boolean => lines.some((line) => line.includes(text)),
    async value(): Promise<string | undefined> {
      await using client = new EtcdClient({ endpoints: member.clientUrl, timeoutMs: timeout });
      return (await client.get("key"))?.value;
    },
    /** Writes the value, and so much after it that a snapshot lies beyond the first segment, which is deleted. */
    async fill(): Promise<void> {
      await using client = new EtcdClient({ endpoints: member.clientUrl, timeoutMs: timeout });
      await client.put("key", VALUE);
      const { wal } = member.server!.running.member.stored;
      const first = wal.durableSegments[0]!.path;
      while (wal.durableSegments[0]!.path === first) await client.put("other", "x".repeat(10_000));
      rmSync(first);
      const { revision } = (await client.put("last", VALUE)).header;
      await member.server!.running.member.state.backend.commit();
      if (config.backupUrl !== undefined) await untilShipped(config.backupUrl, revision);
    },
  };
}

/** Removed last, when no member ships to it any more. */
const scratch = temporaryFolder("self-repair");
after(scratch.remove);
const folder = (): string => mkdtempSync(join(scratch.path, "test-"));

test("a torn first start is repeated, but a truncated database without a WAL is not recreated", {
  timeout,
}, async (t) => {
  const { cluster, member, database, fill, value } = await start(t, 1, {});
  await fill();
  await cluster.stopMember(0);
  for (const bytes of [readFileSync(database), emptyDatabase(4096, ["key"])]) {
    rmSync(member.dataDir, { recursive: true });
    mkdirSync(join(member.dataDir, "member/snap"), { recursive: true });
    writeFileSync(database, bytes.subarray(0, 8192));
    if (bytes.length > 3 * 4096) await assert.rejects(cluster.startMember(0), /the file is cut/);
  }
  await cluster.startMember(0);
  assert.equal(await value(), undefined);
});

test("a running member fetches a peer's database, and restarts in its process", { timeout }, async (t) => {
  const { member, database, fill, value, logged } = await start(t, 3, { scrubIntervalMs: 1000 });
  await fill();
  const { server } = member;
  const before = server!.running;
  flip(database);
  while (server!.running === before) await wait(50);
  assert.ok(logged("repaired this member peer"), "from a peer");
  assert.deepEqual([await value(), server!.running.member.memberId], [VALUE, before.member.memberId]);
  const metrics = await (await fetch(`${member.clientUrl}/metrics`)).text();
  assert.match(metrics, /etcd_ts_disk_recent_repairs\{method="peer"\} 1/);
  assert.deepEqual(readdirSync(join(member.dataDir, "set-aside")), ["db-1", "repairs.json"]);
});

test("a server that waits for peers to repair from can be closed", { timeout }, async (t) => {
  const { cluster, member, fill, logged } = await start(t, 3, {});
  await fill();
  await Promise.all([cluster.stopMember(1), cluster.stopMember(2)]);
  const { server } = member;
  flip(join(member.dataDir, "member/snap/db"));
  server!.running.member.fail(new DamageError("damage", { part: "database", path: "db", offset: 0, reason: "test" }));
  while (!logged("repairing this member")) await wait(20);
  await cluster.stopMember(0);
  assert.ok(logged("cannot repair itself the server is closed"), "the wait was aborted");
});

test("a repair uses the cluster's own archive, but not that of another incarnation", { timeout }, async (t) => {
  const root = folder();
  const { cluster, member, database, fill, value, logged } = await start(t, 1, { backupUrl: `file://${root}/a` });
  await fill();
  await cluster.stopMember(0);
  cpSync(`${root}/a`, `${root}/other`, { recursive: true });
  for (const path of [`${root}/a`, member.dataDir]) rmSync(path, { recursive: true });
  await cluster.startMember(0);
  await using client = new EtcdClient({ endpoints: member.clientUrl });
  // The same IDs and terms, and a longer log.
  await client.put("only here", "value");
  await fill();
  await cluster.stopMember(0);
  flip(database);
  const refusal = await cluster.startMember(0, { backupUrl: `file://${root}/other` }).catch((error: unknown) => error);
  assert.equal(damageOf(refusal)?.part, "database");
  assert.ok(logged("cannot repair itself"), "it says why");
  await cluster.startMember(0);
  assert.ok(logged("repaired this member backup"), "from the backup");
  assert.equal(await value(), VALUE);
});

test("the only member with a damaged WAL restores its backup only if the operator allows it", {
  timeout,
}, async (t) => {
  const root = folder();
  const config = { backupUrl: `file://${root}/backup`, walDir: `${root}/wal`, autoBootstrap: true };
  const { cluster, fill, value } = await start(t, 1, config);
  await fill();
  await cluster.stopMember(0);
  const segments = readdirSync(config.walDir).filter((name) => name.endsWith(".wal"));
  writeFileSync(join(config.walDir, segments.at(-1)!), "");
  assert.equal(damageOf(await cluster.startMember(0).catch((error: unknown) => error))?.part, "wal");
  await cluster.startMember(0, { initialClusterFromBackup: true });
  assert.equal(await value(), VALUE);
  assert.deepEqual(readdirSync(join(config.walDir, "set-aside/1")), segments);
});

test("the only member restores no backup that lacks writes which its files still hold", { timeout }, async (t) => {
  const root = folder();
  const config = { backupUrl: `file://${root}/backup`, autoBootstrap: true, initialClusterFromBackup: true };
  const { cluster, member, database, fill, value, logged } = await start(t, 1, config);
  await fill();
  await cluster.stopMember(0);
  cpSync(member.dataDir, `${root}/old`, { recursive: true });
  const run = async (copy: string, last: string, backupUrl: string): Promise<void> => {
    // The value must stay in the last segment.
    await cluster.startMember(0, { backupUrl, initialClusterFromBackup: false, walSegmentBytes: 1 << 20 });
    await using client = new EtcdClient({ endpoints: member.clientUrl, timeoutMs: timeout });
    for (const text of [VALUE, "a", "b"]) await client.put("key", text);
    const { revision } = (await client.put("key", last)).header;
    if (backupUrl !== "") await untilShipped(backupUrl, revision);
    await cluster.stopMember(0);
    cpSync(member.dataDir, `${root}/${copy}`, { recursive: true });
  };
  await run("shipped", "shipped", config.backupUrl);
  await run("new", "not shipped", "");
  const putBack = (name: string): void => {
    rmSync(member.dataDir, { recursive: true });
    cpSync(`${root}/${name}`, member.dataDir, { recursive: true });
  };
  const wal = join(member.dataDir, "member/wal");
  const flipLog = (): void => flip(join(wal, readdirSync(wal).findLast((name) => name.endsWith(".wal"))!));
  const cutLog = (): void => writeFileSync(join(wal, readdirSync(wal).findLast((name) => name.endsWith(".wal"))!), "");
  flipLog();
  assert.equal(damageOf(await cluster.startMember(0).catch((error: unknown) => error))?.part, "wal");
  assert.ok(logged("a restore would lose data: its files hold writes up to entry"), "it says why");
  assert.deepEqual(readdirSync(member.dataDir), ["member"]);
  const archive = await openArchive(config.backupUrl);
  const point = await newestRestorePoint(archive).finally(() => archive.close());
  const lossAfter = (copy: string, ...harms: (() => void)[]): Promise<string | undefined> => {
    putBack(copy);
    for (const harm of harms) harm();
    return restoreLoss(new NodeFileSystem(), dataDir(member.dataDir, ""), point);
  };
  // The writes are only after the WAL's damage, or only in a damaged database.
  assert.match(String(await lossAfter("new", flipLog, () => rmSync(database))), /the backup ends with entry/);
  assert.match(String(await lossAfter("new", cutLog, () => flip(database))), /the backup ends with entry/);
  assert.match(String(await lossAfter("shipped", () => rmSync(`${wal}/../record.json`))), /not known to come from/);
  assert.equal(await lossAfter("shipped", flipLog), undefined);
  putBack("old");
  await cluster.startMember(0);
  assert.ok(logged("repaired this member restore"), "a rolled-back volume is restored");
  assert.equal(await value(), "shipped");
});

test("a member that has run before does not start an empty cluster when its database and WAL are both lost", {
  timeout,
}, async (t) => {
  const { cluster, member, database, value } = await start(t, 1, { snapshotCount: 10_000 });
  await cluster.stopMember(0);
  const at = (name: string): string => join(member.dataDir, "member", name);
  rmSync(at("wal"), { recursive: true });
  const head = readFileSync(database).subarray(0, 100);
  const refusal = async (): Promise<string> =>
    damageOf(await cluster.startMember(0).catch((error: unknown) => error))?.message ?? "it has started";
  writeFileSync(database, "");
  assert.match(await refusal(), /the data is lost: .*wal-mark shows that this member has run/);
  writeFileSync(database, head);
  assert.match(await refusal(), /snap.db/);
  for (const trace of ["backup-origin", "snap/0000000000000002-000000000000000b.snap"]) {
    rmSync(database, { force: true });
    writeFileSync(at(trace), "");
    assert.ok((await refusal()).includes(`${trace} shows`), trace);
    rmSync(at(trace));
  }
  rmSync(at("snap"), { recursive: true });
  assert.match(await refusal(), /wal-mark shows that this member has run/);
  rmSync(at(""), { recursive: true });
  await cluster.startMember(0);
  assert.equal(await value(), undefined);
});
