/** A directory of etcd with more WAL after its last snapshot than the member has memory. LONG_WAL_MB sets its size. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync, cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { memoryGroup } from "../support/control-group.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { missing, OUR_ETCD } from "./reference.ts";

const MEGABYTES = Number(process.env.LONG_WAL_MB ?? 300);
const VALUE = new Uint8Array(1_000_000).fill(120);
const WAIT_MS = 200_000;
const skip = SKIP_WITHOUT_PROGRAM || missing("etcd");

test("starts, repairs and tools read a long WAL of etcd in 256 MiB", { skip, timeout: 600_000 }, async (t) => {
  const group = memoryGroup(256);
  if (typeof group === "string") return t.skip(group);
  const cluster = await ProcessCluster.start(["real"], { ours: [...group.command, ...OUR_ETCD] });
  t.after(() => cluster.close().finally(() => group.remove()));
  const member = cluster.members[0]!;
  const database = join(member.dataDir, "member/snap/db");
  const [early, original] = [join(cluster.folder, "early.db"), join(cluster.folder, "original")];
  await cluster.stop(member, "SIGTERM");
  copyFileSync(database, early);
  cluster.spawn(member, "existing");
  await cluster.ready();
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  for (let i = 0; i < MEGABYTES; i++) await client.put(`key/${i % 10}`, VALUE);
  await client.close();
  const expected = await cluster.hashes(WAIT_MS);
  await cluster.stop(member, "SIGTERM");
  cpSync(member.dataDir, original, { recursive: true });
  member.kind = "ours";

  const reset = (change: () => void): void => {
    rmSync(member.dataDir, { recursive: true });
    cpSync(original, member.dataDir, { recursive: true });
    change();
  };
  const start = async (): Promise<void> => {
    cluster.spawn(member, "existing");
    assert.deepEqual(await cluster.hashes(WAIT_MS), expected);
    await cluster.stop(member, "SIGTERM");
  };
  const etcdutl = (status: number, ...args: string[]): string => {
    const program = [...group.command, ...OUR_ETCD.map((word) => word.replace(/etcd\.js$/, "etcdutl.js"))];
    const run = spawnSync(program[0]!, [...program.slice(1), ...args], { encoding: "utf8" });
    assert.equal(run.status, status, `etcdutl ${args[0]}: ${run.signal ?? run.stderr}`);
    return run.stdout + run.stderr;
  };

  await t.test("verify and migrate", () => {
    etcdutl(0, "verify", member.dataDir);
    // It then fails because the cluster version is still 3.7.
    assert.match(
      etcdutl(1, "migrate", "--data-dir", member.dataDir, "--target-version", "3.6"),
      /updated storage version/,
    );
  });
  await t.test("the first start", async () => {
    reset(() => undefined);
    await start();
  });
  for (const [name, change, logLine] of [
    ["is far behind", () => copyFileSync(early, database), /far behind the WAL/],
    ["is lost", () => rmSync(database), /repaired this member.*"method":"log"/],
  ] as const)
    await t.test(`recover and a start, if the database ${name}`, async () => {
      reset(change);
      const recovered = join(cluster.folder, "recovered");
      etcdutl(0, "recover", member.dataDir, "--member", member.name, "--data-dir", recovered, "--yes");
      etcdutl(0, "verify", recovered);
      rmSync(recovered, { recursive: true });
      await start();
      assert.match(cluster.log(member), logLine);
    });
});
