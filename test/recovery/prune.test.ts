/** `etcdutl backup prune` on archives with several histories. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import type { Point } from "../../src/recovery/backup/archive/object-names.ts";
import { lineageOf } from "../../src/recovery/backup/lineage/lineage.ts";
import type { Claim } from "../../src/recovery/backup/lineage/note.ts";
import { readOutlines } from "../../src/recovery/backup/lineage/outline.ts";
import { carryOutPruning, preparePruning } from "../../src/recovery/backup/prune/prune.ts";
import { DirectoryStore } from "../../src/recovery/backup/store/directory-store.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { MemoryStore } from "./memory-store.ts";
import { HISTORY as FIRST, filesIn, pointAt, writeBase, writeLog } from "./sample-archive.ts";

const SECOND = "20270101T150000Z-c2-log-00000002";
const THIRD = "20270101T160000Z-c3-log-00000003";
const POINT: Point = { index: 9, revision: 9, timeMs: Date.now() };

async function addBase(store: ObjectStore, history: string, point = POINT): Promise<void> {
  const writer = new StoreWriter(store);
  await writer.beginBase(history, { ...point, writer: "1.1", databaseBytes: 4096 });
  await writer.appendBase(new Uint8Array(4096));
  await writer.finishBase({ revision: point.revision, anchor: "0", etcdVersion: "3.7.1", runMs: 0 });
}

/** Writes a lineage of three backup histories, each continuing the previous one. `changes` alter the two claims. */
async function writeLine(store: ObjectStore, changes: readonly Partial<Claim>[] = []): Promise<void> {
  const writer = new StoreWriter(store);
  await writeBase(writer, 1);
  await writeLog(writer, 4);
  for (const [i, history] of [SECOND, THIRD].entries()) {
    const { id, end } = (await writer.outlines()).at(-1)!;
    const claims: Claim[] = [{ history: id, end, relation: "ancestor", lapsesOn: "object", ...changes[i] }];
    await writer.putNote(history, `000000000${i + 1}-00000000.note`, { kind: "origin", sequence: i + 1, claims });
    await addBase(store, history);
  }
}

async function line(t: TestContext, changes?: readonly Partial<Claim>[]) {
  const folder = scratchFolder(t);
  const store = new DirectoryStore(folder);
  await writeLine(store, changes);
  const prune = (...flags: string[]) => etcdutl("backup", "prune", folder, ...flags);
  return { folder, store, prune, left: () => readdirSync(`${folder}/format-1`) };
}

async function prepare(store: ObjectStore, nowMs = 0): Promise<() => Promise<unknown>> {
  const archive = new Archive(store);
  const pruning = await preparePruning(archive, await listArchive(archive), {
    nowMs,
    cutoffMs: Number.POSITIVE_INFINITY,
  });
  return () => carryOutPruning(processContext().environment, archive, pruning, () => undefined);
}

test("prune prints a plan, and with --yes removes superseded histories but no foreign file", async (t) => {
  const { folder, prune, left } = await line(t);
  const foreign = `${folder}/format-1/${FIRST}/base/notes.txt`;
  writeFileSync(foreign, "");
  const files = filesIn(folder, /./);
  assert.match((await prune()).stdout, /^remove .*\n +continued by .*\nremove .*\n.*\nkeep [\s\S]* --yes\n$/);
  assert.match((await prune("--older-than=1d")).stdout, new RegExp(`keep +${SECOND}.*\n.*too recently`));
  assert.deepEqual(filesIn(folder, /./), files);
  assert.equal(JSON.parse((await prune("--yes", "-w=json")).stdout).removed.objects, 8);
  assert.deepEqual([left(), filesIn(`${folder}/format-1/${FIRST}`, /\.\w+$/)], [[FIRST, THIRD], [foreign]]);
  assert.match((await prune("--yes")).stdout, /nothing to remove/);
});

test("prune removes nothing if the newest history is named, damaged, or one of two", async (t) => {
  const { folder, store, prune, left } = await line(t);
  assert.match((await prune("--yes", "--history=c3")).stderr, /has the newest state/);
  assert.match((await prune("--yes", "--history=")).stderr, /--history is empty/);
  const base = filesIn(folder, /\.gz$/).at(-1)!;
  writeFileSync(base, readFileSync(base).reverse());
  assert.match((await prune("--yes")).stderr, /nothing was removed.*checksum mismatch/);
  await addBase(store, SECOND, { ...POINT, index: 10 });
  assert.match((await prune("--yes")).stderr, /do not continue each other[\s\S]*etcdutl backup choose/);
  assert.deepEqual(left(), [FIRST, SECOND, THIRD]);
});

test("a history that is only presumed superseded is kept, with its link, until it is named explicitly", async (t) => {
  const { prune, left } = await line(t, [{ isUncertain: true }]);
  assert.match((await prune("--yes")).stdout, /nothing proves[\s\S]*links an earlier history[\s\S]*nothing to remove/);
  await prune("--yes", "--history=c1");
  assert.deepEqual(left(), [SECOND, THIRD]);
});

test("the current cluster's snapshots stay, and so does a rejected history that is still written", async (t) => {
  const { store, prune, left } = await line(t, [{}, { relation: "rejected", lapsesOn: "revision" }]);
  const snapshots = THIRD.replace("log", "snapshots");
  await addBase(store, snapshots);
  await addBase(store, SECOND, { ...POINT, index: 10 });
  assert.match((await prune("--yes")).stdout, /may still run[\s\S]*other kind of backup/);
  assert.deepEqual(left(), [SECOND, THIRD, snapshots]);
});

test("the plan names the writes whose only copy it would remove", async (t) => {
  const rejected = await line(t, [{}, { relation: "rejected" }]);
  assert.match((await rejected.prune()).stdout, /set aside for .*\n +Warning: .*only copy of its own writes/);
  const guessed = await line(t, [{ isUncertain: true }]);
  assert.match((await guessed.prune("--history=c1")).stdout, /Warning: .*may remove the only copy/);
  for (const lost of [0, 2]) {
    const { store, prune } = await line(t);
    const writer = new StoreWriter(store);
    const { end } = (await writer.outlines()).at(-1)!;
    const restored = "20270101T170000Z-c4-log-00000004";
    await writer.putNote(restored, "0000000003-00000000.note", {
      kind: "origin",
      sequence: 3,
      claims: [{ history: THIRD, end, relation: "ancestor", lapsesOn: "object" }],
      parent: { history: THIRD, index: end.index - lost, revision: end.revision - lost },
    });
    await addBase(store, restored);
    const warnings = (await prune()).stdout.match(/only copy.*/g);
    assert.deepEqual(warnings, lost === 0 ? null : ["only copy of revisions 8 to 9"]);
  }
});

test("a log stays until its cluster has missed two heartbeats", async () => {
  const store = new MemoryStore();
  await writeLine(store);
  await (await prepare(store, pointAt(4).timeMs + 119_000))();
  assert.deepEqual(await store.folders("format-1/"), [FIRST, SECOND, THIRD]);
  await (await prepare(store, pointAt(4).timeMs + 120_000))();
  assert.deepEqual(await store.folders("format-1/"), [THIRD]);
});

test("an old cluster that returns after the plan stops the removal", async () => {
  const store = new MemoryStore();
  await writeLine(store);
  const carryOut = await prepare(store);
  await addBase(store, SECOND, { ...POINT, index: 10 });
  await assert.rejects(carryOut(), /nothing was removed/);
});

test("a removal that fails at any step leaves one newest state and no damage, and the next one finishes", async () => {
  const whole = new MemoryStore();
  await writeLine(whole);
  const kept = [...whole.objects.keys()].filter((key) => key.includes(THIRD));
  // Eight objects, and three steps for each of two markers.
  for (let failing = 0; failing < 14; failing++) {
    const store = new MemoryStore(new Map(whole.objects));
    let step = 0;
    const faulty = new MemoryStore(store.objects, (operation) =>
      operation !== "read" && step++ === failing ? Promise.reject(new Error("outage")) : Promise.resolve(),
    );
    await assert.rejects(await prepare(faulty), /outage/);
    const { histories, lineage } = await listArchive(new Archive(store));
    assert.deepEqual([lineage.heads, histories.flatMap(({ problems }) => problems)], [[THIRD], []]);
    assert.deepEqual(lineageOf(await readOutlines(new Archive(store))).heads, [THIRD], "as members see it");
    await (await prepare(store))();
    assert.deepEqual([...store.objects.keys()], kept);
  }
});
