/**
 * The files of a running member are removed, moved or replaced (ADR 0047). In a cluster:
 * `test/sim/moved-data-dir.test.ts`.
 */
import assert from "node:assert/strict";
import { copyFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { crc32 } from "node:zlib";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { http1 } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

const REFUSAL = /etcdserver: \S+ was removed, moved or replaced/;

/** A member with the key `before`. */
async function memberIn(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-removed-"));
  const dataDir = join(folder, "data");
  const etcd = await startEtcd({ dataDir });
  const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  const stop = async (): Promise<void> => {
    await client.close();
    await etcd.close();
  };
  t.after(async () => {
    await stop();
    rmSync(folder, { recursive: true });
  });
  await client.put("before", "acknowledged");
  // Else the member may prepare this next segment while its directory is removed.
  await until(() => existsSync(join(dataDir, "member/wal/0.tmp")));
  const statusOf = async (path: string): Promise<number> => (await http1(etcd.clientUrl + path)).status;
  const untilHealth = (status: number): Promise<void> => until(async () => (await statusOf("/health")) === status);
  return { folder, dataDir, client, stop, statusOf, untilHealth };
}

for (const removed of ["", "member/wal", "member/snap/db"])
  test(`without data/${removed} a member refuses writes, and a backup saves what it has`, async (t) => {
    const { dataDir, client, statusOf, untilHealth } = await memberIn(t);
    rmSync(join(dataDir, removed), { recursive: true });
    await untilHealth(503);
    await assert.rejects(client.put("after", "lost"), REFUSAL);
    await assert.rejects(client.delete("before"), REFUSAL);
    assert.match((await client.maintenance.status()).errors[0]!, REFUSAL);
    assert.deepEqual([await statusOf("/livez"), await statusOf("/readyz")], [200, 503]);
    const chunks: Buffer[] = [];
    for await (const piece of client.maintenance.snapshot()) chunks.push(Buffer.from(piece));
    assert.ok(Buffer.concat(chunks).includes("acknowledged"));
  });

test("a member takes writes again when its directory is moved back", async (t) => {
  const { folder, dataDir, client, untilHealth } = await memberIn(t);
  renameSync(dataDir, join(folder, "away"));
  await untilHealth(503);
  renameSync(join(folder, "away"), dataDir);
  await untilHealth(200);
  await client.put("after", "written");
  await client.maintenance.defragment();
});

// Programs such as `mv` ignore locks.
test("a member refuses writes once a copy has replaced its database, and restarts with all it acknowledged", async (t) => {
  const { dataDir, client, stop, untilHealth } = await memberIn(t);
  const database = join(dataDir, "member/snap/db");
  await client.maintenance.defragment();
  copyFileSync(database, `${database}.copy`);
  const { header } = await client.put("later", "not in the copy");
  renameSync(`${database}.copy`, database);
  await untilHealth(503);
  await assert.rejects(client.put("after", "lost"), REFUSAL);
  await stop();
  await using restarted = await startEtcd({ dataDir });
  await using again = new EtcdClient({ endpoints: [restarted.clientUrl] });
  assert.equal((await again.put("after", "written")).header.revision, header.revision + 1);
});

function checksums(folder: string): Record<string, number> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return Object.fromEntries(files.map(({ parentPath, name }) => [name, crc32(readFileSync(join(parentPath, name)))]));
}

// As when a backup is restored before the member is stopped.
for (const replaced of ["", "member"])
  for (const isNoticed of [true, false])
    test(`a member leaves alone what has replaced data/${replaced}, ${isNoticed ? "after" : "before"} it notices`, async (t) => {
      const other = await memberIn(t);
      await other.stop();
      const { folder, dataDir, client, stop, untilHealth } = await memberIn(t);
      const before = checksums(other.dataDir);
      // The WAL mark and the record are out of date now, and a stop writes both.
      await client.put("later", "acknowledged");
      renameSync(join(dataDir, replaced), join(folder, "old"));
      renameSync(join(other.dataDir, replaced), join(dataDir, replaced));
      if (isNoticed) {
        await untilHealth(503);
        await assert.rejects(client.put("after", "lost"), REFUSAL);
        await assert.rejects(client.maintenance.defragment(), /no such file or directory/);
      }
      await stop();
      assert.deepEqual(checksums(dataDir), before);
    });
