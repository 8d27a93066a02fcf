/** Runs each etcdutl command on a disk that is full, or that fails at each of the command's operations in turn. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { SimulatedDisk } from "../../../test/sim/disk.ts";
import type { DiskFault } from "../../../test/sim/disk-operations.ts";
import { SeededRandom } from "../../../test/sim/random.ts";
import { entry, opened } from "../../../test/support/simulated-wal.ts";
import { concatBytes, utf8 } from "../../base/bytes.ts";
import type { Timer } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { EtcdClient } from "../../client/index.ts";
import { BoltBackend } from "../../etcd/disk/bolt/backend.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { withStaging } from "../../recovery/offline/snapshot/restore-staging.ts";
import { assess } from "../../recovery/rules/findings.ts";
import { DEFAULT_MODE } from "../../recovery/rules/mode.ts";
import { surveyDataDir } from "../../recovery/survey/survey.ts";
import { startEtcd } from "../../start/index.ts";
import { runEtcdutl } from "./run-etcdutl.ts";

/** The bump is given, because the default depends on the clock. */
const RESTORE = ["snapshot", "restore", "snapshot.db", "--bump-revision=9", "--mark-compacted", "--data-dir"];
const DATABASE = "data/member/snap/db";

/**
 * Returns the unfinished operation that startup would find in `root`. If it is "restore", the member refuses to start.
 */
async function pendingAtStart(fileSystem: SimulatedDisk, root: string): Promise<string> {
  const location = { fileSystem, clock: new NodeClock(), dirs: dataDir(root, "") };
  return assess(await surveyDataDir(location, { isThorough: false }), DEFAULT_MODE).pending;
}
const COMMANDS = [
  [...RESTORE, "other"],
  ["snapshot", "status", "snapshot.db"],
  ["hashkv", DATABASE],
  ["defrag", "--data-dir", "data"],
  ["migrate", "--data-dir", "data", "--target-version", "3.6", "--force"],
];
/** Simulates NFS, where closing a file also fails after an earlier error. */
const followedBy: DiskFault = { code: "ESTALE", operations: ["close"], times: Number.POSITIVE_INFINITY };
const FAULTS: readonly DiskFault[] = [
  { code: "ENOSPC", operations: ["write", "datasync", "preallocate"], times: Number.POSITIVE_INFINITY },
  { code: "EIO", operations: ["open", "read", "write", "datasync", "rename", "syncDirectory"] },
  { code: "EIO", operations: ["read", "write", "rename", "syncDirectory"], followedBy },
];

let snapshot: Uint8Array;

before(async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (let i = 0; i < 50; i++) await client.put(`k/${i}`, "v".repeat(500));
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
  snapshot = concatBytes(chunks);
});

/** A timer that fires immediately. The commands use dynamic imports, which a simulated clock would not wait for. */
function atOnce(_ms: number, callback: () => void): Timer {
  const immediate = setImmediate(callback);
  return { cancel: () => clearImmediate(immediate) };
}

function etcdutlOn(disk: SimulatedDisk) {
  return async (...args: string[]): Promise<{ code: number; text: string }> => {
    let text = "";
    const print = (part: string): void => {
      text += part;
    };
    const clock = new NodeClock();
    const environment = { fileSystem: disk, clock, logger: SILENT_LOGGER, resolve: async () => undefined };
    const code = await runEtcdutl(args, { environment, stdout: print, stderr: print });
    return { code, text };
  };
}

/** Creates a simulated disk with the snapshot, and a data directory restored from it. */
async function machine() {
  const disk = new SimulatedDisk({ clock: { setTimer: atOnce }, random: new SeededRandom(1) });
  const etcdutl = etcdutlOn(disk);
  const file = await disk.open("snapshot.db", "create");
  await file.writev([snapshot], 0);
  await file.datasync();
  await file.close();
  assert.deepEqual(await etcdutl(...RESTORE, "data"), { code: 0, text: "" });
  return { disk, etcdutl };
}

/** Returns a function that gives a new copy of one such machine, which is much quicker than a restore. */
async function machines() {
  const original = (await machine()).disk;
  return () => {
    const disk = original.crash({ powerLoss: false });
    return { disk, etcdutl: etcdutlOn(disk) };
  };
}

for (const command of COMMANDS) {
  test(`${command.slice(0, 2).join(" ")} on a bad disk fails with a one-line error, and loses no keys`, async () => {
    const copy = await machines();
    const sound = copy();
    const hash = await sound.etcdutl("hashkv", DATABASE);
    const operationsBefore = sound.disk.operations;
    const expected = await sound.etcdutl(...command);
    assert.equal(expected.code, 0, expected.text);
    const operations = sound.disk.operations - operationsBefore;
    let failures = 0;
    for (const fault of FAULTS) {
      for (let skip = 0; skip < operations; skip++) {
        const where = `${fault.code} after ${skip} operations`;
        const { disk, etcdutl } = copy();
        // A defragmentation goes on if it cannot read the record, so a failed close would be its first error.
        disk.inject({ ...fault, skip, ...(command[0] === "defrag" && fault.followedBy && { path: "member/snap" }) });
        const result = await etcdutl(...command).catch((error: unknown) => assert.fail(`${where}: ${String(error)}`));
        if (result.code === 0) assert.deepEqual(result, expected, where);
        else {
          failures++;
          assert.match(
            result.text,
            /^Error: .*(no space left on device|input\/output error).*\n$/,
            `${where}: ${result.text}`,
          );
        }
        assert.deepEqual(disk.openPaths("all"), [], where);
        disk.clearFaults();
        assert.deepEqual(await etcdutl("hashkv", DATABASE), hash, where);
      }
    }
    assert.ok(failures > 0);
  });
}

test("a restore that is killed, or loses power, leaves no empty cluster behind, and can be repeated", async () => {
  const copy = await machines();
  const sound = copy();
  const hash = await sound.etcdutl("hashkv", DATABASE);
  const operationsBefore = sound.disk.operations;
  await sound.etcdutl(...RESTORE, "other");
  const operations = sound.disk.operations - operationsBefore;
  const dirs = dataDir("other", "");
  let repeats = 0;
  for (const powerLoss of [false, true]) {
    for (let operation = 1; operation <= operations; operation++) {
      const where = `at operation ${operation}${powerLoss ? ", without power" : ""}`;
      const { disk: dying, etcdutl: doomed } = copy();
      const died = new Promise<void>((resolve) => dying.dieAt(dying.operations + operation, resolve));
      await Promise.race([died, doomed(...RESTORE, "other")]);
      const disk = dying.crash({ powerLoss });
      const etcdutl = etcdutlOn(disk);
      if ((await disk.stat(dirs.root)) === undefined || (await disk.list(dirs.root)).length === 0) continue;
      if ((await disk.stat(dirs.db)) === undefined)
        assert.equal(await pendingAtStart(disk, dirs.root), "restore", where);
      if ((await disk.stat(dirs.member)) === undefined) {
        repeats++;
        assert.deepEqual(await etcdutl(...RESTORE, "other"), { code: 0, text: "" }, where);
        assert.deepEqual(await disk.list(dirs.root), ["member"], where);
      }
      if ((await disk.stat(dirs.db)) !== undefined) assert.deepEqual(await etcdutl("hashkv", dirs.db), hash, where);
    }
  }
  assert.ok(repeats > 20, `${repeats} repeats`);
});

test("a restore durably marks its directory before copying anything, even if the directory was just created", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const disk = new SimulatedDisk({ clock: { setTimer: atOnce }, random: new SeededRandom(seed) });
    await disk.makeDirectory("data");
    const crashed = await new Promise<SimulatedDisk>((resolve) => {
      const use = (): Promise<never> => new Promise(() => resolve(disk.crash()));
      void withStaging(disk, "data", { check: async () => undefined, use });
    });
    assert.equal(await pendingAtStart(crashed, "data"), "restore");
  }
});

test("of two restores into one directory, exactly one fails, whenever the second starts", async () => {
  const copy = await machines();
  for (let turns = 0, overlaps = true; overlaps; turns++) {
    const { etcdutl } = copy();
    let hasEnded = false;
    const first = etcdutl(...RESTORE, "other").finally(() => {
      hasEnded = true;
    });
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    overlaps = !hasEnded;
    const [won, lost] = (await Promise.all([first, etcdutl(...RESTORE, "other")])).sort((a, b) => a.code - b.code);
    assert.deepEqual([won.code, lost.code], [0, 1], `after ${turns} turns: ${won.text}`);
    assert.match(lost.text, /"other" (is being restored by another process|not empty)/);
    assert.deepEqual(await etcdutl("hashkv", "other/member/snap/db"), await etcdutl("hashkv", DATABASE));
  }
});

test("a rejected restore leaves the directory unchanged, and an empty directory is accepted", async () => {
  const { disk, etcdutl } = await machine();
  for (const directory of ["empty", "own"]) await disk.makeDirectory(directory);
  await disk.rename(DATABASE, "own/restore.db");
  for (const [directory, flags, reason] of [
    ["data", [], /not empty/],
    ["own", [], /not empty/],
    ["empty", ["--wal-dir", "data/member/wal"], /wal-dir .* exists/],
  ] as const) {
    const names = await disk.list(directory);
    assert.match((await etcdutl(...RESTORE, directory, ...flags)).text, reason);
    assert.deepEqual(await disk.list(directory), names);
  }
  assert.equal((await etcdutl(...RESTORE, "empty")).code, 0);
});

test("a restore overwrites the leftovers of a killed restore, but not a member", async () => {
  const { disk, etcdutl } = await machine();
  await disk.makeDirectory("other");
  for (const path of [
    "other/restore.unfinished",
    "other/restore.next.db",
    "other/restore.lock",
    "data/restore.unfinished",
  ])
    await (await disk.open(path, "create")).close();
  assert.equal((await etcdutl(...RESTORE, "other")).code, 0);
  assert.match((await etcdutl(...RESTORE, "data")).text, /not empty/);
});

test("a restore creates the WAL only after the database is durable, and stays marked unfinished until the WAL is complete", async () => {
  const { disk, etcdutl } = await machine();
  disk.inject({ code: "EIO", operations: ["syncDirectory"], path: "other/member/snap" });
  assert.equal((await etcdutl(...RESTORE, "other")).code, 1);
  assert.deepEqual(await disk.list("other/member"), ["snap"]);
  disk.inject({ code: "EIO", operations: ["open"], path: ".wal" });
  assert.equal((await etcdutl(...RESTORE, "third")).code, 1);
  assert.deepEqual((await disk.list("third")).sort(), ["member", "restore.unfinished"]);
});

test("a migration fails if the WAL files are missing", async () => {
  const { disk, etcdutl } = await machine();
  for (const name of await disk.list("data/member/wal")) await disk.remove(`data/member/wal/${name}`);
  const { code, text } = await etcdutl("migrate", "--data-dir", "data", "--target-version", "3.6");
  assert.equal(code, 1);
  assert.match(text, /^Error: failed to get the lastest snapshot/);
});

test("a migration fails, even with --force, if the WAL entries after the snapshot cannot be read", async () => {
  const { disk, etcdutl } = await machine();
  const { wal } = await opened({
    fileSystem: disk,
    clock: new NodeClock(),
    log: SILENT_LOGGER,
    directory: "data/member/wal",
    segmentBytes: 4096,
  });
  await wal.append(undefined, [entry(3)], false);
  await wal.close();
  const { code, text } = await etcdutl("migrate", "--data-dir", "data", "--target-version", "3.6", "--force");
  assert.equal(code, 1);
  assert.match(text, /^Error: failed to read wal: .*entry 3 where 2 is next/);
});

test("a database with neither a storage version nor a term is not migrated, even with --force", async () => {
  const { disk, etcdutl } = await machine();
  const platform = { fileSystem: disk, clock: new NodeClock(), logger: SILENT_LOGGER };
  const backend = await BoltBackend.open({ ...platform, path: DATABASE, cacheBytes: 1 << 20 });
  for (const key of ["storageVersion", "term"]) backend.delete(Bucket.Meta, utf8(key));
  backend.endBatch();
  await backend.close();
  assert.deepEqual(await etcdutl("migrate", "--data-dir", "data", "--target-version", "3.6", "--force"), {
    code: 1,
    text: "Error: cannot detect storage schema version: missing term information\n",
  });
});
