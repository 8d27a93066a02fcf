/** `--member` of `backup restore`, `snapshot restore` and `recover`, on the usual directories of stopped members. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import type { Report } from "../../src/apps/doctor/report.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { dataDir } from "../../src/etcd/disk/data-dir.ts";
import { restoreMember, withWarningsOnly } from "../../src/recovery/backup/restore/restore-member.ts";
import type { NamedBySource } from "../../src/recovery/backup/restore/restore-options.ts";
import { snapshotSource } from "../../src/recovery/backup/restore/snapshot-source.ts";
import { surveyDataDir } from "../../src/recovery/survey/survey.ts";
import { startEtcd } from "../../src/start/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { pasted } from "../support/pasted.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "etcd-ts-one-step-"));
const at = (...names: string[]): string => join(folder, ...names);
const [ARCHIVE, SNAPSHOT] = [at("archive"), at("snapshot.db")];
let cluster: LocalCluster;
const dirOf = (member: number): string => cluster.members[member]!.dataDir;
const all = (step: (member: number) => Promise<void>): Promise<unknown> => Promise.all([0, 1, 2].map(step));
const connect = (member: number): EtcdClient => new EtcdClient({ endpoints: cluster.members[member]!.clientUrl });

/** The snapshot is at revision 3, and the archive and the directories at revision 4. */
before(async () => {
  cluster = await LocalCluster.start(3, { backupUrl: ARCHIVE, backupIntervalMs: 100 });
  await using client = connect(0);
  await client.put("key", "saved");
  await client.put("lock", "holder", { lease: await client.lease(600) });
  writeFileSync(SNAPSHOT, await buffer(client.maintenance.snapshot()));
  await until(async () => (await etcdutl("backup", "list", ARCHIVE)).stdout.includes("revision 3)"), "a base", 60_000);
  await client.put("key", "later");
  await until(async () => (await etcdutl("backup", "list", ARCHIVE)).stdout.includes("revision 4)"), "a put", 60_000);
  await cluster.settle();
  await all((member) => cluster.stopMember(member));
  cpSync(dirname(dirOf(0)), at("stopped"), { recursive: true });
});
after(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
});

/** Resolves to the output, with its sentences unwrapped. */
async function run(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdutl(...args);
  assert.equal(code, 0, stderr);
  return stdout.replace(/\n(?! {2}etcdutl) */g, " ");
}

async function refusal(...args: string[]): Promise<string> {
  const { code, stderr } = await etcdutl(...args);
  assert.notEqual(code, 0);
  return stderr;
}

function printed(output: string): string[][] {
  return [...output.matchAll(/^ {2}etcdutl (.*?)(?: Then start.*)?$/gm)].map(([, line]) => line!.split(" "));
}

function oldData(name: string, member = "m0"): string {
  cpSync(at("stopped", member), at(name), { recursive: true });
  return at(name);
}

function rewind(): void {
  for (const { name, dataDir: path } of cluster.members) {
    rmSync(path, { recursive: true });
    cpSync(at("stopped", name), path, { recursive: true });
  }
}

async function ownerIn(path: string, walDir = ""): Promise<unknown> {
  const location = { ...processContext().environment, dirs: dataDir(path, walDir) };
  return (await surveyDataDir(location, { isThorough: false })).log.owner;
}

/** Runs the printed lines and starts all members. Resolves to the values of `key` and `lock`. */
async function served(output: string): Promise<(string | undefined)[]> {
  assert.equal(printed(output).length, 2, output);
  for (const line of printed(output)) {
    const report = await run(...line);
    assert.match(report, /Member m\d is done/);
    assert.doesNotMatch(report, /etcdutl|each other/);
  }
  await all((member) => cluster.startMember(member, { backupUrl: "" }));
  try {
    await using client = connect(2);
    assert.ok((await client.put("new", "write")).header.revision > 1e9);
    return [(await client.get("key"))?.value, (await client.get("lock"))?.value];
  } finally {
    await all((member) => cluster.stopMember(member));
  }
}

test("backup restore --member rewinds three members, and says what it leaves behind", async () => {
  rewind();
  const output = await run("backup", "restore", ARCHIVE, "--member=m0", `--data-dir=${dirOf(0)}`, "--to-revision=3");
  assert.match(output, /1 leased key returns/);
  assert.match(output, /Revisions 4 to 4, which the archive has/);
  assert.match(output, /old data is now in \S+set-aside\/restore-1\. It has writes after revision 3/);
  assert.deepEqual(await served(output), ["saved", "holder"]);
  assert.match(await refusal(...printed(output)[0]!), /has already run after this same restore\n.*start it as it is/);
  assert.match(await run("hashkv", join(dirOf(1), "set-aside/restore-1/member/snap/db")), /^\d+, 4,/);
  // Later attempts move the evidence into set-aside, beside a copy that cannot be read.
  mkdirSync(join(dirOf(1), "set-aside/7/member/snap"), { recursive: true });
  writeFileSync(join(dirOf(1), "set-aside/7/member/snap/db"), "no database");
  const again = ["snapshot", "restore", SNAPSHOT, "--member=m1", `--data-dir=${dirOf(1)}`];
  const revisionIn = (text: string): number => Number(/The revision is now (\d+),/.exec(text)![1]);
  for (const _attempt of [2, 3]) assert.ok(revisionIn(await run(...again)) > revisionIn(output) + 1);
  assert.match(await refusal(...again, "--bump-revision=1000000000"), /would repeat\n.*--bump-revision=\d{13,}/);
  assert.match(await refusal(...printed(output)[0]!), /has already run after this same restore\n.*is for one use/);
});

test("snapshot restore --member --drop-leases leaves out the leased keys", async () => {
  rewind();
  const output = await run("snapshot", "restore", SNAPSHOT, "--member=m1", `--data-dir=${dirOf(1)}`, "--drop-leases");
  assert.match(output, /Dropped 1 leased key and 1 lease\./);
  assert.deepEqual(await served(output), ["saved", undefined]);
});

test("recover --member works in place, and hands the others a snapshot", async () => {
  rewind();
  const output = await run("recover", dirOf(0), "--member=m0", `--data-dir=${dirOf(0)}`, "--yes");
  assert.match(output, /It has no later write/);
  assert.deepEqual(await served(output), ["later", "holder"]);
});

test("the restored state determines the member IDs, and each attempt has its own cluster ID", async () => {
  const restore = async (name: string, ...flags: string[]): Promise<{ memberId: bigint; clusterId: bigint }> => {
    await run("snapshot", "restore", SNAPSHOT, "--member=m0", `--data-dir=${at(name)}`, ...flags);
    return (await ownerIn(at(name))) as { memberId: bigint; clusterId: bigint };
  };
  const [first, second] = [await restore("ids"), await restore("ids")];
  assert.equal(first.memberId, second.memberId);
  assert.notEqual(first.clusterId, second.clusterId);
  assert.deepEqual(
    await restore("ids", "--initial-cluster-token=t"),
    await restore("ids", "--initial-cluster-token=t"),
  );
  for (const flag of ["--drop-leases", "--bump-revision=5", "--initial-cluster=m0=http://127.0.0.1:1"])
    assert.notEqual((await restore("ids", flag)).memberId, first.memberId, flag);
});

test("a refusal leaves the old data as it was", async () => {
  const path = oldData("refused");
  const restore = (...flags: string[]): Promise<string> =>
    refusal("snapshot", "restore", SNAPSHOT, `--data-dir=${path}`, ...flags);
  assert.match(await restore("--member=m9"), /has no member "m9"\. Its members are "m0" \(http.*"m1".*"m2"/);
  assert.match(await restore("--member=m1"), /holds the data of member "m0"/);
  assert.match(await restore("--member=m0", "--expect-state=0123"), /gives the state \w{16}, not "0123"/);
  assert.match(await restore("--member=m0", "--name=m0"), /cannot be combined/);
  assert.match(await restore("--member=m0", `--wal-dir=${path}`), /needs a directory of its own/);
  assert.match(await restore("--drop-leases"), /needs --member/);
  assert.deepEqual(readdirSync(path), ["member"]);
  await using _running = await startEtcd({ dataDir: at("running") });
  assert.match(await restore("--member=m0", `--data-dir=${at("running")}`), /a member still runs here/);
});

test("a restore stops for an etcd that has waited for the old database's lock, and would run on it after the move", async () => {
  const path = oldData("awaited");
  const { environment } = processContext();
  const database = await environment.fileSystem.open(dataDir(path, "").db, "read");
  const source = snapshotSource(environment.fileSystem, SNAPSHOT, false);
  let waiter: Promise<void> | undefined;
  const fill = (target: string) => {
    waiter = (async () => {
      while (!(await database.lock())) await sleep(environment.clock, 50);
    })();
    return source.fill(target);
  };
  const options = { name: "m0", dataDir: path, walDir: "", seats: undefined, dropsLeases: false } as NamedBySource;
  await assert.rejects(
    restoreMember(withWarningsOnly(environment), options, { ...source, fill }),
    /a member still runs here/,
  );
  await waiter;
  await database.close();
  assert.deepEqual(readdirSync(path), ["member"]);
});

test("recover stops for an etcd that has waited for the lock of the directory that it reads and replaces", async () => {
  const path = oldData("awaited-source");
  const { environment } = processContext();
  const database = await environment.fileSystem.open(dataDir(path, "").db, "read");
  const recovery = refusal("recover", path, "--member=m0", `--data-dir=${path}`, "--yes");
  const waiter = (async () => {
    while (!existsSync(join(path, "restore.lock")) || !(await database.lock())) await sleep(environment.clock, 1);
  })();
  assert.match(await recovery, /a member still runs here/);
  await waiter;
  await database.close();
  assert.deepEqual(readdirSync(path), ["member"]);
});

test("a restore fails if an etcd takes the old database just as it is moved", async () => {
  const path = oldData("raced");
  const { environment } = processContext();
  const database = await environment.fileSystem.open(dataDir(path, "").db, "read");
  const restore = refusal("snapshot", "restore", SNAPSHOT, "--member=m0", `--data-dir=${path}`);
  while (!existsSync(join(path, "set-aside")) || !(await database.lock())) await sleep(environment.clock, 1);
  assert.match(await restore, /runs on the old database in "\S+restore-1"/);
  await database.close();
});

test("an old --wal-dir is set aside, also by the attempt after an interrupted one", async () => {
  const [path, wal] = [oldData("split"), at("split-wal")];
  const oldOwner = await ownerIn(path);
  mkdirSync(join(wal, "set-aside"), { recursive: true });
  renameSync(join(path, "member/wal"), join(wal, "set-aside/restore-1"));
  writeFileSync(join(path, "restore.unfinished"), "restore-1");
  const flags = ["--member=m0", `--data-dir=${path}`, `--wal-dir=${wal}`];
  assert.match(await refusal("recover", path, ...flags), /has moved a part of the data/);
  assert.deepEqual(readdirSync(path).sort(), ["member", "restore.unfinished"]);
  assert.match(
    await refusal("recover", path, ...flags, "--yes"),
    /give "\S+restore-1" as the source instead, and "\S+"/,
  );
  await run("snapshot", "restore", SNAPSHOT, ...flags);
  assert.deepEqual(await ownerIn(join(path, "set-aside/restore-1"), join(wal, "set-aside/restore-1")), oldOwner);
  const newOwner = await ownerIn(path, wal);
  assert.ok(newOwner !== undefined && !existsSync(join(path, "restore.unfinished")));
  await run("recover", path, ...flags, "--yes");
  assert.deepEqual(await ownerIn(join(path, "set-aside/restore-2"), join(wal, "set-aside/restore-2")), newOwner);
});

test("no member starts on an interrupted restore, and a plan moves nothing", async () => {
  const path = oldData("killed");
  const flags = ["--member=m0", `--data-dir=${path}`];
  writeFileSync(join(path, "restore.unfinished"), "restore-1");
  await assert.rejects(startEtcd({ dataDir: path }), /a restore has failed here/);
  assert.match(await run("recover", path, ...flags), /Nothing was written/);
  assert.deepEqual(readdirSync(path).sort(), ["member", "restore.unfinished"]);
  assert.match(await run("recover", path, ...flags, "--yes"), /old data is now in \S+restore-1\./);
  // Simulates a restore that was killed at its very end.
  writeFileSync(join(path, "restore.unfinished"), "restore-1");
  assert.match(await refusal("recover", path, ...flags), /give "\S+restore-1" as the source instead/);
  assert.match(await run("snapshot", "restore", SNAPSHOT, ...flags), /restore-1\. It has writes after revision 3/);
});

test("the marker of an unfinished restore is ignored if a member has run in the directory since", async () => {
  const path = oldData("stale");
  const flags = ["--member=m0", `--data-dir=${path}`];
  oldData("stale/set-aside/restore-1");
  writeFileSync(join(path, "restore.unfinished"), "restore-1");
  assert.match(await run("recover", path, ...flags), /Nothing was written/);
  assert.match(await run("snapshot", "restore", SNAPSHOT, ...flags), /old data is now in \S+restore-2\./);
  assert.match(await refusal("recover", path, at("stopped/m1"), ...flags), /different clusters\n.*set-aside/);
});

test("a source that lacks current members is refused, with a command for each choice", async () => {
  const [peerUrl] = /(?<="m0" \()[^)]+/.exec(
    await refusal("snapshot", "restore", SNAPSHOT, "--member=m9", `--data-dir=${at("lone")}`),
  )!;
  const lone = [`--data-dir=${at("lone")}`, `--initial-cluster=m0=${peerUrl}`];
  await run("snapshot", "restore", SNAPSHOT, "--member=m0", ...lone);
  const source = ["snapshot", "restore", at("lone/member/snap/db"), "--skip-hash-check", "--member=m0"];
  const restore = [...source, `--data-dir=${oldData("grown")}`];
  const refused = await refusal(...restore, "--initial-cluster-token=t");
  assert.match(refused, /lists members that the source lacks: "m1", "m2"/);
  assert.doesNotMatch(refused, /token/);
  assert.deepEqual(readdirSync(at("grown")), ["member"]);
  const [today, onlySource] = printed(refused);
  assert.equal(printed(await run(...today!)).length, 2);
  assert.match(await refusal(...restore), /the source lacks: "m1", "m2"/);
  assert.match(await run(...onlySource!), /has the members m0=[^,]+\. /);
});

test("a printed command is refused if it still has the first member's --wal-dir", async () => {
  const dirs = [`--data-dir=${at("shared/m0")}`, `--wal-dir=${at("shared/wal")}`];
  const [line] = printed(await run("snapshot", "restore", SNAPSHOT, "--member=m0", ...dirs));
  assert.match(await refusal(...line!), /shared\/wal" holds the WAL of member "m0"/);
});

test("doctor prints the fix for a member that was restored with the default peer URL", async (t) => {
  await run("snapshot", "restore", SNAPSHOT, `--data-dir=${at("default")}`);
  await cluster.startMember(0, { dataDir: at("default"), backupUrl: "" });
  t.after(() => cluster.stopMember(0));
  const endpoint = `--endpoints=${cluster.members[0]!.clientUrl}`;
  const fix = async (): Promise<string | undefined> => {
    const { findings } = JSON.parse((await pasted(["etcdctl", endpoint, "doctor", "-w=json"])).stdout) as Report;
    return findings.find(({ code }) => code === "stale-peer-url")?.remedy[0]?.command?.toString();
  };
  const command = (await fix())!;
  assert.match(command, /member update \w+ --peer-urls=http:\/\/127\.0\.0\.1:\d+$/);
  assert.equal((await pasted(command)).code, 0);
  assert.equal(await fix(), undefined);
});
