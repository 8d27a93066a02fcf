/** `etcdctl doctor --migration` against stock etcd 3.5 to 3.7, with its steps carried out. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { MigrationReport } from "../../src/apps/doctor/migration-report.ts";
import { pasted } from "../support/pasted.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { eventually, missing, type ReferenceProgram, reference } from "./reference.ts";

const FAST = ["--heartbeat-interval=50", "--election-timeout=500"];
const doctor = (url: string): string => `etcdctl --endpoints=${url} --dial-timeout=20s --command-timeout=20s doctor`;

async function start(t: TestContext, program: ReferenceProgram, count: number, flags: string[]) {
  const cluster = await ProcessCluster.start(Array(count).fill("real"), { real: [reference(program)!], flags });
  t.after(() => cluster.close());
  return { cluster, url: cluster.members[0]!.url };
}

/** Waits for the status: the cluster version is decided some time after a start. */
function expectStatus(url: string, status: MigrationReport["status"]) {
  return eventually(status, async () => {
    const { code, stdout } = await pasted(`${doctor(url)} --migration -w json`);
    const { migration } = JSON.parse(stdout) as { migration: MigrationReport };
    assert.equal(migration.status, status, stdout);
    return { ...migration, code, codes: migration.findings.map((finding) => finding.code) };
  });
}

async function mustPaste(command: unknown, folder: string): Promise<void> {
  const { code, stderr } = await pasted(`cd ${folder} && ${String(command)}`);
  assert.equal(code, 0, stderr);
}

test("doctor's migration steps lead from etcd 3.6 to etcd-ts", { skip: missing("etcd-3.6") }, async (t) => {
  const flags = [...FAST, "--experimental-compaction-batch-limit", "500"];
  const { cluster, url } = await start(t, "etcd-3.6", 2, flags);
  const first = await expectStatus(url, "possible");
  assert.deepEqual([first.code, first.codes], [4, ["flags-refused"]]);
  assert.deepEqual(first.findings[0]!.evidence, [
    "m0, m1: --experimental-compaction-batch-limit is now --compaction-batch-limit",
  ]);
  flags[FAST.length] = "--compaction-batch-limit";
  for (const migrated of [0, 1]) {
    const report = migrated === 0 ? first : await expectStatus(url, "possible");
    assert.equal(report.migrated.length, migrated);
    for (const { text, command } of report.steps.slice(0, -1)) {
      if (command !== undefined) await mustPaste(command, cluster.folder);
      const member = cluster.members.find(({ name }) => text.startsWith(`Stop etcd on ${name},`));
      if (member === undefined) continue;
      assert.notEqual(await cluster.ready(), member);
      member.kind = "ours";
      await cluster.restart(member, "SIGTERM");
    }
  }
  assert.ok(existsSync(join(cluster.folder, /before-migration\S+/.exec(String(first.steps[1]!.command))![0])));
  await expectStatus(url, "done");
});

test("on etcd 3.7, the migration check only adds a section, and detects a downgrade", {
  skip: missing("etcd"),
}, async (t) => {
  const { cluster, url } = await start(t, "etcd", 1, FAST);
  const { code, checks, steps } = await expectStatus(url, "possible");
  assert.equal(code, 0);
  assert.deepEqual(
    checks.flatMap(({ name, status }) => (status === "passed" ? [] : name)),
    ["machines"],
  );
  const index = async (): Promise<number> => (await cluster.status(cluster.members[0]!, 20_000))!.raftIndex;
  const before = await index();
  const [plain, longer] = [await pasted(doctor(url)), await pasted(String(steps.at(-1)!.command))];
  assert.ok(longer.stdout.startsWith(`${plain.stdout}\nMIGRATION TO ETCD-TS\n`), longer.stdout);
  assert.doesNotMatch((await pasted(`${doctor(url)} -w json`)).stdout, /migration/);
  assert.equal(await index(), before);

  await mustPaste(`etcdctl --endpoints=${url} downgrade enable 3.6`, cluster.folder);
  const blocked = await expectStatus(url, "blocked");
  assert.deepEqual([blocked.code, blocked.codes, blocked.steps], [5, ["downgrade-enabled"], []]);
  await mustPaste(blocked.findings[0]!.remedy[0]!.command, cluster.folder);
  await expectStatus(url, "possible");
});

test("on etcd 3.5, the migration check finds keys of the v2 API, and writes nothing", {
  skip: missing("etcd-3.5"),
}, async (t) => {
  const { cluster, url } = await start(t, "etcd-3.5", 1, [...FAST, "--enable-v2"]);
  assert.deepEqual((await expectStatus(url, "possible")).codes, ["flags-refused"]);
  assert.equal((await fetch(`${url}/v2/keys/a/b?value=1`, { method: "PUT" })).status, 201);
  const index = async (): Promise<number> => (await cluster.status(cluster.members[0]!, 20_000))!.raftIndex;
  const before = await index();
  const { codes, findings } = await expectStatus(url, "blocked");
  assert.deepEqual(codes, ["v2-keys", "flags-refused"]);
  assert.deepEqual(findings[0]!.evidence, ["m0 lists 1 at /v2/keys/?recursive=true"]);
  assert.equal(await index(), before);
});
