/**
 * Refusals when an archive holds several backup histories, with real members. Every printed command is run unedited.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { openArchive } from "../../src/recovery/backup/open-archive.ts";
import { hostUrl, startEtcd } from "../../src/start/index.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { freePort } from "../support/free-port.ts";
import { pasted } from "../support/pasted.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

/** One member with fixed flags, in a folder whose name needs quotes. */
async function machine(t: TestContext) {
  const folder = `${scratchFolder(t)}/it's here`;
  const url = `file://${folder}/archive`;
  const peer = hostUrl("http", `127.0.0.1:${await freePort()}`);
  const peerUrl = peer.text;
  const dataDir = `${folder}/data`;
  const log: string[] = [];
  const note = (level: string) => (message: string, fields?: object) =>
    void log.push(JSON.stringify([level, message, fields], (_, value) => (typeof value === "bigint" ? 0 : value)));
  const logger: Logger = { ...SILENT_LOGGER, warn: note("warn"), error: note("error"), with: () => logger };
  const start = (config: object = {}, directory = dataDir) =>
    startEtcd({
      name: "m",
      dataDir: directory,
      logger,
      config: {
        backupUrl: url,
        listenPeerUrls: [peer],
        advertisePeerUrls: [peer],
        initialCluster: `m=${peerUrl}`,
        ...config,
      },
    });
  const bases = async () =>
    (await listArchive(await openArchive(url, { mayBeMissing: true }))).histories.flatMap((each) => each.bases).length;
  /** Runs the member until it has a new base. Returns the value that it held, and puts a new one. */
  const live = async (value: string, config?: object, directory?: string) => {
    const before = await bases();
    await using etcd = await start(config, directory);
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    await until(async () => (await bases()) > before);
    const found = (await client.get("key"))?.value;
    await client.put("key", value);
    return found;
  };
  const wipe = () => rmSync(dataDir, { recursive: true });
  return { folder, url, peerUrl, dataDir, log, start, live, wipe };
}

const EMPTY_START = { backupRefuseEmptyStart: false };

function refusal(starting: Promise<unknown>): Promise<Error> {
  return starting.then(
    () => assert.fail("the member starts"),
    (error: Error) => error,
  );
}

function commandsIn(text: string): string[] {
  return [...text.matchAll(/^ +(etcd[uc]tl .*)$/gm)].map(([, command]) => command!);
}

test("after an empty restart every reader refuses, the suggested command works, and the archive records the choice", async (t) => {
  const { folder, url, peerUrl, live, wipe } = await machine(t);
  await live("real");
  wipe();
  assert.equal(await live("empty", EMPTY_START), undefined);

  const read = await pasted(["etcdctl", "get", "key", "--from", url, "--print-value-only", "--user=root:secret"]);
  assert.deepEqual([read.code, read.stdout, read.stderr.includes("secret")], [1, "", false]);
  assert.equal((await pasted(commandsIn(read.stderr)[0]!)).stdout, "real\n");
  assert.match((await pasted(["etcdctl", "undelete", "key", "--from", url])).stderr, /do not continue each other/);
  assert.match((await pasted(["etcdutl", "backup", "verify", url])).stdout, /^warning: .*\nOK/s);

  const member = ["--name=m", `--initial-cluster=m=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`];
  const refused = await pasted(["etcdutl", "backup", "restore", url, `--data-dir=${folder}/new`, ...member]);
  assert.deepEqual([refused.code, existsSync(`${folder}/new`)], [1, false]);
  assert.match(refused.stderr, /until \S+Z \(revision 2\)\n.* in all.*the first backup\n.*\n.*\n.*\n.*began empty\n/);
  assert.equal((await pasted(commandsIn(refused.stderr)[0]!)).code, 0);
  assert.equal(await live("later", {}, `${folder}/new`), "real");
  const after = await pasted(["etcdctl", "get", "key", "--from", url, "--print-value-only"]);
  assert.deepEqual([after.stdout, after.stderr], ["later\n", ""]);
});

/** The first history ends at revision 2. One restore of it reaches revision 4, and then a second one revision 3. */
async function restoredTwice(t: TestContext) {
  const { folder, url, dataDir, start, live } = await machine(t);
  const restore = ["etcdutl", "backup", "restore", url];
  await live("first");
  const { stdout } = await pasted([...restore, "--member=m", `--data-dir=${dataDir}`, "--bump-revision=0", "-w=json"]);
  await live("abandoned");
  {
    await using etcd = await start();
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    await client.put("key", "last");
    await untilArchived(url, 4);
  }
  const again = [`--history=${JSON.parse(stdout).history}`, "--bump-revision=0"];
  assert.equal((await pasted([...restore, "--member=m", `--data-dir=${dataDir}`, ...again])).code, 0);
  await live("current");
  const valueIn = async (path: string) =>
    (await pasted(["etcdctl", "get", "key", `--from=${path}`, "--print-value-only"])).stdout;
  return { folder, restore, valueIn };
}

test("a restore names an abandoned backup history that differs at the target, and the suggested command restores it", async (t) => {
  const { folder, restore, valueIn } = await restoredTwice(t);
  for (const flags of [
    [`--output=${folder}/file`],
    [`--data-dir=${folder}/dir`],
    ["--member=m", `--data-dir=${folder}/m`],
  ]) {
    const first = await pasted([...restore, ...flags, "--to-revision=3", "-w=json"]);
    assert.equal(await valueIn(JSON.parse(first.stdout).path), "current\n");
    assert.match(first.stderr, /Warning: history \S+ has other data for this target/);
    const second = await pasted(commandsIn(first.stderr)[0]!);
    assert.equal(await valueIn(JSON.parse(second.stdout).path), "abandoned\n");
    assert.doesNotMatch(second.stderr, /other data/);
  }
  assert.equal((await pasted([...restore, `--output=${folder}/newest`])).stderr, "");
});

test("after a restore to too early a point, a later target restores the abandoned data or names the state that lacks it", async (t) => {
  const { folder, url, dataDir, live } = await machine(t);
  const restore = ["etcdutl", "backup", "restore", url];
  await live("wanted");
  await pasted([...restore, "--member=m", `--data-dir=${dataDir}`, "--to-revision=1"]);
  const between = new Date().toISOString();
  assert.equal(await live("later"), undefined);
  const inside = await pasted([...restore, `--output=${folder}/inside`, "--to-revision=2"]);
  assert.match(inside.stdout, /^Restored .*revision 2\)/);
  assert.match(inside.stderr, /^Warning: this state has changes after revision 1 that a later restore left behind\n$/);
  const refused = await pasted([...restore, `--output=${folder}/between`, `--to-time=${between}`]);
  assert.match(refused.stderr, /nearest after: .*\n.*from a restore to revision 1, and lacks revisions 2 to 2/);
});

test("a refusal offers no command for a history that lacks the target", async (t) => {
  const { folder, restore, valueIn } = await restoredTwice(t);
  for (const [i, flags] of [[], ["--history=unknown"]].entries()) {
    const { code, stderr } = await pasted([...restore, `--output=${folder}/${i}.db`, "--to-revision=4", ...flags]);
    assert.deepEqual([code, commandsIn(stderr).length], [1, 1], stderr);
    assert.match(stderr, /in this history, revision 4 cannot be restored\n +nearest before: .*revision 3/);
    assert.equal((await pasted(commandsIn(stderr)[0]!)).code, 0);
    assert.equal(await valueIn(`${folder}/${i}.db`), "last\n");
  }
  const { stderr } = await pasted([...restore, `--output=${folder}/none.db`, "--to-revision=9", "--history=unknown"]);
  assert.deepEqual([commandsIn(stderr), /no history can be used/.test(stderr)], [[], true]);
});

test("a member on the wrong lineage is reported in its log, its metrics and doctor, whose command fixes it", async (t) => {
  const { url, log, start, live, wipe } = await machine(t);
  await live("real");
  wipe();
  await using etcd = await start(EMPTY_START);
  const metrics = async () => await (await fetch(`${etcd.clientUrl}/metrics`)).text();
  await until(async () => /^etcd_ts_backup_rival_histories\{.*\} 1$/m.test(await metrics()));
  await until(async () => /^etcd_ts_backup_restorable_timestamp_seconds [1-9]/m.test(await metrics()));
  assert.ok(log.some((line) => /"error".*does not continue the other data/.test(line)));
  const doctor = await pasted(["etcdctl", `--endpoints=${etcd.clientUrl}`, "doctor", "-w=json"]);
  const { findings } = JSON.parse(doctor.stdout);
  const { severity, remedy } = findings.find(({ code }: { code: string }) => code === "backup-rival-histories");
  assert.equal(severity, "critical");
  assert.match((await pasted(remedy[0].command)).stdout, /a candidate for the newest state/);
  assert.match((await pasted(remedy[1].command)).stdout, /Set aside, not deleted/);
  assert.equal(JSON.parse((await pasted(["etcdutl", "backup", "list", url, "-w=json"])).stdout).heads.length, 1);
});

test("the automatic restore stops at a fork, and after one choice restores and logs the point in time", async (t) => {
  const { log, start, live, wipe } = await machine(t);
  const automatic = { autoBootstrap: true, initialClusterFromBackup: true };
  await live("real", automatic);
  assert.ok(log.some((line) => /"warn".*there is no backup to restore/.test(line)));
  wipe();
  await live("empty", EMPTY_START);
  wipe();
  const { message } = await refusal(start(automatic));
  assert.equal((await pasted(/`(.*?)`/.exec(message)![1]!)).code, 0);
  assert.equal(await live("later", automatic), "real");
  assert.ok(log.some((line) => /restored the backup.*"revision":2,"moment":"\S+Z","age-seconds":\d+/.test(line)));
});

test("a member with a backup makes its first start, refuses an empty one, and prints the restore", async (t) => {
  const { dataDir, start, live, wipe } = await machine(t);
  await live("real");
  wipe();
  await assert.rejects(start({ autoBootstrap: true }), /holds a backup/);
  wipe();
  const { message } = await refusal(start());
  assert.equal(existsSync(dataDir), false);
  assert.match(message, /has other members.*--join-replace/);
  assert.equal((await pasted(/`(etcdutl [^`]*)`/.exec(message)![1]!)).code, 0);
  assert.equal(await live("later"), "real");
});

test("a recovery continues its history, and refuses an old volume of a cluster that was restored since", async (t) => {
  const { folder, url, peerUrl, dataDir, live } = await machine(t);
  await live("real");
  cpSync(dataDir, `${folder}/old`, { recursive: true });
  const member = ["--name=m", `--initial-advertise-peer-urls=${peerUrl}`, "--yes"];
  assert.equal((await pasted(["etcdutl", "recover", dataDir, `--data-dir=${folder}/new`, ...member])).code, 0);
  assert.equal(await live("later", {}, `${folder}/new`), "real");
  const newest = await pasted(["etcdctl", "get", "key", "--from", url, "--print-value-only"]);
  assert.deepEqual([newest.stdout, newest.stderr], ["later\n", ""]);

  const again = ["etcdutl", "recover", `${folder}/old`, `--data-dir=${folder}/again`, `--backup-url=${url}`, ...member];
  const refused = await pasted(again);
  assert.deepEqual([refused.code, /may be old volumes/.test(refused.stderr)], [1, true]);
  assert.match((await pasted(commandsIn(refused.stderr)[0]!)).stdout, /Recovered the data of revision 2/);
});

test("a founder may start late, after the others have shipped a base", async (t) => {
  const folder = scratchFolder(t);
  const backupUrl = `file://${folder}/archive`;
  const peers = [await freePort(), await freePort(), await freePort()].map((port) =>
    hostUrl("http", `127.0.0.1:${port}`),
  );
  const initialCluster = peers.map(({ text }, i) => `m${i}=${text}`).join();
  const start = (i: number) => {
    const urls = { listenPeerUrls: [peers[i]!], advertisePeerUrls: [peers[i]!] };
    const config = { ...urls, initialCluster, backupUrl };
    return startEtcd({ name: `m${i}`, dataDir: `${folder}/m${i}`, config });
  };
  const starting = [start(0), start(1)];
  await using _first = await starting[0]!;
  await using _second = await starting[1]!;
  await untilArchived(backupUrl, 1);
  await using late = await start(2);
  await using client = new EtcdClient({ endpoints: [late.clientUrl] });
  await client.put("key", "value");
  assert.equal((await client.get("key"))?.modRevision, 2);
});

test("recover uses the chosen backup history, not the longer log of another lineage", async (t) => {
  const { folder, url, peerUrl, dataDir, start, live } = await machine(t);
  await live("first");
  cpSync(dataDir, `${folder}/stale`, { recursive: true });
  {
    await using etcd = await start();
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    await client.put("key", "real");
    await untilArchived(url, 3);
  }
  assert.match((await refusal(start({}, `${folder}/stale`))).message, /its backup has entry.*`etcdutl recover /);
  {
    // A member with data does not depend on its store, so the stale member starts while the archive is unreadable.
    renameSync(`${folder}/archive`, `${folder}/away`);
    writeFileSync(`${folder}/archive`, "");
    await using etcd = await start({}, `${folder}/stale`);
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    await client.put("key", "stale");
    rmSync(`${folder}/archive`);
    renameSync(`${folder}/away`, `${folder}/archive`);
    await until(async () => (await listArchive(await openArchive(url))).lineage.heads.length === 2);
  }
  await (await start({}, `${folder}/stale`)).close();
  const flags = [`--data-dir=${folder}/new`, "--name=m", `--initial-advertise-peer-urls=${peerUrl}`, "--yes"];
  const recover = ["etcdutl", "recover", `${folder}/stale`, `--backup-url=${url}`, ...flags];
  const [real] = commandsIn((await pasted([...recover, dataDir])).stderr);
  const forced = await pasted([...recover, /--history=\S+/.exec(real!)![0]]);
  assert.deepEqual([forced.code, /belongs to history/.test(forced.stderr)], [1, true]);
  assert.equal((await pasted(real!)).code, 0);
  assert.equal(
    (await pasted(["etcdctl", "get", "key", `--from=${folder}/new`, "--print-value-only"])).stdout,
    "real\n",
  );
});

test("scheduled snapshots of an empty restart that has outgrown the old data neither join nor expire it", async (t) => {
  const { url, start, wipe } = await machine(t);
  const save = async (values: string[]) => {
    await using etcd = await start({ backupUrl: "" });
    await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
    for (const value of values) await client.put("key", value);
    return await pasted(["etcdctl", `--endpoints=${etcd.clientUrl}`, "backup", "run", url, "--retention=1ms"]);
  };
  const histories = async () => (await listArchive(await openArchive(url, { mayBeMissing: true }))).histories;
  await save(["real1"]);
  assert.deepEqual([(await save(["real2"])).stderr, (await histories()).length], ["", 1]);
  wipe();
  assert.match((await save(Array(12).fill("empty"))).stderr, /does not continue the other data/);
  await save(["empty"]);
  const read = await pasted(["etcdctl", "get", "key", "--from", url, "--print-value-only"]);
  assert.equal((await pasted(commandsIn(read.stderr)[0]!)).stdout, "real2\n");
  assert.equal((await histories()).length, 2);
});
