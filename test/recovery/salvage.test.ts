/** `recover`, `snapshot restore` and `--from` on damaged data directories. */
import assert from "node:assert/strict";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { startEtcd } from "../../src/start/index.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { contentsOf, editFile, PAGE, spoilBranches, spoilPages } from "../support/salvage.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const folder = scratchFolder();
let names = 0;
const fresh = (): string => join(folder, `f${names++}`);
const db = (dataDir: string): string => join(dataDir, "member/snap/db");
const wal = (dataDir: string): string => join(dataDir, "member/wal");
const segment = (dataDir: string): string =>
  join(wal(dataDir), readdirSync(wal(dataDir)).find((name) => name.endsWith(".wal"))!);

function copy(dataDir: string): string {
  const path = fresh();
  cpSync(dataDir, path, { recursive: true });
  return path;
}

async function fill(url: string, from: number, to: number, text = "value"): Promise<void> {
  const client = new EtcdClient({ endpoints: url, timeoutMs: 60_000 });
  for (let at = from; at < to; at++) await client.put(`/k/${at}`, `${text}-${at}-`.padEnd(500, "x"));
  await client.close();
}

async function write(
  dataDir: string,
  from: number,
  to: number,
  { text = "value", backupUrl = "" } = {},
): Promise<string> {
  const config = { walSegmentBytes: 1 << 20, snapshotCount: 30, ...(backupUrl && { backupUrl }) };
  const etcd = await startEtcd({ dataDir, config });
  await fill(etcd.clientUrl, from, to, text);
  if (backupUrl) await untilArchived(backupUrl, to + 1);
  await etcd.close();
  return dataDir;
}

/** The peer URL of an embedded member. `recover` finds nothing listening there. */
const PEER = "http://127.0.0.1:0";
const whole = await write(fresh(), 0, 40);
const early = copy(whole);
await write(whole, 40, 100);
const expected = (await contentsOf(whole)).keys;
const restoredEarly = fresh();
await etcdutl(
  "snapshot",
  "restore",
  db(early),
  "--skip-hash-check",
  "--bump-revision=0",
  `--data-dir=${restoredEarly}`,
  `--initial-advertise-peer-urls=${PEER}`,
  `--initial-cluster=default=${PEER}`,
);
/** Its WAL has only the keys from 40 on. */
const restored = await write(copy(restoredEarly), 40, 100);

async function recover(...args: string[]) {
  const target = fresh();
  const member = [`--data-dir=${target}`, "--name=a", "--initial-advertise-peer-urls=http://127.0.0.1:2380"];
  const result = await etcdutl("recover", ...member, "--yes", ...args);
  const keys = result.code === 0 ? (await contentsOf(target)).keys : undefined;
  assert.equal(existsSync(target), result.code === 0);
  return { ...result, text: result.stdout.replace(/\s+/g, " "), keys };
}

async function recoversAll(...args: string[]): Promise<string> {
  const { stderr, keys, text } = await recover(...args);
  assert.deepEqual(keys, expected, stderr + text);
  return text;
}

const flipIn = (path: string, text: string): void => editFile(path, (bytes) => bytes.write("X", bytes.indexOf(text)));
const LOSSLESS: Record<string, (dataDir: string) => void> = {
  "a damaged page": (dataDir) => spoilPages(db(dataDir), "value-70-"),
  "a zeroed database": (dataDir) => editFile(db(dataDir), (bytes) => bytes.fill(0)),
  "no database": (dataDir) => rmSync(db(dataDir)),
  "an old database": (dataDir) => cpSync(db(early), db(dataDir)),
  "an old database and a damaged entry that it has applied": (dataDir) => {
    cpSync(db(early), db(dataDir));
    flipIn(segment(dataDir), "value-10-");
  },
};

for (const [harm, inflict] of Object.entries(LOSSLESS))
  test(`the WAL compensates for ${harm}, without a flag`, async () => {
    const dataDir = copy(whole);
    inflict(dataDir);
    assert.deepEqual((await contentsOf(dataDir)).keys, expected);
    assert.match(await recoversAll(dataDir), /No acknowledged write/);
  });

test("the WAL is not replayed across the revision that a copy has raised", async () => {
  const dataDir = await write(copy(early), 40, 50);
  rmSync(db(dataDir));
  assert.match((await recover(dataDir)).stderr, /--salvage/);
});

test("a hole is filled from a WAL that does not reach back to an empty database", async () => {
  for (const text of ["value-70-", "value-99-"]) {
    const dataDir = copy(restored);
    spoilPages(db(dataDir), text);
    await recoversAll(dataDir);
  }
});

test("the WAL of a restored member is not mistaken for a complete log", async () => {
  const dataDir = copy(restored);
  rmSync(db(dataDir));
  assert.match((await recover(dataDir)).stderr, /--salvage/);
  const { keys, text } = await recover(dataDir, "--salvage");
  assert.equal(keys?.size, 60);
  assert.match(text, /AUTHENTICATION MAY BE OFF/);
});

test("a damaged page with no replacement needs --salvage, which lists the loss", async () => {
  const dataDir = copy(restored);
  spoilPages(db(dataDir), "value-20-");
  await assert.rejects(contentsOf(dataDir), { hint: /--salvage/ });
  await assert.rejects(contentsOf(db(dataDir)), { hint: /--salvage/ });
  assert.match((await recover(dataDir)).stderr, /--salvage/);
  const report = fresh();
  const { keys, text } = await recover(dataDir, "--salvage", `--salvage-report=${report}`);
  const lost = [...expected].filter(([key]) => !keys!.has(key)).map(([, { revision }]) => revision);
  assert.ok(lost.length > 0 && lost.length < 9);
  assert.deepEqual(JSON.parse(readFileSync(report, "utf8")).lostRevisions, [
    { from: Math.min(...lost), to: Math.max(...lost) },
  ]);
  assert.match(text, /Lost revisions.* may be stale.*"\/k\/0"/);
  assert.deepEqual((await contentsOf(dataDir, "")).keys, keys);

  const target = fresh();
  const restore = ["snapshot", "restore", db(dataDir), `--data-dir=${target}`];
  assert.match((await etcdutl(...restore, "--skip-hash-check")).stderr, /--salvage/);
  assert.match(
    (await etcdutl(...restore, "--salvage", `--salvage-report=${db(dataDir)}`)).stderr,
    /not a salvage report/,
  );
  assert.match((await etcdutl(...restore, "--salvage")).stderr, /Warning: Lost revisions/);
  assert.deepEqual((await contentsOf(target)).keys, keys);
});

test("the keys below damaged branches, roots and meta pages are all found", async () => {
  const path = db(copy(whole));
  spoilBranches(path);
  assert.deepEqual((await contentsOf(path, "")).keys, expected);
  editFile(path, (bytes) => bytes.fill(0, 0, 2 * PAGE));
  assert.deepEqual((await contentsOf(path, "")).keys, expected);
  spoilPages(path, "authUsers");
  const { keys, warnings } = await contentsOf(path, "");
  assert.deepEqual(keys, expected);
  assert.match(warnings, /switch is lost. AUTHENTICATION IS OFF/);
});

test("a WAL is replayed up to its damage, with --salvage", async () => {
  const zeroBlock = (path: string, text: string): void =>
    editFile(path, (bytes) => bytes.fill(0, bytes.indexOf(text) & ~511, (bytes.indexOf(text) & ~511) + 1024));
  for (const harm of [flipIn, zeroBlock]) {
    const dataDir = copy(whole);
    cpSync(db(early), db(dataDir));
    harm(segment(dataDir), "value-70-");
    assert.match((await recover(dataDir)).stderr, /--salvage/);
    const { keys, text } = await recover(dataDir, "--salvage");
    assert.ok(keys!.has("/k/68") && !keys!.has("/k/70"));
    assert.match(text, new RegExp(`may be stale.*Revisions after ${keys!.size + 1} are lost`));
  }
});

test("an older intact directory, or the archive, replaces a damaged database", async () => {
  const backupUrl = `file://${fresh()}`;
  const dataDir = await write(copy(restoredEarly), 40, 60, { backupUrl });
  const older = copy(dataDir);
  await write(dataDir, 60, 100);
  spoilPages(db(dataDir), "value-20-");
  assert.match(await recoversAll(dataDir, older), /its WAL continues the data of/);
  assert.match(await recoversAll(dataDir, `--backup-url=${backupUrl}`), /continues the data of the backup archive/);
});

test("sources that conflict without a majority stop the recovery, with commands that work", async () => {
  const other = await write(copy(early), 40, 120, { text: "other" });
  const { stderr } = await recover(whole, other);
  assert.match(stderr, /different entries at index/);
  const commands = stderr.match(/(?<=\n {2}etcdutl )recover .*/g)!;
  assert.equal(commands.length, 2);
  for (const command of commands) assert.match((await etcdutl(...command.split(" "))).stdout, /To go ahead/);
});

test("members that restarted empty do not outvote the only copy of the data", async (t) => {
  const cluster = await LocalCluster.start(3, { walSegmentBytes: 1 << 20 });
  t.after(() => cluster.close());
  await fill(cluster.members[0]!.clientUrl, 0, 10);
  for (const at of [0, 1, 2]) await cluster.stopMember(at);
  const dirs = cluster.members.map(({ dataDir }) => dataDir);
  for (const dataDir of dirs.slice(1)) rmSync(dataDir, { recursive: true });
  await Promise.all([cluster.startMember(1), cluster.startMember(2)]);
  for (const at of [1, 2]) await fill(cluster.members[at]!.clientUrl, at, at + 1, "other");
  for (const at of [1, 2]) await cluster.stopMember(at);
  const { code, stderr } = await recover(...dirs);
  assert.equal(code, 1);
  const choices = stderr.match(/(?<=\n {2}etcdutl )recover .*/g)!.map((command) => command.split(" "));
  const sets = choices.map((words) => dirs.filter((dataDir) => words.includes(dataDir)));
  assert.deepEqual(sets, [dirs.slice(0, 1), dirs.slice(1)]);
  const { keys, text } = await recover(...sets[0]!);
  assert.equal(keys!.size, 10);
  assert.match(text, /If the cluster had one, add --backup-url/);
});

test("the plan names a backup that it has not read", async () => {
  const backupUrl = `file://${fresh()}`;
  const dataDir = await write(fresh(), 0, 5, { backupUrl });
  assert.match((await recover(dataDir, "--backup-url=")).text, /Newer writes in the backup .* Add --backup-url/);
  assert.doesNotMatch((await recover(dataDir)).text, /Newer writes in/);
});

test("a majority outvotes a changed value that no checksum shows", async (t) => {
  const cluster = await LocalCluster.start(3, { walSegmentBytes: 1 << 20 });
  t.after(() => cluster.close());
  for (const [at, { clientUrl }] of cluster.members.entries()) await fill(clientUrl, at, at + 1);
  await cluster.settle();
  for (const at of [0, 1, 2]) await cluster.stopMember(at);
  const dirs = cluster.members.map(({ dataDir }) => dataDir);
  editFile(db(dirs[0]!), (bytes) => {
    for (let at = withoutChecksums(bytes).indexOf("value-0-"); at >= 0; at = bytes.indexOf("value-0-"))
      bytes.write("X", at);
  });
  assert.match((await recover(dirs[0]!, dirs[1]!)).stderr, /different keys or values at revision/);
  const { keys, text } = await recover(...dirs);
  assert.match(keys!.get("/k/0")!.value, /^value-0-/);
  assert.match(text, /m0" is left out/);
});
