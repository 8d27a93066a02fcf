/** What every form of restore does by default, without safety flags. */
import assert from "node:assert/strict";
import { cpSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { buffer } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { EtcdClient } from "../../src/client/index.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../src/recovery/backup/open-archive.ts";
import { startEtcd } from "../../src/start/index.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { pasted } from "../support/pasted.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdutl(...args);
  assert.equal(code, 0, stderr);
  return stdout.replace(/\s+/g, " ");
}

/** A running cluster whose key is "saved" at revision 2, with a snapshot of that. */
async function site(t: TestContext, size: number, hasBackup = false) {
  const folder = scratchFolder(t);
  const [snapshot, archive] = [`${folder}/backup.db`, `file://${folder}/archive`];
  const cluster = await LocalCluster.start(size, hasBackup ? { backupUrl: archive, backupIntervalMs: 100 } : {});
  t.after(() => cluster.close());
  const all = (step: (at: number) => Promise<unknown>) => Promise.all(cluster.members.map((_, at) => step(at)));
  const use = async <T>(work: (client: EtcdClient) => Promise<T>, at = 0): Promise<T> => {
    await using client = new EtcdClient({ endpoints: cluster.members[at]!.clientUrl, timeoutMs: 60_000 });
    return await work(client);
  };
  const put = async (value: string): Promise<number> =>
    (await use((client) => client.put("key", value))).header.revision;
  if (hasBackup) await untilArchived(archive, 1);
  await put("saved");
  writeFileSync(snapshot, await use((client) => buffer(client.maintenance.snapshot())));
  const peers = await use((client) => client.cluster.members());
  const etcdForm = (at: number): string[] => {
    const { name, dataDir } = cluster.members[at]!;
    return [
      ...["snapshot", "restore", snapshot, `--name=${name}`, `--data-dir=${dataDir}`],
      `--initial-cluster=${peers.map((each) => `${each.name}=${each.peerURLs.join()}`).join()}`,
      `--initial-advertise-peer-urls=${peers.find((each) => each.name === name)!.peerURLs.join()}`,
    ];
  };
  const dirOf = (at: number): string => cluster.members[at]!.dataDir;
  const stop = () => all((at) => cluster.stopMember(at));
  const start = () => all((at) => cluster.startMember(at));
  /** Every member has the snapshot's value, and has compacted the revision after `seen`. */
  const assertRestored = (seen: number) =>
    all((at) =>
      use(async (client) => {
        assert.equal((await client.get("key"))?.value, "saved");
        await assert.rejects(client.get("key", { revision: seen + 1 }), { kind: "Compacted" });
      }, at),
    );
  return { folder, snapshot, archive, cluster, all, use, put, etcdForm, dirOf, stop, start, assertRestored };
}

test("the only member never repeats a revision, even if its data is deleted before each restore", async (t) => {
  const { put, etcdForm, dirOf, stop, start, assertRestored } = await site(t, 1);
  for (const _attempt of [1, 2]) {
    const seen = await put("lost");
    await stop();
    rmSync(dirOf(0), { recursive: true });
    await run(...etcdForm(0));
    await start();
    await assertRestored(seen);
  }
});

test("etcd's form gives three machines one state, and a second time stops where moved data shows later revisions", async (t) => {
  const { all, put, etcdForm, dirOf, stop, start, assertRestored } = await site(t, 3);
  const clear = (suffix: string): void => {
    renameSync(dirOf(0), dirOf(0) + suffix);
    for (const at of [1, 2]) rmSync(dirOf(at), { recursive: true });
  };
  let seen = await put("lost");
  await stop();
  clear(".old");
  await all((at) => run(...etcdForm(at)));
  await start();
  await assertRestored(seen);
  seen = await put("lost again");
  assert.equal(seen, 2 + 1e9 + 1);
  await stop();
  clear(".bak");
  const { code, stderr } = await etcdutl(...etcdForm(0));
  assert.equal(code, 1);
  const flags = /--bump-revision=\d+ --mark-compacted/.exec(stderr)![0].split(" ");
  await all((at) => run(...etcdForm(at), ...flags));
  await start();
  await assertRestored(seen);
});

test("three members never repeat a revision after their data is deleted, whichever commands restore them", async (t) => {
  const { snapshot, all, use, put, dirOf, stop, start, assertRestored } = await site(t, 3);
  const restore = (at: number) => ["snapshot", "restore", snapshot, `--member=m${at}`, `--data-dir=${dirOf(at)}`];
  // The revision follows the clock in whole seconds.
  const nextSecond = () => setTimeout(1010 - (Date.now() % 1000));
  const withPrinted = async (): Promise<void> => {
    await nextSecond();
    const { stdout } = await etcdutl(...restore(0));
    for (const [, line] of stdout.matchAll(/^ {2}etcdutl (.*)$/gm)) await run(...line!.split(" "));
  };
  const eachByItself = async (): Promise<void> => {
    for (const at of [0, 1, 2]) await nextSecond().then(() => run(...restore(at)));
  };
  for (const restoreAll of [withPrinted, withPrinted, eachByItself]) {
    const seen = await put("lost");
    await stop();
    for (const at of [0, 1, 2]) rmSync(dirOf(at), { recursive: true });
    await restoreAll();
    await start();
    await assertRestored(seen);
    const revisions = await all((at) => use(async (client) => (await client.delete("none")).header.revision, at));
    assert.equal(new Set(revisions).size, 1);
  }
});

test("after a restore from a snapshot file, no command doubts the backup or speaks of histories", async (t) => {
  const { folder, archive, put, etcdForm, dirOf, stop, start } = await site(t, 1, true);
  await untilArchived(archive, await put("lost"));
  await stop();
  rmSync(dirOf(0), { recursive: true });
  await run(...etcdForm(0));
  await start();
  await untilArchived(archive, await put("new"));
  for (const command of [
    ["etcdutl", "backup", "list", archive],
    ["etcdutl", "backup", "restore", archive, "--member=m0", `--data-dir=${folder}/again`],
    ["etcdctl", "get", "key", `--from=${archive}`],
  ]) {
    const { code, stdout, stderr } = await pasted(command);
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout + stderr, /warning|histor|lineage|rival/i);
  }
});

test("members that start from one snapshot file a second time agree on a revision above the first time's", async (t) => {
  const { snapshot, cluster, all, put, dirOf, stop, assertRestored } = await site(t, 3);
  for (const _attempt of [1, 2]) {
    const seen = await put("lost");
    await stop();
    for (const path of [dirOf(0), dirOf(1), dirOf(2), `${snapshot}.restored`])
      rmSync(path, { recursive: true, force: true });
    await all((at) => cluster.startMember(at, { autoBootstrap: true, initialClusterFromSnapshot: snapshot }));
    await assertRestored(seen);
  }
});

test("a restore leaves out a member that the archive or the old data shows as removed, and a refused one", async (t) => {
  const { folder, snapshot, archive, cluster, use, put, dirOf } = await site(t, 3, true);
  const { id } = (await use((client) => client.cluster.members())).find(({ name }) => name === "m2")!;
  await cluster.stopMember(2);
  await until(() => use((client) => client.cluster.remove(id)).then(Boolean, () => false), "m2 is removed", 60_000);
  const addLearner = (port: number) =>
    use((client) => client.cluster.add([`http://127.0.0.1:${port}`], { isLearner: true }));
  await until(() => addLearner(1).then(Boolean, () => false), "a learner is added", 60_000);
  await assert.rejects(addLearner(2), /too many learner/);
  await untilArchived(archive, await put("later"));
  await Promise.all([0, 1].map((at) => cluster.stopMember(at)));
  assert.doesNotMatch(await run("backup", "restore", archive, "--member=m0", `--data-dir=${folder}/newest`), /:2\b/);
  for (const source of [
    ["backup", "restore", archive, "--to-revision=2", `--data-dir=${folder}/m0`],
    ["snapshot", "restore", snapshot, `--data-dir=${dirOf(0)}`],
  ]) {
    const output = await run(...source, "--member=m0");
    assert.match(output, /has the members m0=[^,]+, m1=[^,]+\. The member m2 was removed later/);
    const [, line] = / etcdutl (.*) Then start/.exec(output)!;
    await run(...line!.split(" "));
  }
});

test("recover takes the writes that only the directory's own backup holds, unless it is told not to", async (t) => {
  const { folder, archive, put, dirOf, stop, start } = await site(t, 1, true);
  await untilArchived(archive, 2);
  await stop();
  cpSync(dirOf(0), `${folder}/stale`, { recursive: true });
  await start();
  await untilArchived(archive, await put("only in the archive"));
  await stop();
  const recover = ["recover", `${folder}/stale`, "--member=m0", `--data-dir=${folder}/new`, "--yes"];
  const value = async () =>
    (await pasted(["etcdctl", "get", "key", `--from=${folder}/new`, "--print-value-only"])).stdout;
  await run(...recover);
  assert.equal(await value(), "only in the archive\n");
  renameSync(`${folder}/archive`, `${folder}/unmounted`);
  assert.match(
    (await etcdutl(...recover)).stderr,
    /cannot compare these directories with their backup.*--backup-url=/s,
  );
  await run(...recover, "--backup-url=");
  assert.equal(await value(), "saved\n");
});

test("a copy at other addresses is not the archive's newest state until it is chosen", async (t) => {
  for (const kind of ["backup", "snapshot"]) {
    const { folder, snapshot, archive, stop } = await site(t, 1, true);
    await untilArchived(archive, 2);
    await stop();
    await run(kind, "restore", kind === "backup" ? archive : snapshot, `--data-dir=${folder}/copy`);
    await using _copy = await startEtcd({ dataDir: `${folder}/copy`, config: { backupUrl: archive } });
    const catalog = async () => await listArchive(await openArchive(archive, {}));
    await until(async () => (await catalog()).histories[1]?.bases.length === 1, "the copy has a base", 60_000);
    const newest = ["backup", "restore", archive, `--output=${folder}/newest.db`];
    assert.match((await etcdutl(...newest)).stderr, /do not continue each other/);
    const [production, copy] = (await catalog()).histories;
    // The copy's clients have seen its revisions, and a later restore of this file adds only a billion.
    const file = await run("backup", "restore", archive, `--history=${production!.id}`, `--output=${folder}/old.db`);
    assert.ok(Number(/The revision is now (\d+)/.exec(file)![1]) + 1e9 > copy!.end.revision);
    await run("backup", "choose", archive, `--history=${copy!.id}`);
    await run(...newest);
  }
});
