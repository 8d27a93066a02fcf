/** `backup restore --member` and `recover --member` where each machine has an archive of its own. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { pasted } from "../support/pasted.ts";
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
  // An upload renames files, which fails a copy that has listed them.
  await cluster.stopMember(2);
  cpSync(archive(2), stale, { recursive: true });
  await cluster.startMember(2, { backupUrl: archive(2), backupIntervalMs: 100 });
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

const commandsIn = (text: string) => [...text.matchAll(/^ {2}etcdutl (.*)$/gm)].map(([, line]) => line!.split(" "));

/** On its own machine, each member has its archive at the same path. */
const on = (member: number, words: string[]) =>
  etcdutl(...words.map((word) => word.replace(/archive-\d$/, `archive-${member}`)));

/** `write` runs only the given members, until each has backed up the value. */
async function withOwnArchives(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-own-archive-"));
  const cluster = await LocalCluster.start(3, {});
  t.after(() => cluster.close().then(() => rmSync(folder, { recursive: true, force: true })));
  const all = (step: (member: number) => Promise<void>) => Promise.all([0, 1, 2].map(step));
  const archive = (member: number) => join(folder, `archive-${member}`);
  const dirOf = (member: number) => cluster.members[member]!.dataDir;
  const connect = (member: number) => new EtcdClient({ endpoints: cluster.members[member]!.clientUrl });
  const write = async (members: number[], value: string, revision: number) => {
    for (const member of [0, 1, 2]) await cluster.stopMember(member);
    await Promise.all(members.map((at) => cluster.startMember(at, { backupUrl: archive(at), backupIntervalMs: 100 })));
    await using client = connect(1);
    await client.put("key", value);
    for (const member of members) {
      const listing = async () => (await etcdutl("backup", "list", archive(member))).stdout;
      await until(async () => (await listing()).includes(`revision ${revision})\n`), "the upload", 60_000);
    }
    await Promise.all(members.map((member) => cluster.stopMember(member)));
  };
  return { folder, cluster, all, archive, dirOf, connect, write };
}

test("the line that recover prints stops where the member's own archive is newer", async (t) => {
  const { folder, cluster, all, archive, dirOf, connect, write } = await withOwnArchives(t);
  await write([0, 1, 2], "early", 2);
  for (const member of [1, 2]) cpSync(dirOf(member), join(folder, `old-${member}`), { recursive: true });
  await write([1, 2], "late", 3);
  for (const member of [1, 2]) {
    rmSync(dirOf(member), { recursive: true });
    cpSync(join(folder, `old-${member}`), dirOf(member), { recursive: true });
  }

  const first = await etcdutl("recover", dirOf(0), "--member=m0", `--data-dir=${dirOf(0)}`, "--yes");
  const [second, third] = commandsIn(first.stdout) as [string[], string[]];
  const refused = await etcdutl(...second);
  assert.match(refused.stderr, /has later writes.*revision 3.*add --expect-newest=false/s);
  assert.ok(!existsSync(join(dirOf(1), "set-aside")));
  renameSync(archive(2), join(folder, "unmounted"));
  assert.match((await etcdutl(...third)).stderr, /cannot read this member's backup/);
  assert.equal((await etcdutl(...third, "--expect-newest=false")).code, 0);

  const again = await etcdutl(...commandsIn(refused.stderr)[0]!, "--yes");
  assert.equal(again.code, 0, again.stderr);
  for (const line of commandsIn(again.stdout)) assert.equal((await etcdutl(...line)).code, 0);
  await all((member) => cluster.startMember(member));
  await all(async (member) => {
    await using client = connect(member);
    assert.equal((await client.get("key"))?.value, "late");
  });
});

test("the line that recover prints finds the newer archive of a member that has lost its directory", async (t) => {
  const { cluster, archive, dirOf, connect, write } = await withOwnArchives(t);
  await write([0, 1, 2], "early", 2);
  await write([1, 2], "late", 3);
  for (const path of [dirOf(1), dirOf(2), archive(2)]) rmSync(path, { recursive: true });

  const first = await etcdutl("recover", dirOf(0), "--member=m0", `--data-dir=${dirOf(0)}`, "--yes");
  const [second, third] = commandsIn(first.stdout) as [string[], string[]];
  assert.equal((await on(2, third)).code, 0, "a new machine has no archive");
  const refused = await on(1, second);
  assert.match(refused.stderr, /has later writes.*revision 3.*add --expect-newest=false/s);

  const again = await etcdutl(...commandsIn(refused.stderr)[0]!);
  assert.equal(again.code, 0, again.stderr);
  for (const line of commandsIn(again.stdout)) {
    const { code, stderr } = await etcdutl(...line);
    assert.equal(code, 0, stderr);
  }
  await Promise.all([0, 1, 2].map((member) => cluster.startMember(member)));
  for (const member of [0, 1, 2]) {
    await using client = connect(member);
    assert.equal((await client.get("key"))?.value, "late");
  }
});

test("a restore that begins on a stale archive stops at the first machine with later writes", async (t) => {
  const { folder, archive, dirOf, write } = await withOwnArchives(t);
  const restoreOn = (member: number, url: string, ...flags: string[]) =>
    etcdutl("backup", "restore", url, `--member=m${member}`, `--data-dir=${dirOf(member)}`, ...flags);
  const valueOn = async (member: number) =>
    (await pasted(["etcdctl", "get", "key", `--from=${dirOf(member)}`, "--print-value-only"])).stdout;
  await write([0, 1, 2], "early", 2);
  await write([1, 2], "late", 3);
  rmSync(dirOf(1), { recursive: true });
  const [second] = commandsIn((await restoreOn(0, archive(0))).stdout) as [string[]];
  const refused = await on(1, second);
  assert.match(refused.stderr, /backup at \S+archive-1 has later writes.*revision 3.*add --expect-newest=false/s);
  assert.equal((await etcdutl(...commandsIn(refused.stderr)[0]!)).code, 0);
  assert.equal(await valueOn(1), "late\n");

  // Without any newer archive, the member's own data still has the write.
  rmSync(archive(2), { recursive: true });
  cpSync(dirOf(2), join(folder, "kept"), { recursive: true });
  const recovery = ["recover", join(dirOf(0), "set-aside/restore-1"), "--member=m2", `--data-dir=${dirOf(2)}`, "--yes"];
  assert.match((await etcdutl(...recovery)).stderr, /data in \S+ has later writes/);
  const { stderr } = await restoreOn(2, archive(0));
  assert.match(stderr, /data in \S+ has later writes.*add --expect-newest=false/s);
  assert.equal((await etcdutl(...commandsIn(stderr)[0]!, "--yes")).code, 0);
  assert.equal(await valueOn(2), "late\n");
  for (const choice of ["--expect-newest=false", "--to-revision=2"]) {
    rmSync(dirOf(2), { recursive: true });
    cpSync(join(folder, "kept"), dirOf(2), { recursive: true });
    assert.doesNotMatch((await restoreOn(2, archive(0), choice)).stdout, /--expect-newest/);
    assert.equal(await valueOn(2), "early\n");
  }
});

test("an election or a read of users that only the other machines have logged does not stop a restore", async (t) => {
  const { cluster, archive, dirOf, connect, write } = await withOwnArchives(t);
  await write([0, 1, 2], "only", 2);
  await Promise.all([1, 2].map((at) => cluster.startMember(at, { backupUrl: archive(at), backupIntervalMs: 100 })));
  await using client = connect(1);
  await client.auth.users();
  await client.auth.roles();
  const { raftAppliedIndex } = await client.maintenance.status();
  const endOf = async (member: number) =>
    JSON.parse((await etcdutl("backup", "list", archive(member), "-w=json")).stdout).histories.at(-1).end.index;
  await until(async () => (await endOf(1)) >= raftAppliedIndex, "the entries are uploaded", 60_000);
  await Promise.all([1, 2].map((member) => cluster.stopMember(member)));
  const first = await etcdutl("backup", "restore", archive(0), "--member=m0", `--data-dir=${dirOf(0)}`);
  const { code, stderr } = await on(1, commandsIn(first.stdout)[0]!);
  assert.equal(code, 0, stderr);
});
