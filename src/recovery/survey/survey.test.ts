import assert from "node:assert/strict";
import { test } from "node:test";
import { damageText } from "../../../test/sim/bit-rot.ts";
import { SimulatedCluster } from "../../../test/sim/cluster.ts";
import { overwrite } from "../../../test/sim/repair/healing-cluster.ts";
import { put } from "../../../test/sim/serving-cluster.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { databaseFileName } from "../../etcd/disk/snap/format/snapshot-file.ts";
import { surveyDataDir } from "./survey.ts";

const dirs = dataDir("data", "");

async function stoppedMember() {
  const cluster = new SimulatedCluster({ seed: 1, members: 1 });
  cluster.startAll();
  await cluster.run(2000);
  const node = cluster.nodes[0]!;
  for (let i = 0; i < 70; i++) await put(cluster, node, `key${i}`, `value-${i}-`.padEnd(3000, "x"));
  const { appliedIndex } = node.running!.member;
  await cluster.await(node.stop(), 5000, "the stop");
  const { disk } = node;
  const run = <T>(work: Promise<T>): Promise<T> => cluster.await(work, 10_000, "the disk");
  const survey = (isThorough: boolean) =>
    run(surveyDataDir({ fileSystem: disk, clock: cluster.world, dirs }, { isThorough }));
  return { disk, appliedIndex, run, survey };
}

test("a survey writes nothing, reads values only if it is thorough, and reports the index and members of a damaged database", async () => {
  const { disk, appliedIndex, survey } = await stoppedMember();
  assert.ok(damageText(disk, "value-30-") > 0);
  disk.inject({ operations: ["write", "rename", "remove"], code: "EROFS", times: Number.POSITIVE_INFINITY });
  assert.equal((await survey(false)).database.state, "intact");
  const { database, log, markers } = await survey(true);
  assert.deepEqual([database.state, database.index, database.members.length], ["damaged", appliedIndex, 1]);
  assert.deepEqual(
    [log.state, log.lastIndex, markers.walMark.value?.heldIndex],
    ["intact", appliedIndex, appliedIndex],
  );
});

test("a file counts as unreadable only if the read error persists", async () => {
  const { disk, survey } = await stoppedMember();
  for (const [path, part] of [
    [dirs.db, "database"],
    [".wal", "log"],
  ] as const) {
    disk.inject({ operations: ["read"], path, code: "EIO" });
    assert.equal((await survey(true))[part].state, "intact");
    disk.inject({ operations: ["read"], path, code: "EIO", times: Number.POSITIVE_INFINITY });
    assert.equal((await survey(true))[part].state, "unreadable");
    disk.clearFaults();
  }
});

test("the database received with the WAL's snapshot takes precedence over `db`, unless the received file is empty", async () => {
  const { disk, appliedIndex, run, survey } = await stoppedMember();
  const received = `${dirs.snap}/${databaseFileName((await survey(false)).log.snapshot.index)}`;
  await run(disk.open(received, "create").then((file) => file.close()));
  assert.equal((await survey(false)).database.path, dirs.db);
  await run(overwrite(disk, received, 0, disk.contents(dirs.db)));
  assert.equal((await survey(false)).database.path, received);
  await run(disk.remove(dirs.db));
  const { database } = await survey(false);
  assert.deepEqual([database.path, database.index], [received, appliedIndex]);
});
