/** Backups as operators keep them, and the state in which the offline tools leave a data directory. */
import assert from "node:assert/strict";
import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import zlib, { crc32, deflateRawSync, gzipSync } from "node:zlib";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { ConsoleLogger } from "../../src/cli/etcdutl/console-logger.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { runEtcdutl } from "../../src/cli/etcdutl/run-etcdutl.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { decodeMeta, encodeMeta } from "../../src/etcd/disk/bolt/format/meta.ts";
import { handOver } from "../../src/recovery/offline/ownership.ts";
import { startObstacles } from "../../src/recovery/offline/start-obstacles.ts";
import { startEtcd } from "../../src/start/index.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "etcd-ts-restore-"));
const at = (name: string): string => join(folder, name);
const { environment } = processContext();
const AS_ROOT = { skip: process.geteuid?.() !== 0 && "needs root" };
const SERVICE = 4321;
let snapshot: Buffer;
let files = 0;

before(async () => {
  mkdirSync(at("tmp"));
  process.env.TMPDIR = at("tmp");
  await using etcd = await startEtcd({ dataDir: at("full"), config: { quotaBackendBytes: 500_000 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("key", "known-value");
  snapshot = await buffer(client.maintenance.snapshot());
  await assert.rejects(client.put("big", "x".repeat(600_000)), /space exceeded/);
  await until(async () => (await client.maintenance.alarms()).length > 0);
  writeFileSync(at("full.db"), await buffer(client.maintenance.snapshot()));
});
after(() => rmSync(folder, { recursive: true, force: true }));

/** The exit code, then all output including the log. */
async function etcdutl(...args: string[]): Promise<string> {
  let text = "";
  const print = (part: string): void => {
    text += part;
  };
  const logger = new ConsoleLogger(print, Date.now);
  return `${await runEtcdutl(args, { environment: { ...environment, logger }, stdout: print, stderr: print })} ${text}`;
}

function restore(path: string, directory: string, ...flags: string[]): Promise<string> {
  return etcdutl("snapshot", "restore", path, "--data-dir", directory, ...flags);
}

function saved(content: Uint8Array): string {
  const path = at(`backup-${files++}`);
  writeFileSync(path, content);
  return path;
}

function zip(entries: Record<string, Buffer>, checksum: (content: Buffer) => number = crc32): Buffer {
  const u16 = (...values: number[]): Buffer => Buffer.from(values.flatMap((value) => [value & 255, value >> 8]));
  const u32 = (...values: number[]): Buffer => u16(...values.flatMap((value) => [value & 65535, value >>> 16]));
  let [body, index] = [Buffer.alloc(0), Buffer.alloc(0)];
  for (const [path, content] of Object.entries(entries)) {
    const [name, data] = [Buffer.from(path), deflateRawSync(content)];
    const fields = [u16(20, 0, 8, 0, 0), u32(checksum(content), data.length, content.length), u16(name.length, 0)];
    index = Buffer.concat([index, u32(0x02014b50), u16(20), ...fields, u16(0, 0, 0), u32(0, body.length), name]);
    body = Buffer.concat([body, u32(0x04034b50), ...fields, name, data]);
  }
  const count = Object.keys(entries).length;
  return Buffer.concat([body, index, u32(0x06054b50), u16(0, 0, count, count), u32(index.length, body.length), u16(0)]);
}

async function assertServes(dataDir: string, walDir = ""): Promise<void> {
  await using etcd = await startEtcd({ dataDir, config: { walDir } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  assert.equal((await client.get("key"))?.value, "known-value");
  await client.put("another", "write");
}

test("packed backups work like plain ones, whatever their names", async () => {
  const packed = [
    gzipSync(snapshot),
    zip({ "/etc/cluster.rkestate": Buffer.from("{}"), "backup/": Buffer.alloc(0), "backup/s": snapshot }),
  ];
  packed.push(zlib.zstdCompressSync(snapshot));
  for (const path of packed.map(saved)) {
    for (const command of [["snapshot", "status"], ["hashkv"]])
      assert.equal(await etcdutl(...command, path), await etcdutl(...command, saved(snapshot)));
    assert.match(await restore(path, `${path}.etcd`), /^0 /);
    await assertServes(`${path}.etcd`);
  }
  assert.deepEqual(readdirSync(at("tmp")), []);
});

test("status and restore refuse the same files, and name the cause", async () => {
  const half = (bytes: Buffer): Buffer => bytes.subarray(0, bytes.length >> 1);
  const changed = Buffer.from(snapshot.toString("latin1").replaceAll("known-value", "known-valuE"), "latin1");
  const first = decodeMeta(new Uint8Array(snapshot));
  assert.ok(first.ok);
  const huge = new Uint8Array(first.meta.pageSize);
  encodeMeta({ ...first.meta, pageCount: 2 ** 26 }, huge, 0);
  const cases: [Buffer, string][] = [
    [changed, "checksum is wrong"],
    [gzipSync(changed), "checksum is wrong"],
    [half(snapshot), "is truncated"],
    [snapshot.subarray(0, -5), "is truncated"],
    [half(gzipSync(snapshot)), "is truncated"],
    [gzipSync(half(snapshot)), "is truncated"],
    [half(zip({ a: snapshot })), "truncated"],
    [Buffer.concat([snapshot, Buffer.from("\n")]), "bytes were added"],
    [zip({ a: snapshot }, () => 1), "wrong CRC-32"],
    [zip({ a: snapshot, b: snapshot }), "2 snapshots: a, b"],
    [zip({}), "no etcd snapshot"],
    [gzipSync(Buffer.alloc(4 << 20)), "no etcd snapshot"],
    [gzipSync(Buffer.alloc(512).fill("ustar", 257, 262)), "tar archive"],
    [gzipSync(huge), "the limit is 128 GiB"],
  ];
  for (const [content, cause] of cases) {
    const path = saved(content);
    for (const said of [await etcdutl("snapshot", "status", path), await restore(path, at("refused"))])
      assert.match(said, new RegExp(`^1 .*${cause}`, "s"));
  }
  const unchecked = (content: Buffer) => etcdutl("snapshot", "status", "--skip-hash-check", saved(content));
  assert.match(await unchecked(changed), /^1 .*page \d+ at offset \d+: checksum is/);
  assert.match(await unchecked(withoutChecksums(changed)), /^0 /);
  const padded = Buffer.concat([gzipSync(snapshot), ...Array<Buffer>(1000).fill(gzipSync(Buffer.alloc(1 << 20)))]);
  assert.match(await etcdutl("hashkv", saved(padded)), /^1 .*far more than its database/);
  assert.deepEqual([readdirSync(at("tmp")), readdirSync(at("refused"))], [[], ["restore.unfinished"]]);
});

test("--skip-hash-check does not restore a database on which no member would start", async () => {
  const damaged = Buffer.from(snapshot.toString("latin1").replaceAll("\n\x03key", "\n\x7fkey"), "latin1");
  assert.match(
    await restore(saved(withoutChecksums(damaged)), at("damaged"), "--skip-hash-check"),
    /^1 .*no KeyValue/s,
  );
});

test("fresh volumes receive the data and the WAL, and keep their lost+found", async () => {
  for (const volume of ["data", "log"]) mkdirSync(at(`${volume}/lost+found`), { recursive: true });
  assert.match(await restore(saved(snapshot), at("data"), "--wal-dir", at("log")), /^0 /);
  assert.deepEqual(readdirSync(at("data")), ["lost+found", "member"]);
  await assertServes(at("data"), at("log"));
});

test("NOSPACE is cleared for a cluster of one, and otherwise reported", async () => {
  assert.match(await restore(at("full.db"), at("one")), /^0 .*cleared/s);
  await assertServes(at("one"));
  const two = "--initial-cluster=default=http://localhost:2380/, b=http://localhost:2381,";
  for (const said of [
    await restore(at("full.db"), at("pair/two"), two),
    await etcdutl("defrag", "--data-dir", at("full")),
  ])
    assert.match(said, /^0 .*NOSPACE alarm is still raised.*etcdctl alarm disarm/s);
});

test("a database above the default quota, or of a newer release, is reported", async () => {
  const large = { get: () => undefined, scan: () => true, sizeBytes: 2 ** 32 };
  assert.match(startObstacles(large).join(), /--quota-backend-bytes=6442450944$/);
  assert.match(
    await etcdutl("migrate", "--data-dir", at("full"), "--target-version=4.0", "--force"),
    /^0 .*4\.0 is too new/s,
  );
});

test("files that root restores or defragments belong to the owner of the data directory", AS_ROOT, async () => {
  mkdirSync(at("service/data"), { recursive: true });
  chownSync(at("service/data"), SERVICE, SERVICE);
  assert.match(await restore(saved(snapshot), at("service/data"), "--wal-dir", at("service/logs/wal")), /^0 /);
  const database = at("service/data/member/snap/db");
  chmodSync(database, 0o660);
  assert.match(await etcdutl("defrag", "--data-dir", at("service/data")), /^0 /);
  for (const name of readdirSync(at("service"), { recursive: true, encoding: "utf8" })) {
    const { uid, gid } = statSync(at(`service/${name}`));
    assert.deepEqual([uid, gid], [SERVICE, SERVICE], name);
  }
  assert.equal(statSync(database).mode & 0o777, 0o660);
  assert.match(await restore(saved(snapshot), at("new dir/data")), /chown -R USER: '.*\/new dir'\n/);
});

test("handOver() leaves the targets of links alone", AS_ROOT, async () => {
  const targets = [saved(snapshot), saved(snapshot)] as const;
  mkdirSync(at("links"));
  linkSync(targets[0], at("links/hard"));
  symlinkSync(targets[1], at("links/soft"));
  await handOver({ ...environment, logger: SILENT_LOGGER }, [at("links")], { uid: SERVICE, gid: SERVICE });
  for (const path of targets) assert.equal(statSync(path).uid, 0);
});

test("a restore one directory level off is refused, but a new folder inside or beside the data directory is accepted", async () => {
  const [file, data] = [saved(snapshot), at("levels/lib/etcd")];
  const oneStep = "--member=default";
  assert.match(await restore(file, data), /^0 /);
  symlinkSync(join(data, "member"), at("member-link"));
  const names = (): string[] => readdirSync(at("levels"), { recursive: true, encoding: "utf8" }).sort();
  const refused = async (directory: string, hint: RegExp): Promise<void> => {
    const before = names();
    for (const flags of [[], [oneStep]]) {
      const output = await restore(file, directory, ...flags);
      assert.match(output, /^1 Error: data-dir /);
      assert.match(output.replace(/\s+/g, " "), hint);
    }
    assert.deepEqual(names(), before);
  };
  for (const part of ["member", "member/", "member/snap", "member/wal"])
    await refused(join(data, part), /is a part of a data directory.*levels\/lib\/etcd"/);
  await refused(at("member-link"), /is a part of a data directory/);
  for (const above of ["levels/lib", "levels"])
    await refused(at(above), /holds the data directory ".*levels\/lib\/etcd"/);

  for (const folder of [join(data, "restore"), join(data, "member/new"), `${data}-restore`])
    assert.match(await restore(file, folder), /^0 /);
  assert.match(await restore(file, data, oneStep), /^0 /);

  renameSync(join(data, "member"), join(data, "member.bak"));
  await refused(join(data, "member"), /is a part of a data directory/);
});

test("a directory named member is refused unless it is a data directory, which a move can make it", async () => {
  const [file, data] = [saved(snapshot), at("named/member")];
  assert.match(await restore(file, data), /^1 .*is a part of a data directory/s);
  assert.match(await restore(file, at("named/new")), /^0 /);
  renameSync(at("named/new"), data);
  assert.match(await restore(file, data, "--member=default"), /^0 /);
});
