/**
 * The WAL of a member that ran etcd 3.5 holds v2 store requests. Those about members are applied, and the others are
 * skipped.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const dataDir = scratchFolder();
const SEGMENT = "0000000000000000-0000000000000000.wal";

test("a log of etcd 3.5 is applied, and the storage version follows", { timeout: 60_000 }, async () => {
  mkdirSync(join(dataDir, "member/wal"), { recursive: true, mode: 0o700 });
  copyFileSync(join(repository, "test/golden/wal/of-3.5", SEGMENT), join(dataDir, "member/wal", SEGMENT));
  for (const start of ["first", "second"]) {
    await using etcd = await startEtcd({ dataDir, name: "m1", config: { v2Deprecation: ["write-only-drop-data"] } });
    const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    try {
      assert.equal((await client.get("k35"))?.value, "e35", start);
      assert.deepEqual(
        (await client.cluster.members()).map(({ name }) => name),
        ["m1"],
      );
      // Once a snapshot covers those requests, real etcd opens the directory too.
      while (!readdirSync(join(dataDir, "member/snap")).some((name) => name.endsWith(".snap"))) await setTimeout(20);
      while ((await client.maintenance.status()).storageVersion !== "3.7.0") await setTimeout(20);
    } finally {
      await client.close();
    }
  }
});
