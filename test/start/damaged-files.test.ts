/**
 * Files of a member that were truncated, emptied or overwritten while it was down. The start is refused with one line
 * that names the file, position and reason, the program exits with code 1, and no file is modified. For the simulated
 * disk, see `test/sim/disk-faults.test.ts`.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { claimDirectory } from "../../src/recovery/markers/member-record.ts";
import { startEtcd } from "../../src/start/index.ts";
import { OUR_ETCD } from "../real/reference.ts";
import { text64 } from "../support/gateway-client.ts";
import { http1 } from "../support/http-client.ts";
import { withoutChecksums } from "../support/page-checksums.ts";

const root = mkdtempSync(join(tmpdir(), "etcd-ts-damage-"));

const KEYS = 60;
const DB = "member/snap/db";
const WAL = "member/wal/0000000000000000-0000000000000000.wal";

/** A data directory with 60 keys of 2000 bytes; with a snapshot of the log or without. */
async function filled(snapshotCount: number, initialClusterToken = "etcd-cluster"): Promise<string> {
  const dataDir = mkdtempSync(join(root, "filled-"));
  await fill(dataDir, snapshotCount, initialClusterToken);
  return dataDir;
}

async function fill(dataDir: string, snapshotCount: number, initialClusterToken = "etcd-cluster"): Promise<void> {
  await using etcd = await startEtcd({ dataDir, config: { snapshotCount, initialClusterToken } });
  const value = text64("v".repeat(2000));
  for (let i = 0; i < KEYS; i++)
    await http1(`${etcd.clientUrl}/v3/kv/put`, { body: JSON.stringify({ key: text64(`k${i}`), value }) });
}

const plain = filled(100_000);
const withSnapshot = filled(20);
const stranger = filled(100_000, "another");
/** The same member as `plain`, later and with a snapshot. */
const later = plain.then(async (earlier) => {
  const dataDir = copyOf(earlier);
  await fill(dataDir, 20);
  return dataDir;
});

after(async () => {
  // They are still being filled if only some tests were run.
  await Promise.all([withSnapshot, stranger, later]);
  rmSync(root, { recursive: true, force: true });
});

interface Damage {
  readonly name: string;
  readonly from: Promise<string>;
  readonly harm: (dataDir: string) => void | Promise<void>;
  readonly expected: RegExp;
}

const cut =
  (file: string, bytes: number) =>
  (dataDir: string): void =>
    truncateSync(join(dataDir, file), bytes);
const zeros =
  (file: string, from: number, to: number) =>
  (dataDir: string): void => {
    const bytes = readFileSync(join(dataDir, file));
    bytes.fill(0, from, to);
    writeFileSync(join(dataDir, file), bytes);
  };

/** Replaces the text everywhere in a database file, as another program would. */
function replaceIn(path: string, text: string, by: string): void {
  const bytes = readFileSync(path, "latin1");
  assert.ok(bytes.includes(text));
  writeFileSync(path, withoutChecksums(Buffer.from(bytes.replaceAll(text, by), "latin1")));
}

const AT_WAL = String.raw`wal: .*/member/wal/0{16}-0{16}\.wal at byte`;
const CASES: readonly Damage[] = [
  {
    name: "an empty log",
    from: plain,
    harm: cut(WAL, 0),
    expected: new RegExp(`${AT_WAL} 0: file is empty or ends within its head`),
  },
  {
    name: "a log of four bytes",
    from: plain,
    harm: cut(WAL, 4),
    expected: new RegExp(`${AT_WAL} 0: file ends within its head`),
  },
  {
    name: "a log that is cut in the middle",
    from: plain,
    harm: cut(WAL, 60_000),
    expected: new RegExp(String.raw`${AT_WAL} 5\d{4}: the log ends here with entry \d+, entry 6\d was in it`),
  },
  {
    name: "a log that is cut in the middle, behind a snapshot",
    from: withSnapshot,
    harm: cut(WAL, 60_000),
    expected: new RegExp(String.raw`${AT_WAL} 5\d{4}: the log ends here with entry \d+, entry 6\d was in it`),
  },
  {
    name: "a log with zeros in the middle",
    from: plain,
    harm: zeros(WAL, 50_000, 60_000),
    expected: new RegExp(String.raw`${AT_WAL} 4\d{4}: zeros in place of records that were synced`),
  },
  {
    name: "a log with other bytes in the middle",
    from: plain,
    harm: (dataDir) => {
      const bytes = readFileSync(join(dataDir, WAL));
      bytes.fill(0x5a, 50_000, 50_010);
      writeFileSync(join(dataDir, WAL), bytes);
    },
    expected: new RegExp(String.raw`${AT_WAL} 4\d{4}: `),
  },
  {
    name: "no log",
    from: plain,
    harm: (dataDir) => rmSync(join(dataDir, WAL)),
    expected: /wal: .*\/member\/wal: no segment file, but the database \(.*\/snap\/db\) holds .* entry 6\d$/,
  },
  {
    name: "a database of another cluster",
    from: plain,
    harm: async (dataDir) => cpSync(join(await stranger, DB), join(dataDir, DB)),
    expected:
      /database file \(.*\/snap\/db\) is of another cluster: its members are [0-9a-f]+, and by the log this is member [0-9a-f]+$/,
  },
  {
    name: "a missing database behind a snapshot",
    from: withSnapshot,
    harm: (dataDir) => rmSync(join(dataDir, DB)),
    expected: /database file \(.*\/snap\/db\) of the backend is missing: .*remove this member .*add it again$/,
  },
  {
    name: "an empty database behind a snapshot",
    from: withSnapshot,
    harm: cut(DB, 0),
    expected: /database file \(.*\/snap\/db\) of the backend is missing: .*remove this member .*add it again$/,
  },
  {
    // etcd's end-to-end tests wait for these words (TestBreakConsistentIndexNewerThanSnapshot).
    name: "a database older than the snapshot",
    from: later,
    harm: async (dataDir) => cpSync(join(await plain, DB), join(dataDir, DB)),
    expected:
      /\/snap\/db index 6\d\) does not match with snapshot \(index \d+\): failed to find database snapshot file \(snap: snapshot file doesn't exist\)$/,
  },
  {
    name: "a database that is cut in the middle",
    from: plain,
    harm: cut(DB, 30_000),
    expected: /\/snap\/db: the file is cut: it has 30000 bytes, its meta page counts \d+ pages \(\d+ bytes\)/,
  },
  {
    name: "a database that is cut in its first page",
    from: plain,
    harm: cut(DB, 100),
    expected: /\/snap\/db: the file is cut: it has 100 bytes/,
  },
  {
    name: "a database whose meta pages are zero",
    from: plain,
    harm: zeros(DB, 0, 8192),
    expected: /\/snap\/db: not a bbolt database: meta page 0: magic is 0x0/,
  },
  {
    name: "a database with pages that are zero",
    from: plain,
    harm: zeros(DB, 8192, 40_960),
    expected: /\/snap\/db: page \d+ at offset \d+: /,
  },
  {
    name: "a database that does not say what was applied to it",
    from: withSnapshot,
    harm: (dataDir) => replaceIn(join(dataDir, DB), "consistent_index", "consistent_indes"),
    expected: /\/snap\/db index 0\) does not match with snapshot \(index \d+\)/,
  },
  {
    name: "a member in the database that is none",
    from: plain,
    harm: (dataDir) => replaceIn(join(dataDir, DB), '{"id":', '{"id"!'),
    expected:
      /\/snap\/db: bucket "members": entry "[0-9a-f]+" cannot be read: bucket members has a value that is not that member$/,
  },
  {
    name: "a member in the database that is another one",
    from: plain,
    harm: (dataDir) => replaceIn(join(dataDir, DB), '{"id":1', '{"id":2'),
    expected: /\/snap\/db: bucket "members": entry "[0-9a-f]+" cannot be read: /,
  },
];

/** All files with their contents. */
function contents(dataDir: string): Map<string, Buffer> {
  const names = readdirSync(dataDir, { recursive: true }) as string[];
  const files = names.filter((name) => statSync(join(dataDir, name)).isFile());
  return new Map(files.map((name) => [name, readFileSync(join(dataDir, name))]));
}

function copyOf(dataDir: string): string {
  const copy = mkdtempSync(join(root, "copy-"));
  cpSync(dataDir, copy, { recursive: true });
  return copy;
}

for (const { name, from, harm, expected } of CASES)
  test(`${name} is refused with the file, position and reason, and nothing is written`, async () => {
    const dataDir = copyOf(await from);
    // The damage is to the member's own files, not to a copy.
    await claimDirectory({ fileSystem: new NodeFileSystem(), dirs: { root: dataDir } });
    await harm(dataDir);
    const before = contents(dataDir);
    await assert.rejects(startEtcd({ dataDir }), (error: Error) => {
      assert.match(error.message, expected);
      return true;
    });
    const now = contents(dataDir);
    assert.deepEqual([...now.keys()], [...before.keys()]);
    for (const [file, bytes] of before) assert.ok(bytes.equals(now.get(file)!), `${file} is as it was`);
  });

test("data that lies one level too deep is refused, and served after the move that the refusal names", async () => {
  const dataDir = mkdtempSync(join(root, "nested-"));
  const [member, nested] = [join(dataDir, "member"), join(dataDir, "member/member")];
  cpSync(await plain, member, { recursive: true });
  await assert.rejects(
    startEtcd({ dataDir }),
    /member.member has\. To use that data.*put its contents into the folder "member"/,
  );
  for (const name of readdirSync(nested)) renameSync(join(nested, name), join(member, name));
  await using etcd = await startEtcd({ dataDir });
  assert.match((await http1(`${etcd.clientUrl}/v3/kv/range`, { body: '{"key":"azU5"}' })).body, /"count":"1"/);
});

test("a database of a later cluster version is refused, and its file is released", async () => {
  const dataDir = copyOf(await plain);
  replaceIn(join(dataDir, DB), "clusterVersion3.7.0", "clusterVersion3.9.0");
  await assert.rejects(startEtcd({ dataDir }), /server version is lower than determined cluster version/);
  replaceIn(join(dataDir, DB), "clusterVersion3.9.0", "clusterVersion3.7.0");
  await (await startEtcd({ dataDir })).close();
});

test("a database of a later storage version is refused", async () => {
  const dataDir = copyOf(await plain);
  replaceIn(join(dataDir, DB), "storageVersion3.7.0", "storageVersion3.8.0");
  await assert.rejects(startEtcd({ dataDir }), /cannot open .*: version "3.8.0" is not supported/);
});

test("a first start that stopped before it wrote to the WAL is repeated", async () => {
  const dataDir = copyOf(await plain);
  for (const path of [DB, "member/wal-mark"]) rmSync(join(dataDir, path));
  // A new WAL begins with a checksum, the member's identity and an empty snapshot; a length and padding precede each.
  const log = readFileSync(join(dataDir, WAL));
  let end = 0;
  for (let record = 0; record < 3; record++) end += 8 + log.readUInt32LE(end) + (log[end + 7]! & 7);
  writeFileSync(join(dataDir, WAL), log.fill(0, end));
  // With --discovery or --discovery-srv there is no list to begin with again.
  await assert.rejects(startEtcd({ dataDir, config: { initialCluster: "" } }), /remove .* and start again/);
  await fill(dataDir, 100_000);
});

for (const name of ["missing", "empty"])
  test(`a database that is ${name} is rebuilt from a complete WAL, and refused if the WAL starts at a snapshot`, async () => {
    const harm = (dataDir: string): void => {
      if (name === "missing") rmSync(join(dataDir, DB));
      else truncateSync(join(dataDir, DB), 0);
    };
    const whole = copyOf(await plain);
    harm(whole);
    {
      await using etcd = await startEtcd({ dataDir: whole });
      const body = JSON.stringify({ key: text64("k"), range_end: text64("l"), count_only: true });
      const { count } = JSON.parse((await http1(`${etcd.clientUrl}/v3/kv/range`, { body })).body) as { count: string };
      assert.equal(count, String(KEYS));
    }
    const late = copyOf(await withSnapshot);
    harm(late);
    // Also the second time: the first one must not have left something that looks like a database.
    for (let i = 0; i < 2; i++)
      await assert.rejects(startEtcd({ dataDir: late }), /database file \(.*snap\/db\) of the backend is missing/);
  });

/** Runs the program until it exits. */
function start(dataDir: string, ...more: string[]) {
  const urls = ["--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://127.0.0.1:1"];
  const [program, ...first] = OUR_ETCD;
  const args = [...first, "--data-dir", dataDir, "--listen-peer-urls", "http://127.0.0.1:0", ...urls, ...more];
  return spawnSync(program!, args, { encoding: "utf8", timeout: 60_000 });
}

test("a file named by --wal-dir is left alone, and an empty folder does not count as a member's WAL", () => {
  const walDir = join(root, "notes.txt");
  writeFileSync(walDir, "notes");
  const refused = start(join(root, "new"), "--wal-dir", walDir);
  assert.equal(refused.status, 1, refused.stderr);
  assert.match(refused.stderr, /notes\.txt: not a directory/);
  assert.equal(readFileSync(walDir, "utf8"), "notes");
  const ofOthers = start(
    join(root, "new"),
    "--wal-dir",
    mkdtempSync(join(root, "wal-")),
    "--initial-cluster=a=http://b:1",
  );
  assert.match(ofOthers.stderr, /"member-initialized":false.*"initial-cluster":"a=http:\/\/b:1"/);
});

test("the error points to a WAL inside the data directory, as left by a restore without --wal-dir", async () => {
  const refused = start(copyOf(await plain), "--wal-dir", join(root, "elsewhere"));
  assert.equal(refused.status, 1, refused.stderr);
  assert.match(refused.stderr, /elsewhere: no segment file, but [^"]*\/member\/wal has a log: if it was just restored/);
});

test("the program reports a damaged file in one line and exits with code 1", async (t) => {
  const dataDir = copyOf(await plain);
  truncateSync(join(dataDir, WAL), 0);
  const ran = start(dataDir);
  assert.equal(ran.status, 1, ran.stderr);
  const lines = ran.stderr.trimEnd().split("\n");
  const fatal = lines.filter((line) => line.includes('"level":"fatal"'));
  assert.equal(fatal.length, 1);
  assert.match(fatal[0]!, /member\/wal\/[0-9a-f-]+\.wal at byte 0: file is empty/);
  assert.doesNotMatch(ran.stderr, /^\s+at /m);
  t.diagnostic(`${lines.length} lines`);
});

test("a data directory that other users can read causes a warning", async () => {
  const dataDir = mkdtempSync(join(root, "open-"));
  chmodSync(dataDir, 0o755);
  const warnings: string[] = [];
  const warn = (message: string, fields?: object): void => void warnings.push(`${message} ${JSON.stringify(fields)}`);
  await using _ = await startEtcd({ dataDir, logger: { ...SILENT_LOGGER, warn } });
  const found = warnings.filter((line) => line.startsWith("check file permission"));
  assert.equal(found.length, 1);
  assert.ok(found[0]!.includes(dataDir) && found[0]!.includes("0755"), found[0]);
  assert.match(found[0]!, /exist, but the permission is \\"drwxr-xr-x\\"\. The recommended permission is/);
});
