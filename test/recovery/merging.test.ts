/** Merging loses no restorable moment: not in a crash, not on a bad store, and not for a reader that runs meanwhile. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { unseal } from "../../src/recovery/backup/archive/envelope.ts";
import { planRestore } from "../../src/recovery/backup/restore/restore-plan.ts";
import { timesOfRevisions } from "../../src/recovery/backup/restore/revision-times.ts";
import { writeSnapshot } from "../../src/recovery/backup/restore/snapshot-at.ts";
import { verifyHistory } from "../../src/recovery/backup/restore/verify.ts";
import { DirectoryStore } from "../../src/recovery/backup/store/directory-store.ts";
import type { ObjectStore } from "../../src/recovery/backup/store/object-store.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import type { MergeRequest, MergeResult } from "../../src/recovery/backup/writer/merging.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { MemoryStore } from "./memory-store.ts";
import { HISTORY, pointAt, writeBase, writeLog } from "./sample-archive.ts";
import { isMergedKey } from "./unmerged-twin.ts";

const { environment } = processContext();
const LAST = 13;
const POINTS = Array.from({ length: LAST }, (_, i) => pointAt(i + 1));

async function sample<Store extends ObjectStore>(store: Store, lastIndex = LAST): Promise<Store> {
  const writer = new StoreWriter(store);
  for (const index of [1, 5]) await writeBase(writer, index);
  await writeLog(writer, lastIndex);
  return store;
}
const SAMPLE = (await sample(new MemoryStore())).objects;

function merge(store: ObjectStore, changes: Partial<MergeRequest> = {}): Promise<MergeResult> {
  return new StoreWriter(store).merge({
    history: HISTORY,
    writer: "2.2",
    segmentsMax: 5,
    bytesMax: 1 << 20,
    ...changes,
  });
}

function segmentKeys({ objects }: MemoryStore): string[] {
  return [...objects.keys()].filter((key) => key.endsWith(".seg")).sort();
}

async function assertVerifies(archive: Archive, replayPath?: string): Promise<void> {
  const [history] = (await listArchive(archive)).histories;
  assert.deepEqual(
    history!.periods.map(({ to }) => to),
    [pointAt(LAST)],
  );
  for await (const problem of verifyHistory(environment, archive, history!, { replayPath })) assert.fail(problem);
}

async function assertEveryMoment(store: ObjectStore): Promise<void> {
  for (const point of POINTS)
    for (const target of [{ timeMs: point.timeMs }, { revision: point.revision }])
      assert.deepEqual((await planRestore(new Archive(store), target)).point, point);
}

test("a crash at any step of a merge keeps every point in time restorable, and another member finishes the merge", async () => {
  for (let steps = 0, hasCrashed = true; hasCrashed; steps++) {
    const store = new MemoryStore(new Map(SAMPLE));
    let left = steps;
    const crashing = new MemoryStore(store.objects, async () => assert.ok(left-- > 0, "crashed"));
    hasCrashed = await merge(crashing).then(
      () => false,
      () => true,
    );
    await assertVerifies(new Archive(store));
    await assertEveryMoment(store);
    await merge(store, { writer: "3.3" });
    assert.deepEqual(segmentKeys(store).map(isMergedKey), [false, true, true, false], `after ${steps} steps`);
  }
});

test("two members that merge concurrently with different boundaries lose nothing", async (t) => {
  const store = new MemoryStore(new Map(SAMPLE));
  await Promise.all([merge(store), merge(store, { writer: "3.3", segmentsMax: 4 })]);
  await assertVerifies(new Archive(store), `${scratchFolder(t)}/db`);
  await assertEveryMoment(store);
});

test("a delayed upload into a merged range hides no earlier point in time", async () => {
  const store = new MemoryStore(new Map(SAMPLE));
  const delayed = segmentKeys(store)[9]!;
  await merge(store);
  await store.put(delayed, SAMPLE.get(delayed)!);
  await assertEveryMoment(store);
});

test("a merged segment that the store damages replaces nothing", async () => {
  const store: MemoryStore = new MemoryStore(new Map(SAMPLE), async (operation, key) => {
    if (operation === "written") store.objects.get(key)![900]! ^= 1;
  });
  for (let pass = 0; pass < 2; pass++) {
    const { problems, removedSegments } = await merge(store);
    assert.deepEqual([removedSegments, /checksum mismatch/.test(problems.join())], [0, true]);
  }
  await assertEveryMoment(store);
});

test("a damaged segment is reported and stays, and its neighbours are merged", async () => {
  const store = new MemoryStore(new Map(SAMPLE));
  const damaged = segmentKeys(store)[3]!;
  await store.put(damaged, SAMPLE.get(damaged)!.slice(0, 200));
  assert.deepEqual((await merge(store)).problems, [`${damaged}: truncated to 200 bytes`]);
  assert.deepEqual(segmentKeys(store).map(isMergedKey), [false, true, false, true, true, false]);
});

test("a long unmerged log takes several passes, which keep to the size limit", async () => {
  const store = await sample(new MemoryStore(), 200);
  let result: MergeResult | undefined;
  while (result?.hasMore !== false) result = await merge(store, { from: result?.next, bytesMax: 1600 });
  const archive = new Archive(store);
  for await (const stored of archive.segments(HISTORY, pointAt(3))) {
    const parts = await archive.readSegments(stored);
    assert.ok(parts.reduce((sum, { bytes }) => sum + bytes, 0) <= 1600 && (parts.length > 1 || stored.index > 195));
  }
});

const READERS: Record<string, (archive: Archive, t: TestContext) => Promise<void>> = {
  verify: (archive) => assertVerifies(archive),
  "verify --replay": (archive, t) => assertVerifies(archive, `${scratchFolder(t)}/db`),
  async restore(archive, t) {
    const target = { timeMs: pointAt(9).timeMs + 1 };
    const plan = await planRestore(archive, target, await listArchive(archive));
    const oldestBaseFirst = { ...plan, bases: plan.bases.toReversed() };
    const reached = await writeSnapshot(environment, archive, oldestBaseFirst, `${scratchFolder(t)}/db`, {});
    assert.equal(reached.revision, 10);
  },
  async history(archive) {
    assert.deepEqual(
      [...(await timesOfRevisions(archive, HISTORY, [7, 10])).values()],
      [6, 9].map((i) => pointAt(i).timeMs),
    );
  },
};
for (const [name, read] of Object.entries(READERS))
  test(`${name} tolerates merging and retention before any of its requests`, async (t) => {
    for (let steps = 0, left = -1; left < 0; steps++) {
      const store = new MemoryStore(new Map(SAMPLE));
      left = steps;
      const raced = new MemoryStore(store.objects, async () => {
        if (left-- !== 0) return;
        await merge(store);
        await new StoreWriter(store).expire(HISTORY, Number.POSITIVE_INFINITY);
      });
      await read(new Archive(raced), t);
    }
  });

test("listing a directory during a merge shows no gap", async (t) => {
  const store = await sample(new DirectoryStore(scratchFolder(t)));
  let reached = 1;
  for await (const { afterIndex, index } of new Archive(store).segments(HISTORY, pointAt(1))) {
    assert.ok(afterIndex <= reached);
    reached = index;
    if (index === 4) await merge(store);
  }
  assert.equal(reached, LAST);
});

test("a reader of format 1 refuses a merged segment, and finds no hole before it while its parts are removed", async () => {
  const store: MemoryStore = new MemoryStore(new Map(SAMPLE), async (operation) => {
    if (operation !== "remove") return;
    let reached = 1;
    for await (const { afterIndex, index } of new Archive(new MemoryStore(new Map(store.objects))).segments(
      HISTORY,
      pointAt(1),
    )) {
      assert.ok(afterIndex <= reached);
      reached = index;
    }
  });
  await merge(store);
  const key = segmentKeys(store).find(isMergedKey)!;
  assert.throws(() => unseal(key, store.objects.get(key)!, 1), /newer format 2.*upgrade etcd-ts/);
});

test("the fixture with merged segments verifies, and restores a revision inside one", async (t) => {
  const url = pathToFileURL(`${repository}/test/golden/backup-merged`).href;
  assert.match((await etcdutl("backup", "verify", url, "--replay")).stdout, /^OK/m);
  const { stdout } = await etcdutl("backup", "restore", url, "--to-revision=7", `--output=${scratchFolder(t)}/db`);
  assert.match(stdout, /revision 7\)/);
});
