/**
 * The cases of etcd server/storage/mvcc/key_index_test.go as a table: a key's history, and what compaction leaves of
 * it.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import { BlockRevisions, TOMBSTONE } from "./block-revisions.ts";
import { FoundRevision } from "./key-entry.ts";

type Pair = readonly [main: number, sub: number];

/**
 * The key's generations, as main.sub revisions. `t` marks a tombstone.
 * ```
 *   [2.0 4.0 6.0t] [8.0 10.0 12.0t] [14.0 15.1 16.0t] []
 * ```
 */
const HISTORY: readonly Pair[] = [
  [2, 0],
  [4, 0],
  [6, 0],
  [8, 0],
  [10, 0],
  [12, 0],
  [14, 0],
  [15, 1],
  [16, 0],
];
const TOMBSTONES: ReadonlySet<number> = new Set([6, 12, 16]);

const SLOT = 0;

/** A block with one key. */
function startingAt(main: number, sub: number, version: number = 1): BlockRevisions {
  const revisions = new BlockRevisions(1);
  revisions.push({ main, sub, created: main, version }, 10);
  return revisions;
}

/** The revisions below 20 that the key still has. */
function retained(entry: BlockRevisions): string {
  const known: string[] = [];
  for (let main = 0; main < 20; main++)
    for (const sub of [0, 1]) if (entry.retains(SLOT, main, sub)) known.push(`${main}.${sub}`);
  return known.join(" ");
}

function entryOf(history: readonly Pair[] = HISTORY): BlockRevisions {
  const [[main, sub] = [0, 0]] = history;
  const entry = startingAt(main, sub);
  for (const [nextMain, nextSub] of history.slice(1)) {
    if (TOMBSTONES.has(nextMain)) entry.tombstone(SLOT, nextMain, nextSub);
    else entry.put(SLOT, nextMain, nextSub, 10);
  }
  return entry;
}

function find(entry: BlockRevisions, atRevision: number): string {
  const found = new FoundRevision();
  const exists = entry.find(SLOT, atRevision, found);
  assert.equal(entry.existsAt(SLOT, atRevision), exists);
  return exists ? `${found.main}.${found.sub} created ${found.created} version ${found.version}` : "none";
}

/** The revisions of `HISTORY` that satisfy the predicate. */
function revisionsThat(holds: (main: number, sub: number) => boolean): string {
  return HISTORY.filter(([main, sub]) => holds(main, sub))
    .map(([main, sub]) => `${main}.${sub}`)
    .join(" ");
}

test("find() returns the mod revision, create revision and version at every revision (TestKeyIndexGet)", () => {
  const entry = entryOf();
  entry.compact(SLOT, 4);
  const wanted: readonly (readonly [number, string])[] = [
    [17, "none"],
    [16, "none"],
    [15, "15.1 created 14 version 2"],
    [14, "14.0 created 14 version 1"],
    [13, "none"],
    [12, "none"],
    [11, "10.0 created 8 version 2"],
    [10, "10.0 created 8 version 2"],
    [9, "8.0 created 8 version 1"],
    [8, "8.0 created 8 version 1"],
    [7, "none"],
    [6, "none"],
    [5, "4.0 created 2 version 2"],
    [4, "4.0 created 2 version 2"],
    [3, "none"],
    [2, "none"],
    [1, "none"],
    [0, "none"],
  ];
  for (const [revision, state] of wanted) assert.equal(find(entry, revision), state, `at ${revision}`);
});

test("put() extends the generation, tombstone() ends it (TestKeyIndexPut, TestKeyIndexTombstone)", () => {
  const entry = startingAt(5, 0);
  assert.equal(retained(entry), "5.0");
  entry.put(SLOT, 7, 0, 10);
  assert.equal(retained(entry), "5.0 7.0");
  entry.tombstone(SLOT, 8, 0);
  assert.equal(retained(entry), "5.0 7.0 8.0");
  entry.put(SLOT, 9, 0, 10);
  entry.put(SLOT, 10, 0, 10);
  entry.tombstone(SLOT, 15, 0);
  assert.equal(retained(entry), "5.0 7.0 8.0 9.0 10.0 15.0");
  assert.equal(entry.isLive(SLOT), false);
});

test("put() rejects a revision that is not after the newest", () => {
  const entry = startingAt(5, 1);
  assert.throws(() => entry.put(SLOT, 5, 1, 10), /must grow/);
  assert.throws(() => entry.put(SLOT, 4, 9, 10), /must grow/);
  entry.put(SLOT, 5, 2, 10);
});

test("a restored tombstone is never found, is kept at its own revision, and accepts new puts (TestRestoreTombstone)", () => {
  const entry = startingAt(16, 0, TOMBSTONE);
  for (let revision = 15; revision <= 20; revision++) assert.equal(find(entry, revision), "none");
  assert.equal(entry.compact(SLOT, 16), true);
  assert.ok(entry.retains(SLOT, 16, 0));
  entry.put(SLOT, 17, 0, 10);
  entry.put(SLOT, 18, 0, 10);
  assert.equal(retained(entry), "16.0 17.0 18.0");
  assert.equal(entry.compact(SLOT, 17), true);
  assert.equal(retained(entry), "17.0 18.0");
});

interface CompactionCase {
  readonly at: number;
  readonly left: string;
  /** The revision at or below the target that stays. */
  readonly kept: string;
}

const G1 = "2.0 4.0 6.0 ";
const G2 = "8.0 10.0 12.0 ";
const G3 = "14.0 15.1 16.0";

/** The cases of etcd's TestKeyIndexCompactAndKeep. */
const COMPACTIONS: readonly CompactionCase[] = [
  { at: 1, left: G1 + G2 + G3, kept: "" },
  { at: 2, left: G1 + G2 + G3, kept: "2.0" },
  { at: 3, left: G1 + G2 + G3, kept: "2.0" },
  { at: 4, left: `4.0 6.0 ${G2}${G3}`, kept: "4.0" },
  { at: 5, left: `4.0 6.0 ${G2}${G3}`, kept: "4.0" },
  { at: 6, left: `6.0 ${G2}${G3}`, kept: "6.0" },
  { at: 7, left: G2 + G3, kept: "" },
  { at: 8, left: G2 + G3, kept: "8.0" },
  { at: 9, left: G2 + G3, kept: "8.0" },
  { at: 10, left: `10.0 12.0 ${G3}`, kept: "10.0" },
  { at: 11, left: `10.0 12.0 ${G3}`, kept: "10.0" },
  { at: 12, left: `12.0 ${G3}`, kept: "12.0" },
  { at: 13, left: G3, kept: "" },
  { at: 14, left: G3, kept: "14.0" },
  { at: 15, left: "15.1 16.0", kept: "15.1" },
  { at: 16, left: "16.0", kept: "16.0" },
  { at: 17, left: "", kept: "" },
];

function checkCompaction(entry: BlockRevisions, { at, left, kept }: CompactionCase): void {
  const before = retained(entry);
  const hashed = revisionsThat((main, sub) => entry.keepsAt(SLOT, at, main, sub));
  assert.equal(hashed, TOMBSTONES.has(at) ? "" : kept, `hash at ${at} of ${before}`);
  assert.equal(retained(entry), before);
  assert.equal(entry.compact(SLOT, at), kept !== "", `compact(${at}) of ${before}`);
  assert.equal(retained(entry), left);
  assert.equal(
    revisionsThat((main, sub) => main <= at && entry.retains(SLOT, main, sub)),
    kept,
  );
  assert.equal(entry.isFullyCompacted(SLOT), left === "");
}

test("compact() keeps the newest revision at or below the target, one target after another", () => {
  const entry = entryOf();
  for (const compaction of COMPACTIONS) checkCompaction(entry, compaction);
});

test("compact() keeps the same revisions when it jumps straight to the target", () => {
  for (const compaction of COMPACTIONS) checkCompaction(entryOf(), compaction);
});

test("compact() beyond the newest revision keeps the newest (TestKeyIndexCompactOnFurtherRev)", () => {
  const entry = startingAt(1, 0);
  entry.put(SLOT, 2, 0, 10);
  assert.equal(entry.compact(SLOT, 3), true);
  assert.equal(retained(entry), "2.0");
});

test("the last of several changes to a key in one transaction wins", () => {
  const entry = startingAt(5, 0);
  entry.put(SLOT, 5, 1, 10);
  assert.equal(find(entry, 5), "5.1 created 5 version 2");
  entry.tombstone(SLOT, 5, 2);
  assert.equal(find(entry, 5), "none");
  entry.put(SLOT, 5, 3, 10);
  assert.equal(find(entry, 5), "5.3 created 5 version 1");
  assert.equal(entry.compact(SLOT, 5), true);
  assert.equal(find(entry, 5), "5.3 created 5 version 1");
  assert.ok(entry.retains(SLOT, 5, 3));
});

test("after a deletion and a put in one transaction only the put counts as kept, whatever happens to the key later", () => {
  const entry = startingAt(2, 0);
  entry.tombstone(SLOT, 5, 0);
  entry.put(SLOT, 5, 1, 10);
  entry.compact(SLOT, 6);
  for (const later of [() => {}, () => entry.put(SLOT, 7, 0, 10), () => entry.tombstone(SLOT, 8, 0)]) {
    later();
    assert.equal(find(entry, 6), "5.1 created 5 version 1");
    assert.deepEqual(
      [entry.retains(SLOT, 5, 0), entry.retains(SLOT, 5, 1), entry.retains(SLOT, 6, 1)],
      [false, true, false],
    );
    assert.deepEqual([entry.keepsAt(SLOT, 6, 5, 0), entry.keepsAt(SLOT, 6, 5, 1)], [false, true]);
  }
});

test("a key that was put and deleted a hundred thousand times is found and compacted as quickly as any other", () => {
  const entry = startingAt(2, 0);
  for (let revision = 3; revision < 200_000; revision += 2) {
    entry.tombstone(SLOT, revision, 0);
    entry.put(SLOT, revision + 1, 0, 10);
  }
  const startMs = cpuMs();
  const found = new FoundRevision();
  for (let revision = 2; revision < 100_000; revision++)
    assert.equal(entry.find(SLOT, revision, found), revision % 2 === 0);
  assert.ok(entry.compact(SLOT, 100_000));
  for (let revision = 2; revision <= 100_000; revision++)
    assert.equal(entry.retains(SLOT, revision, 0), revision === 100_000);
  // Scanning every generation for each lookup would take minutes.
  assert.ok(cpuMs() - startMs < 5000);
});

test("a key with millions of versions is found, hashed and compacted correctly across its history's chunk boundaries", () => {
  const entry = startingAt(2, 0);
  const part = 2 ** 20;
  for (let version = 2; version <= 2 * part + 10; version++) entry.put(SLOT, 2 * version, 0, 10);
  entry.tombstone(SLOT, 6 * part, 0);
  for (const middle of [2 * part, 4 * part])
    for (let at = middle - 6; at < middle + 10; at++) {
      const main = at - (at % 2);
      const expected = `${main}.0 created 2 version ${main / 2}`;
      const around = [main - 2, main, main + 2];
      assert.equal(find(entry, at), expected);
      assert.deepEqual(
        around.map((each) => entry.keepsAt(SLOT, at, each, 0)),
        [false, true, false],
      );
      assert.ok(entry.compact(SLOT, at) && entry.existsAt(SLOT, at));
      assert.deepEqual(
        around.map((each) => entry.retains(SLOT, each, 0)),
        [false, true, true],
      );
      assert.equal(find(entry, at), expected);
    }
  assert.equal(find(entry, 6 * part), "none");
  assert.equal(entry.compact(SLOT, 6 * part + 1), false);
  assert.ok(entry.isFullyCompacted(SLOT));
});
