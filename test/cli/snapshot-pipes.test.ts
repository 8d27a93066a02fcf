/** Snapshots through stdin and stdout, and an archive at a plain path, as a shell runs them. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { filesIn } from "../recovery/sample-archive.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";

test("snapshots in a shell", { skip: SKIP_WITHOUT_PROGRAM }, async (t) => {
  const cwd = scratchFolder(t);
  mkdirSync(`${cwd}/tmp`);
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  for (const key of ["a", "b", "c"]) await client.put(key, key.repeat(1 << 20));
  const env = { PATH: process.env.PATH, TMPDIR: `${cwd}/tmp`, ETCDCTL_ENDPOINTS: etcd.clientUrl };
  const program = (name: string): string =>
    `${name}() { "${process.execPath}" "${repository}/dist/cli/etcd${name}.js" "$@"; }`;
  const prelude = `set -eo pipefail; ${program("ctl")}; ${program("utl")}`;
  const shell = (script: string) =>
    promisify(execFile)("bash", ["--norc", "-c", `${prelude}; ${script}`], { cwd, env });

  await t.test("save, status and restore work in a pipe, also after a password prompt", async () => {
    const { stdout, stderr } = await shell("echo pw | ctl --user=u snapshot save - | tee db | ctl snapshot status -");
    assert.match(stdout, /^\w+, 4, 3, /);
    assert.match(stderr, /Password: [\s\S]*Snapshot written to stdout/);
    await shell("gzip <db | ctl snapshot restore - --data-dir=data");
    await using restored = await startEtcd({ dataDir: `${cwd}/data` });
    await using reader = new EtcdClient({ endpoints: [restored.clientUrl] });
    assert.equal((await reader.get("c"))?.value, "c".repeat(1 << 20));
  });

  await t.test("save waits for a late reader, and needs no $TMPDIR", async () => {
    const late = await shell("TMPDIR=/absent ctl snapshot save - | { sleep 1; utl snapshot status -; }");
    assert.match(late.stdout, /^\w+, 4, 3, /);
  });

  await t.test("a broken pipe or bad input fails the command and leaves no data", async () => {
    await assert.rejects(shell("ctl snapshot save - | true"), { code: 5, stderr: /stdout: broken pipe/ });
    await assert.rejects(shell("head -c 100000 db | ctl snapshot restore -"), { stderr: / stdin is truncated/ });
    await assert.rejects(shell("yes | ctl snapshot status -"), { stderr: /does not begin with an etcd snapshot/ });
    await assert.rejects(shell("true | ctl snapshot status -"), { stderr: /stdin is empty/ });
    assert.deepEqual(readdirSync(cwd), ["data", "db", "tmp"]);
    assert.deepEqual(readdirSync(env.TMPDIR), []);
  });

  await t.test("a stream needs its checksum, and a file, as in etcd, does not", async () => {
    for (const source of ["head -c -32 db", "head -c -32 db | gzip", "head -c -1 db", "head -c -4128 db"])
      await assert.rejects(shell(`${source} | utl snapshot status -`), { code: 1, stdout: "", stderr: /truncated/ });
    const { stdout } = await shell("head -c -32 db | tee bare | utl snapshot status - --skip-hash-check");
    assert.match(stdout, /^\w+, 4, 3, /);
    assert.equal((await shell("utl snapshot status bare")).stdout, stdout);
  });

  await t.test("backup run keeps a number of snapshots at a plain path, which --from can read", async () => {
    await shell('for i in 1 2; do ctl backup run "$PWD/archive" --keep=1; done');
    assert.equal(filesIn(`${cwd}/archive`, /\.gz$/).length, 1);
    assert.equal((await shell('ctl get a --keys-only --from "$PWD/archive"')).stdout.trim(), "a");
  });

  await t.test('backup restore writes only the snapshot to stdout, and no flag creates a file named "-"', async () => {
    const before = readdirSync(cwd);
    const restore = 'utl backup restore "$PWD/archive" --output -';
    const { stdout, stderr } = await shell(`${restore} | utl snapshot status -`);
    assert.match(stdout, /^\w+, 4, 3, /);
    assert.match(stderr, /^Restored .* to stdout$/m);
    await assert.rejects(shell(`${restore} | true`), { code: 1, stderr: /^Error: .*stdout: broken pipe\n$/ });
    await assert.rejects(shell(`${restore} --to-revision=99`), { code: 1, stdout: "" });
    await assert.rejects(shell("utl snapshot restore db --salvage --salvage-report -"), { stderr: /needs a file/ });
    assert.deepEqual([readdirSync(cwd), readdirSync(env.TMPDIR)], [before, []]);
  });

  await t.test("--keep alone does not remove a snapshot whose data is all gone from the cluster", async () => {
    await client.delete({ prefix: "" });
    await client.compact((await client.put("other", "data")).header.revision, { physical: true });
    const { stderr } = await shell('for i in 1 2; do ctl backup run "$PWD/archive" --keep=1; done');
    assert.match(stderr, /holds nothing of its snapshot at revision 4/);
    assert.equal(filesIn(`${cwd}/archive`, /\.gz$/).length, 3);
  });
});
