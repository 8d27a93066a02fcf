/** Our checksums beside the real programs: they ignore them, and what they write is "not covered", never damaged. */
import assert from "node:assert/strict";
import { closeSync, openSync, readFileSync, renameSync, writeSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { utf8 } from "../../src/base/bytes.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { etcdctl, missing, mustRun, reference } from "./reference.ts";

const timeout = 240_000;
const COVERED = /^database: ok, checksums verified\n/;
const UNCOVERED = /^database: not covered by checksums yet/;

async function verify(path: string): Promise<string> {
  const { code, stdout, stderr } = await etcdutl("verify", path);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

for (const program of ["etcd", "etcd-3.6"] as const) {
  const skip = missing(program, "etcdctl", "etcdutl", "bbolt");
  test(`${program} opens and changes a file with checksums, and we can open it again`, { skip, timeout }, async () => {
    // Real etcd creates the cluster, so that it has a version that both implementations know.
    const cluster = await ProcessCluster.start(["real"], { real: [reference(program)!] });
    const member = cluster.members[0]!;
    const database = join(member.dataDir, "member/snap/db");
    const write = async (round: number): Promise<void> => {
      for (let i = 0; i < 120; i++)
        await member.admin.put({ key: utf8(`k${i}`), value: utf8(`${round}`.repeat(i % 20 === 0 ? 9000 : 10 * i)) });
    };
    const becomes = async (kind: "ours" | "real", whileStopped: () => unknown): Promise<void> => {
      const before = await cluster.hashes();
      await cluster.stop(member, "SIGTERM");
      assert.match(mustRun("bbolt", "check", database), /OK/);
      await whileStopped();
      member.kind = kind;
      cluster.spawn(member, "existing");
      await cluster.ready();
      assert.deepEqual(await cluster.hashes(), before);
    };
    try {
      await write(1);
      await becomes("ours", async () => assert.match(await verify(member.dataDir), UNCOVERED));
      etcdctl(member.url, "defrag");
      await write(2);
      const snapshot = join(cluster.folder, "ours.db");
      etcdctl(member.url, "snapshot", "save", snapshot);
      assert.match(await verify(snapshot), COVERED);
      const status = ["snapshot", "status", snapshot, "-w", "json"];
      assert.equal((await etcdutl(...status)).stdout, mustRun("etcdutl", ...status));
      mustRun("etcdutl", "snapshot", "restore", snapshot, "--data-dir", join(cluster.folder, "restored"));
      assert.match(await verify(join(cluster.folder, "restored")), UNCOVERED);
      if (program === "etcd-3.6") {
        etcdctl(member.url, "downgrade", "enable", "3.6");
        while ((await cluster.status(member))?.storageVersion !== "3.6.0") await pause(100);
      }
      await becomes("real", async () => assert.match(await verify(member.dataDir), COVERED));
      await write(3);
      await becomes("ours", async () => assert.match(await verify(member.dataDir), UNCOVERED));
      etcdctl(member.url, "defrag");
      await becomes("ours", async () => {
        assert.match(await verify(member.dataDir), COVERED);
        mustRun("bbolt", "compact", "-o", `${database}.compact`, database);
        renameSync(`${database}.compact`, database);
        assert.match(await verify(member.dataDir), UNCOVERED);
      });
      assert.doesNotMatch(cluster.log(member), /damaged/);
    } finally {
      await cluster.close();
    }
  });
}

test("etcd's Go client routes reads and writes around a damaged member", {
  skip: missing("etcdctl"),
  timeout,
}, async () => {
  const cluster = await ProcessCluster.start(["ours", "ours", "ours"], {
    flags: ["--scrub-interval=1s", "--auto-maintenance=false"],
  });
  try {
    const victim = await cluster.ready();
    etcdctl(victim.url, "put", "key", "balance=1000");
    const database = join(victim.dataDir, "member/snap/db");
    while (!readFileSync(database).includes("balance=1000")) await pause(100);
    while (!cluster.log(victim).includes("the database is damaged")) {
      const [bytes, fd] = [readFileSync(database), openSync(database, "r+")];
      for (let at = -1; (at = bytes.indexOf("balance=1000", at + 1)) >= 0;) writeSync(fd, "9", at + 8);
      closeSync(fd);
      await pause(200);
    }
    while ((await cluster.ready()) === victim) await pause(100);
    const hasRefused = async (): Promise<boolean> =>
      /grpc_code="Unavailable",grpc_method="Put".*\} [1-9]/.test(await (await fetch(`${victim.url}/metrics`)).text());
    // A new client picks its first member at random.
    for (let i = 0; i < 12 || !(await hasRefused()); i++) {
      assert.ok(i < 100, "some writes came to it first");
      etcdctl(cluster.endpoints.join(), "put", `k${i}`, "written");
      assert.match(etcdctl(cluster.endpoints.join(), "get", "key"), /balance=1000/);
    }
  } finally {
    await cluster.close();
  }
});
