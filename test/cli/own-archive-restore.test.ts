/** `backup restore --member` where each machine has an archive of its own. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { until } from "../support/until.ts";

test("a printed command restores from the machine's own archive, or says what to copy", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-own-archive-"));
  const cluster = await LocalCluster.start(3, {});
  t.after(() => cluster.close().then(() => rmSync(folder, { recursive: true, force: true })));
  const all = (step: (member: number) => Promise<void>): Promise<unknown> => Promise.all([0, 1, 2].map(step));
  const archive = (member: number): string => join(folder, `archive-${member}`);
  const shipped = (member: number, revision: number): Promise<unknown> =>
    until(
      async () => (await etcdutl("backup", "list", archive(member))).stdout.includes(`revision ${revision})\n`),
      `revision ${revision} in archive ${member}`,
      60_000,
    );
  const connect = (member: number): EtcdClient => new EtcdClient({ endpoints: cluster.members[member]!.clientUrl });
  await all((member) => cluster.stopMember(member));
  await all((member) => cluster.startMember(member, { backupUrl: archive(member), backupIntervalMs: 100 }));
  await using writer = connect(0);
  await writer.put("key", "early");
  await all(async (member) => void (await shipped(member, 2)));
  const stale = join(folder, "stale");
  cpSync(archive(2), stale, { recursive: true });
  await writer.put("key", "late");
  await all(async (member) => void (await shipped(member, 3)));
  await all((member) => cluster.stopMember(member));
  for (const { dataDir } of cluster.members) rmSync(dataDir, { recursive: true });

  const first = await etcdutl(
    ...["backup", "restore", archive(0), "--member=m0", `--data-dir=${cluster.members[0]!.dataDir}`, "--to-revision=3"],
  );
  const lines = [...first.stdout.matchAll(/^ {2}etcdutl (.*)$/gm)].map(([, line]) => line!);
  const runLine = (member: number, url: string): ReturnType<typeof etcdutl> =>
    etcdutl(...lines[member - 1]!.replace(archive(0), url).split(" "));
  const own = await runLine(1, archive(1));
  assert.equal(own.code, 0, own.stderr);
  mkdirSync(join(folder, "empty"));
  for (const url of [stale, join(folder, "empty"), join(folder, "missing")]) {
    const { code, stderr } = await runLine(2, url);
    assert.equal(code, 1);
    assert.match(stderr, /copy the archive of the machine that printed the line/);
    assert.ok(!existsSync(cluster.members[2]!.dataDir));
  }
  assert.equal((await runLine(2, archive(0))).code, 0);

  await all((member) => cluster.startMember(member));
  await all(async (member) => {
    await using client = connect(member);
    assert.equal((await client.get("key"))?.value, "late");
  });
});
