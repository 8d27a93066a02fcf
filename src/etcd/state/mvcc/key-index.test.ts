/**
 * Compares the index with a naive reference: a sorted array of keys, with the revisions of their puts and deletions.
 */
import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { KeyBlock } from "./key-block.ts";
import type { KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { CountCursor, FROM_KEY } from "./ordered-keys.ts";

/** The naive reference: for each key, the revisions of its puts (true) and deletions (false). */
class Twin {
  readonly #histories: Map<string, { revision: number; put: boolean }[]> = new Map();

  record(key: string, revision: number, put: boolean): void {
    const history = this.#histories.get(key) ?? [];
    history.push({ revision, put });
    this.#histories.set(key, history);
  }

  exists(key: string, atRevision: number): boolean {
    const past = (this.#histories.get(key) ?? []).filter(({ revision }) => revision <= atRevision);
    return past.at(-1)?.put === true;
  }

  keys(from: string, end: string, atRevision: number): string[] {
    const inRange = (key: string): boolean =>
      end === "" ? key === from : key >= from && (end === FROM_KEY || key < end);
    return [...this.#histories.keys()].filter((key) => inRange(key) && this.exists(key, atRevision)).sort();
  }
}

function keysOf(index: KeyIndex, from: string, end: string, atRevision: number, slice: number): string[] {
  const keys: string[] = [];
  const sink = { add: (entry: KeyEntry): void => void keys.push(entry.key) };
  let next: string | undefined = from;
  while (next !== undefined) next = index.collect(next, end, atRevision, 0, sink, slice);
  return keys;
}

function countInSlices(index: KeyIndex, from: string, end: string, atRevision: number, slice: number): number {
  if (end === "") return index.count(from, end, atRevision);
  const cursor = new CountCursor(from, end, atRevision);
  while (!index.countSome(cursor, slice)) assert.ok(cursor.key !== "");
  return cursor.count;
}

// Long change lists make blocks split. Having few distinct keys makes keys get deleted and recreated.
const changes = fc.array(fc.record({ key: fc.integer({ min: 0, max: 1500 }), put: fc.boolean() }), {
  minLength: 1,
  maxLength: 3000,
});
/** Deletes enough adjacent keys to empty whole blocks. */
const neighboursGone = Array.from({ length: 500 }, (_, i) => ({ key: 1000 + i, put: false }));

test("collect() and count() agree with a naive reference at every revision, whole and in slices", async () => {
  await fc.assert(
    fc.property(
      changes,
      fc.integer({ min: 1, max: 700 }),
      fc.iterator(fc.nat(), { minLength: Infinity }),
      (ops, slice, random) => {
        const index = new KeyIndex();
        const twin = new Twin();
        let revision = 1;
        for (const op of [...ops, ...neighboursGone]) {
          const key = `k${op.key}`;
          const entry = index.get(key);
          revision++;
          if (op.put) {
            if (entry === undefined) index.create(key, { main: revision, sub: 0, created: revision, version: 1 }, 10);
            else index.put(entry, revision, 0, 10);
          } else if (entry === undefined || !index.tombstone(entry, revision, 0)) continue;
          twin.record(key, revision, op.put);
        }
        const below = (n: number): number => random.next().value! % n;
        let compacted = 0;
        for (let i = 0; i < 8; i++) {
          assert.equal(index.check(), undefined);
          const at = compacted + below(revision - compacted + 1);
          const from = `k${below(1500)}`;
          const end = ["", FROM_KEY, `k${below(1500)}`, "kz"][below(4)]!;
          const expected = twin.keys(from, end, at);
          assert.deepEqual(keysOf(index, from, end, at, slice), expected);
          assert.equal(index.count(from, end, at), expected.length);
          assert.equal(countInSlices(index, from, end, at, slice), expected.length);
          if (i % 3 !== 2) continue;
          compacted = at;
          let next: string | undefined = "";
          while (next !== undefined) next = index.compactSome(next, at, slice, { kept: 0 });
        }
      },
    ),
    { numRuns: 40 },
  );
});

test("a sliced scan finds the keys of its revision in order, however many keys are added between slices", async () => {
  const batches = fc.array(fc.array(fc.nat(99_999), { maxLength: 300 }), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(batches, batches, fc.integer({ min: 1, max: 700 }), (before, meanwhile, slice) => {
      const index = new KeyIndex();
      let revision = 1;
      const create = (numbers: readonly number[] = []): void => {
        for (const key of numbers.map(String))
          if (index.get(key) === undefined)
            index.create(key, { main: ++revision, sub: 0, created: revision, version: 1 }, 10);
      };
      create(before.flat());
      const atRevision = revision;
      const expected = [...new Set(before.flat().map(String))].sort();
      const keys: string[] = [];
      const sink = { add: (entry: KeyEntry): void => void keys.push(entry.key) };
      for (let next: string | undefined = ""; next !== undefined; create(meanwhile.pop()))
        next = index.collect(next, FROM_KEY, atRevision, 0, sink, slice);
      assert.deepEqual(keys, expected);
      create(meanwhile.flat());
      assert.equal(countInSlices(index, "", FROM_KEY, atRevision, slice), expected.length);
      assert.equal(index.check(), undefined);
    }),
    { numRuns: 40 },
  );
});

test("later pages of a list are counted without visiting each key again, despite concurrent puts and deletions", () => {
  const index = new KeyIndex();
  const keyOf = (i: number): string => String(i).padStart(5, "0");
  let revision = 1;
  const create = (key: string): void =>
    index.create(key, { main: ++revision, sub: 0, created: revision, version: 1 }, 10);
  for (let i = 0; i < 20_000; i++) create(keyOf(i));
  const listed = revision;
  for (let i = 0; i < 20_000; i += 10) index.tombstone(index.get(keyOf(i))!, ++revision, 0);
  assert.equal(index.countSome(new CountCursor("", FROM_KEY, listed), 2000), false);
  for (let first = 0; first < 20_000; first += 500) {
    assert.equal(index.count(keyOf(first), FROM_KEY, listed), 20_000 - first);
    // Split a block whose count is cached.
    for (let i = 0; i < 20; i++) create(`${keyOf(19_999 - first)}/${i}`);
    const cursor = new CountCursor(keyOf(first), FROM_KEY, listed);
    assert.equal(index.countSome(cursor, 2000), true);
    assert.equal(cursor.count, 20_000 - first);
  }
  assert.equal(index.count("", FROM_KEY, listed + 5), 19_995);
});

test("collect() stops at the limit and returns the key to resume from", () => {
  const index = new KeyIndex();
  for (let i = 0; i < 1000; i++) {
    index.create(`k${String(i).padStart(4, "0")}`, { main: i + 2, sub: 0, created: i + 2, version: 1 }, 10);
  }
  const keys: string[] = [];
  const sink = { add: (entry: KeyEntry): void => void keys.push(entry.key) };
  const next = index.collect("k0100", FROM_KEY, 2000, 300, sink);
  assert.equal(keys.length, 300);
  assert.equal(keys[0], "k0100");
  assert.equal(next, "k0400");
  assert.equal(index.count(next, FROM_KEY, 2000), 600);
  assert.equal(index.liveKeys, 1000);
});

test("collect() skips blocks of deleted keys, unless it reads a revision at which they existed", () => {
  const index = new KeyIndex();
  const keys = Array.from({ length: 10_000 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  for (const [i, key] of keys.entries()) index.create(key, { main: i + 2, sub: 0, created: i + 2, version: 1 }, 10);
  for (const [i, key] of keys.slice(0, 9990).entries()) index.tombstone(index.get(key)!, 10_002 + i, 0);
  const found: string[] = [];
  const sink = { add: (entry: KeyEntry): void => void found.push(entry.key) };
  // The scan skips 39 whole blocks, plus the deleted keys before the live one in the last block.
  assert.equal(index.collect("k0003", FROM_KEY, 20_000, 1, sink, 50), "k9991");
  assert.deepEqual(found, ["k9990"]);
  assert.equal(index.collect("k0003", FROM_KEY, 20_000, 1, sink, 20), keys[20 * 256]);
  assert.equal(index.collect("k0003", "k5000", 20_000, 1, sink, 50), undefined);
  assert.equal(index.collect("k0003", FROM_KEY, 10_002, 1, sink, 50), "k0004");
  assert.deepEqual(found, ["k9990", "k0003"]);
});

/** Keys 0000 and up, created in order at revision 2: full blocks of 256. */
function inFullBlocks(blocks: number): { index: KeyIndex; keys: string[] } {
  const index = new KeyIndex();
  const keys = Array.from({ length: 256 * blocks }, (_, i) => String(i).padStart(4, "0"));
  for (const [i, key] of keys.entries()) index.create(key, { main: 2, sub: i, created: 2, version: 1 }, 10);
  return { index, keys };
}

test("a key that sorts after the last key of a full middle block is inserted there", () => {
  const { index, keys } = inFullBlocks(3);
  index.create("0255+", { main: 3, sub: 0, created: 3, version: 1 }, 10);
  assert.equal(index.check(), undefined);
  assert.deepEqual(keysOf(index, "", FROM_KEY, 3, 100), keys.toSpliced(256, 0, "0255+"));
});

test("a compaction removes a block that it empties, and counts only the revisions kept at or below its target", () => {
  const { index, keys } = inFullBlocks(3);
  for (const [i, key] of keys.splice(256, 257).entries()) index.tombstone(index.get(key)!, 3, i);
  index.create("later", { main: 5, sub: 0, created: 5, version: 1 }, 10);
  const result = { kept: 0 };
  assert.equal(index.compactSome("", 4, 10_000, result), undefined);
  assert.deepEqual([index.check(), result.kept], [undefined, keys.length]);
  assert.deepEqual(keysOf(index, "", FROM_KEY, 4, 100), keys);
});

test("a bounded range visits no block after its end, and counts its inner blocks without visiting their keys", (t) => {
  const { index } = inFullBlocks(20);
  const count = new CountCursor("", "4864", 2);
  assert.deepEqual([index.countSome(count, 10), count.count], [true, 4864]);
  const withinBlock = new CountCursor("0001", "4864", 2);
  assert.deepEqual([index.countSome(withinBlock, 10), withinBlock.key], [false, "0256"]);
  const looks = t.mock.method(KeyBlock.prototype, "slotAt").mock;
  index.scan("", "0010", 1000, () => true);
  assert.equal(new Set(looks.calls.map((call) => call.this)).size, 1);
});

test("keys are ordered by bytes, the empty key first", () => {
  const index = new KeyIndex();
  const keys = ["", "\0", "\0\0", "a", "a\0", "a\xff", "b", "\x80", "\xff", "\xff\xff"];
  for (const [i, key] of keys.toReversed().entries())
    index.create(key, { main: i + 2, sub: 0, created: i + 2, version: 1 }, 10);
  const seen: string[] = [];
  index.scan("", FROM_KEY, Number.POSITIVE_INFINITY, (entry) => seen.push(entry.key));
  assert.deepEqual(seen, keys);
  assert.equal(index.count("\0", FROM_KEY, 100), keys.length - 1);
});
