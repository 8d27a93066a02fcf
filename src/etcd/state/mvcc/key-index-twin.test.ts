/**
 * Compares the index with a heap-based reference (`test/support/heap-index`) through random writes, reads and
 * compactions.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { SeededRandom } from "../../../../test/sim/random.ts";
import fc from "../../../../test/support/fast-check.ts";
import { KeyEntry as TwinEntry } from "../../../../test/support/heap-index/key-entry.ts";
import { KeyIndex as TwinIndex } from "../../../../test/support/heap-index/key-index.ts";
import { KEY_SHAPES } from "../../../../test/support/key-shapes.ts";
import { FoundRevision, type KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { CountCursor, FROM_KEY } from "./ordered-keys.ts";

const KEYS = 2000;
const ROUNDS = 25;

type Entry = KeyEntry | TwinEntry;

class Comparison {
  readonly #index = new KeyIndex();
  readonly #twin = new TwinIndex();
  readonly #random: SeededRandom;
  readonly #keyOf: (i: number) => string;
  /** Handles of live keys, which are used again after splits and merges. */
  readonly #held = new Map<string, KeyEntry>();
  readonly #changes: { key: string; main: number; sub: number }[] = [];
  #main: number;
  #sub = 0;
  #compacted: number;

  constructor(random: SeededRandom, keyOf: (i: number) => string, firstRevision: number) {
    this.#random = random;
    this.#keyOf = keyOf;
    this.#main = firstRevision;
    this.#compacted = firstRevision - 1;
  }

  round(): void {
    this.#write(this.#random.integer(1500));
    if (this.#random.chance(0.2)) this.#deleteMost();
    if (this.#random.chance(0.3)) this.#compact();
    for (let i = 0; i < 100; i++) this.#compareKey();
    for (let i = 0; i < 3; i++) this.#compareRange();
    assert.deepEqual([this.#index.size, this.#index.liveKeys], [this.#twin.size, this.#twin.liveKeys]);
  }

  /** Writes a run of adjacent keys, scattered keys, or a few hot keys. */
  #write(count: number): void {
    const random = this.#random;
    const first = random.integer(KEYS);
    const spread = [0, 0, KEYS, 1, 8][random.integer(5)]!;
    for (let i = 0; i <= count; i++)
      this.#change(this.#keyOf((first + (spread === 0 ? i : random.integer(spread))) % KEYS), random.chance(0.8));
    this.#endTransaction();
  }

  #deleteMost(): void {
    const share = [0.6, 0.95, 1][this.#random.integer(3)]!;
    const [key, end] = this.#someRange();
    const keys: string[] = [];
    this.#twin.scan(key, end, Number.POSITIVE_INFINITY, (entry) => keys.push(entry.key));
    for (const each of keys) if (this.#random.chance(share)) this.#change(each, false);
    this.#endTransaction();
  }

  #change(key: string, isPut: boolean): void {
    const [index, twin, main, sub] = [this.#index, this.#twin, this.#main, this.#sub++];
    const bytes = this.#random.integer(5000);
    const entry = this.#held.get(key) ?? index.get(key);
    const twinEntry = twin.get(key);
    // During a compaction, a deleted key may be in only one of the two indexes.
    if (isPut) {
      if (entry === undefined) index.create(key, { main, sub, created: main, version: 1 }, bytes);
      else index.put(entry, main, sub, bytes);
      if (twinEntry === undefined) twin.create(new TwinEntry(key, main, sub, main, 1, bytes));
      else twin.put(twinEntry, main, sub, bytes);
      this.#held.set(key, entry ?? index.get(key)!);
    } else if (entry === undefined && twinEntry === undefined) {
      index.createDeleted(key, main, sub);
      twin.create(TwinEntry.ofTombstone(key, main, sub));
    } else if (entry !== undefined && twinEntry !== undefined) {
      assert.equal(index.tombstone(entry, main, sub), twin.tombstone(twinEntry, main, sub));
      this.#held.delete(key);
    }
    this.#changes.push({ key, main, sub });
    if (this.#random.chance(0.5)) this.#endTransaction();
  }

  #endTransaction(): void {
    this.#main++;
    this.#sub = 0;
  }

  /** The reference compacts in one go. The index compacts in slices, with writes and reads between them. */
  #compact(): void {
    this.#compacted = this.#someRevision();
    const [noted, twinNoted] = [new Set<string>(), new Set<string>()];
    const result = { kept: 0, history: { note: ({ key }: { key: string }) => noted.add(key) } };
    const expected = { kept: 0, history: { note: (entry: Entry) => entry.hasHistory && twinNoted.add(entry.key) } };
    this.#twin.compactSome("", this.#compacted, Number.POSITIVE_INFINITY, expected);
    for (let next: string | undefined = ""; next !== undefined;) {
      next = this.#index.compactSome(next, this.#compacted, 1 + this.#random.integer(500), result);
      if (this.#random.chance(0.3)) this.#write(100);
      if (this.#random.chance(0.2)) this.#compareRange();
    }
    assert.equal(result.kept, expected.kept);
    for (const key of twinNoted) assert.ok(noted.has(key));
    assert.equal(this.#index.check(), undefined);
  }

  #compareKey(): void {
    const { key, main, sub } = this.#changes.at(-1 - this.#random.integer(Math.min(this.#changes.length, 4000)))!;
    const revisions = [main - 1, main, main + 1, this.#compacted, this.#someRevision()];
    const describe = (entry: Entry | undefined): unknown =>
      entry && [
        [entry.modMain, entry.modSub, entry.created, entry.version, entry.newestBytes, entry.weight],
        [entry.isLive, entry.hasHistory, entry.retains(main, sub)],
        revisions.map((at) => {
          const found = new FoundRevision();
          return [entry.find(at, found) && found, entry.existsAt(at), entry.keepsAt(at, main, sub)];
        }),
      ];
    assert.equal(JSON.stringify(describe(this.#index.get(key))), JSON.stringify(describe(this.#twin.get(key))));
  }

  #compareRange(): void {
    const [key, end] = this.#someRange();
    const at = this.#someRevision();
    const slice = 1 + this.#random.integer(600);
    const limit = this.#random.integer(300);
    const list = (index: KeyIndex | TwinIndex): string[] => {
      const hits: string[] = [];
      const add = (entry: Entry, { main, sub, created, version }: FoundRevision): number =>
        hits.push(`${entry.key} ${main}.${sub} ${created} ${version}`);
      for (let next: string | undefined = key; next !== undefined;)
        next = index.collect(next, end, at, limit, { add }, slice);
      return hits;
    };
    const expected = list(this.#twin);
    assert.deepEqual(list(this.#index), expected);
    assert.equal(this.#index.count(key, end, at), expected.length);
    if (end === "") return;
    const cursor = new CountCursor(key, end, at);
    while (!this.#index.countSome(cursor, slice));
    assert.equal(cursor.count, expected.length);
  }

  #someRange(): [key: string, end: string] {
    const random = this.#random;
    const bound = (): string => {
      const key = this.#keyOf(random.integer(KEYS));
      return [key, `${key}\0`, key.slice(0, random.integer(key.length + 1))][random.integer(3)]!;
    };
    return [random.chance(0.3) ? "" : bound(), random.chance(0.3) ? FROM_KEY : bound()];
  }

  /** Picks a committed revision that is not compacted. */
  #someRevision(): number {
    return this.#main - 1 - (this.#random.chance(0.4) ? 0 : this.#random.integer(this.#main - this.#compacted));
  }
}

for (const [shape, keyOf] of Object.entries(KEY_SHAPES)) {
  test(`the index agrees with its reference on ${shape} keys, also when revisions exceed 32 bits`, async () => {
    const property = fc.property(fc.noShrink(fc.integer()), (seed) => {
      for (const firstRevision of [2, 2 ** 31 - 3000, 2 ** 52]) {
        const comparison = new Comparison(new SeededRandom(seed + (firstRevision % 97)), keyOf, firstRevision);
        for (let round = 0; round < ROUNDS; round++) comparison.round();
      }
    });
    await fc.assert(property, { numRuns: 1 });
  });
}
