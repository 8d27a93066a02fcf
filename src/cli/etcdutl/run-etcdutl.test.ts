/**
 * etcdutl on snapshots of an etcd-ts server: restored members serve the saved data, and damaged files are rejected. The
 * comparison with etcd's etcdutl is in test/real.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFile, mkdir, mkdtemp, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { etcdPart } from "../../../test/support/etcd-part.ts";
import { etcdutl } from "../../../test/support/etcdutl.ts";
import { LocalCluster } from "../../../test/support/local-cluster.ts";
import { withoutChecksums } from "../../../test/support/page-checksums.ts";
import { repository } from "../../../test/support/repository.ts";
import { until } from "../../../test/support/until.ts";
import { takeLock } from "../../base/io/node/file-lock.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { Metadata } from "../../base/proto/generated/etcdserver.ts";
import { DowngradeVersionTestRequest } from "../../base/proto/generated/rpc.ts";
import { EtcdClient } from "../../client/index.ts";
import { readWal } from "../../etcd/disk/wal/wal-reader.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { revisionKey } from "../../etcd/state/mvcc/revision-key.ts";
import { loadStorageVersion } from "../../etcd/state/version/storage-version.ts";
import { startEtcd } from "../../start/index.ts";

let folder: string;
let revision: number;
let hash: number;
const at = (name: string): string => join(folder, name);
const PEER = "http://127.0.0.1:0";
const fileSystem = new NodeFileSystem();

before(async () => {
  folder = await mkdtemp(join(tmpdir(), "etcd-ts-etcdutl-"));
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (let i = 0; i < 50; i++) await client.put(`k/${i % 20}`, `value ${i}`);
  await client.delete("k/3");
  const { header } = await client.put("last", "one");
  await client.compact(header.revision - 10);
  revision = header.revision;
  hash = (await client.maintenance.hashKv()).hash;
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
  await writeFile(at("snapshot.db"), Buffer.concat(chunks));
});
after(() => rm(folder, { recursive: true, force: true }));

test("a command fails after --timeout if the database stays locked", async () => {
  const path = at("member/snap/db");
  await mkdir(at("member/snap"), { recursive: true });
  await copyFile(at("snapshot.db"), path);
  const other = await open(path, "r+");
  assert.ok(await takeLock({ fd: other.fd, path }));
  const stderr = `Error: failed to open database: timeout: ${path} is locked by another process\nHint: stop the member first, or use etcdctl while it runs.\n`;
  for (const command of [
    ["hashkv", path],
    ["snapshot", "status", path],
    ["defrag", `--data-dir=${folder}`],
  ])
    for (const timeout of ["10ms", "-1s"])
      assert.deepEqual(await etcdutl(...command, `--timeout=${timeout}`), { code: 2, stdout: "", stderr });
  await other.close();
});

test("paths that are not UTF-8 keep their bytes", { skip: process.platform !== "linux" && "needs /proc" }, async () => {
  const main = join(repository, "src/cli/etcdutl.ts");
  // Use a shell, because Node cannot pass arguments that are not UTF-8 to a child process.
  const script = `name="$1/$(printf '\\377')"; shift; cp "\${name%/*}/snapshot.db" "$name.db" &&
    "$@" snapshot restore "$name.db" --data-dir "$name" && "$@" defrag --data-dir "$name" && test -f "$name/member/snap/db"`;
  await promisify(execFile)("sh", ["-c", script, "sh", folder, process.execPath, main]);
});

test("status and hashkv match the server's revision and hash, and leave the file unchanged", async () => {
  const original = await readFile(at("snapshot.db"));
  const status = await etcdutl("snapshot", "status", at("snapshot.db"), "-w", "json");
  assert.equal(status.code, 0, status.stderr);
  const told = JSON.parse(status.stdout) as { revision: number; totalKey: number; totalSize: number };
  assert.deepEqual([told.revision, told.totalKey, told.totalSize], [revision, 20, original.length - 32]);
  const hashed = await etcdutl("hashkv", at("snapshot.db"), "-w", "json");
  assert.deepEqual(JSON.parse(hashed.stdout), { hash, hashRevision: revision, compactRevision: revision - 10 });
  assert.deepEqual(await readFile(at("snapshot.db")), original);
});

for (const bump of [0, 1000]) {
  test(`a member restored${bump === 0 ? "" : " with a greater revision"} serves what was saved`, async () => {
    const dataDir = at(`restored-${bump}`);
    const args = ["--data-dir", dataDir, "--initial-cluster", `default=${PEER}`, "--initial-advertise-peer-urls", PEER];
    args.push(`--bump-revision=${bump}`, ...(bump > 0 ? ["--mark-compacted"] : []));
    const restored = await etcdutl("snapshot", "restore", at("snapshot.db"), ...args);
    assert.equal(restored.code, 0, restored.stderr);
    const again = await etcdutl("snapshot", "restore", at("snapshot.db"), ...args);
    assert.deepEqual(
      [again.code, etcdPart(again.stderr)],
      [1, `Error: data-dir "${dataDir}" not empty or could not be read\n`],
    );
    await using etcd = await startEtcd({ dataDir });
    await using client = new EtcdClient({ endpoints: etcd.clientUrl });
    const { kvs, header } = await client.range({ prefix: "k/" });
    assert.equal(kvs.length, 19);
    assert.equal(header.revision, revision + bump);
    assert.equal((await client.get("last"))?.value, "one");
    assert.deepEqual(
      (await client.cluster.members()).map(({ name }) => name),
      ["default"],
    );
    if (bump > 0) await assert.rejects(client.get("last", { revision }), { kind: "Compacted" });
    if (bump > 0) await assert.rejects(client.get("last", { revision: revision + bump - 1 }), { kind: "Compacted" });
    assert.equal((await client.put("last", "two")).header.revision, revision + bump + 1);
  });
}

test("restores with different tokens get different cluster IDs", async () => {
  const ids = new Set<bigint>();
  for (const token of ["one", "another"]) {
    const dataDir = at(`token-${token}`);
    await etcdutl("snapshot", "restore", at("snapshot.db"), "--data-dir", dataDir, "--initial-cluster-token", token);
    const log = await readWal(fileSystem, join(dataDir, "member/wal"), { index: 0, term: 0 });
    assert.ok(log.ok);
    ids.add(Metadata.decode(log.contents.metadata).clusterID);
  }
  assert.equal(ids.size, 2);
});

test("--bump-revision is rejected if the revision would exceed the largest safe integer", async () => {
  const bump = Number.MAX_SAFE_INTEGER - revision + 1;
  const args = ["--data-dir", at("too-far"), `--bump-revision=${bump}`, "--mark-compacted"];
  const { code, stderr } = await etcdutl("snapshot", "restore", at("snapshot.db"), ...args);
  assert.deepEqual([code, stderr], [1, `Error: revision ${revision} cannot grow by ${bump}\n`]);
});

test("snapshot status detects keys that are out of order, and a value that is not a KeyValue", async () => {
  const whole = withoutChecksums(await readFile(at("snapshot.db"))).toString("latin1");
  const key = Buffer.from(revisionKey(revision, 0)).toString("latin1");
  for (const [good, bad, reason] of [
    [`${key}\n\x04last`, `${"\0".repeat(8)}${key.slice(8)}\n\x04last`, /integrity check failed/],
    ["\n\x04last", "\n\x7flast", /cannot unmarshal value/],
  ] as const) {
    await writeFile(at("unsound.db"), whole.replaceAll(good, bad), "latin1");
    const { code, stderr } = await etcdutl("snapshot", "status", at("unsound.db"));
    assert.equal(code, 1);
    assert.match(stderr, reason);
  }
});

test("a WAL entry that the older release cannot read blocks a migration until a snapshot covers it", async (t) => {
  const cluster = await LocalCluster.start(1, {});
  t.after(() => cluster.close());
  const [member] = cluster.members;
  const request = DowngradeVersionTestRequest.encode({ ver: "3.7.0" });
  await member!.server!.running.member.proposer.request(RequestField.DowngradeVersionTest, request);
  await until(() => loadStorageVersion(member!.server!.running.member.state.backend) !== undefined);
  await cluster.stopMember(0);
  const migrate = ["migrate", "--data-dir", member!.dataDir, "--target-version", "3.6"];
  assert.match((await etcdutl(...migrate)).stderr, /^Error: cannot downgrade storage, WAL contains newer entries/);
  await cluster.startMember(0, { snapshotCount: 1 });
  await until(async () => (await readdir(join(member!.dataDir, "member/snap"))).some((name) => name.endsWith(".snap")));
  await cluster.stopMember(0);
  // Run twice: the second time, the storage version is already up to date.
  for (let i = 0; i < 2; i++) {
    const { code, stderr } = await etcdutl(...migrate);
    assert.equal(code, 1);
    assert.match(stderr, /^Error: the storage version is 3\.6, but etcd 3\.6 will not start.*downgrade enable 3\.6/s);
  }
  assert.equal((await etcdutl(...migrate, "--force")).code, 0);
});

test("a restore rejects a --wal-dir that contains the database", async () => {
  const dataDir = at("one-for-both");
  const args = ["--data-dir", dataDir, "--wal-dir", dataDir];
  const { code, stderr } = await etcdutl("snapshot", "restore", at("snapshot.db"), ...args);
  assert.deepEqual(
    [code, stderr],
    [1, `Error: --wal-dir needs a directory of its own, but "${dataDir}" would hold the database\n`],
  );
});

test("a modified or truncated snapshot is rejected, unless the hash check is skipped", async () => {
  const whole = await readFile(at("snapshot.db"));
  await writeFile(at("changed.db"), whole);
  const file = await open(at("changed.db"), "r+");
  await file.write(Buffer.from("XX"), 0, 2, whole.length - 100);
  await file.close();
  const restore = (name: string, ...more: string[]): ReturnType<typeof etcdutl> =>
    etcdutl("snapshot", "restore", at(name), "--data-dir", at(`out-${name}`), ...more);
  const changed = await restore("changed.db");
  assert.equal(changed.code, 1);
  assert.match(changed.stderr, /^Error: expected sha256 \[\d+( \d+){31}\], got \[/);
  assert.deepEqual(await readdir(at("out-changed.db")), ["restore.unfinished"]);
  await assert.rejects(startEtcd({ dataDir: at("out-changed.db") }), /restore\.unfinished: a restore has failed here/);
  await writeFile(at("changed.db"), whole);
  assert.equal((await restore("changed.db")).code, 0);
  assert.deepEqual(await readdir(at("out-changed.db")), ["member"]);
  await writeFile(at("bare.db"), whole.subarray(0, whole.length - 32));
  const bare = await restore("bare.db");
  assert.deepEqual(
    [bare.code, etcdPart(bare.stderr)],
    [1, "Error: snapshot missing hash but --skip-hash-check=false\n"],
  );
  assert.equal((await restore("bare.db", "--skip-hash-check")).code, 0);
  await writeFile(at("other-hash.db"), Buffer.from(whole).fill(0, whole.length - 32));
  assert.equal((await restore("other-hash.db", "--skip-hash-check")).code, 0);
  await writeFile(at("cut.db"), whole.subarray(0, 8192));
  for (const command of [["snapshot", "status"], ["hashkv"]]) {
    const cut = await etcdutl(...command, at("cut.db"));
    assert.equal(cut.code, 1);
    assert.match(cut.stderr, /^Error: invalid database/);
  }
});

test("an all-zero snapshot and one with a damaged entry fail every command with an error, not a stack trace", async () => {
  const whole = await readFile(at("snapshot.db"));
  await writeFile(at("zeros.db"), new Uint8Array(65536));
  // Set the bucket flag on the first entry of every leaf page of revisions, so that it looks like a nested bucket.
  // Patch all such pages, because free pages may hold older copies before the one in use.
  for (let page = 0; page < whole.length; page += 4096)
    if (whole.readUInt16LE(page + 8) === 2 && whole.readUInt32LE(page + 24) === 17) whole[page + 16] = 1;
  await writeFile(at("nested.db"), withoutChecksums(whole));
  for (const [name, reason] of [
    ["zeros.db", /^Error: invalid database\n$/],
    ["nested.db", /^Error: .*bucket key holds a nested bucket\n$/],
  ] as const) {
    const restore = ["snapshot", "restore", "--skip-hash-check", "--data-dir", at(`out-${name}`)];
    for (const command of [["snapshot", "status"], ["hashkv"], restore]) {
      const { code, stderr } = await etcdutl(...command, at(name));
      assert.equal(code, 1);
      assert.match(stderr, reason);
    }
  }
});

test("defrag does not touch a database in use, and fails after --timeout", async () => {
  const dataDir = at("used/data");
  await using etcd = await startEtcd({ dataDir });
  assert.ok(etcd.port > 0);
  const { code, stderr } = await etcdutl("defrag", "--data-dir", dataDir, "--timeout", "150ms");
  assert.equal(code, 2);
  assert.match(stderr, /^Error: failed to open database: timeout/);
});
