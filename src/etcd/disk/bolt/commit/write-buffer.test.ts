import assert from "node:assert/strict";
import { test } from "node:test";
import { lazyEntries } from "../../../../../test/support/lazy-entries.ts";
import { Prng } from "../../../../../test/support/prng.ts";
import { latin1, latin1Bytes } from "../../../../base/bytes.ts";
import { itemsOf } from "../../../../base/collections/sequence.ts";
import { bytesOfKey, type OpKey } from "../tree/tree-ops.ts";
import { WriteBuffer } from "./write-buffer.ts";

function random(buffer: WriteBuffer, model: Map<string, Uint8Array | null>, prng: Prng, steps: number): void {
  let next = 0;
  for (let i = 0; i < steps; i++) {
    const kind = prng.next();
    // Mix appended keys, ascending keys as in a compaction, and random keys.
    const number = kind < 0.4 ? 5000 + i : kind < 0.6 ? next++ : prng.integer(4000);
    const key = String(number).padStart(6, "0");
    const value = prng.chance(0.3) ? null : prng.bytes(prng.integer(20));
    buffer.set("key", latin1Bytes(key), value);
    model.set(key, value);
  }
}

/** Appends lazy entries for every third key from `first` on. */
function append(buffer: WriteBuffer, model: Map<string, Uint8Array | null>, first: number): void {
  const keys = Array.from({ length: 1000 }, (_, i) => String(first + 3 * i).padStart(6, "0"));
  for (const key of keys) model.set(key, latin1Bytes(`lazy ${key}`));
  buffer.append("key", lazyEntries(keys.map((key) => [latin1Bytes(key), model.get(key)!])));
}

function same(buffer: WriteBuffer, model: Map<string, Uint8Array | null>): void {
  const bucket = buffer.bucket("key")!;
  assert.deepEqual(itemsOf(bucket.keys).map(bytesOfKey).map(latin1), [...model.keys()].sort());
  for (const [key, value] of model) assert.deepEqual(bucket.get(latin1Bytes(key)), value);
  assert.equal(bucket.get(latin1Bytes("zzz")), undefined);
  assert.equal(bucket.get(latin1Bytes("")), undefined);
}

test("WriteBuffer equals a Map, in order, and counts its bytes", () => {
  for (const seed of [1, 2, 3]) {
    const buffer = new WriteBuffer();
    const model = new Map<string, Uint8Array | null>();
    append(buffer, model, 0);
    random(buffer, model, new Prng(seed), 3000);
    same(buffer, model);
    let bytes = 0;
    for (const [key, value] of model) bytes += key.length + (value?.length ?? 0);
    assert.equal(buffer.bytes, bytes);
    assert.equal(buffer.writes, 4000);
  }
});

test("WriteBuffer.mergeUnder() keeps the newer write of each key, whichever buffer has the last key", () => {
  for (const newerFirst of [0, 20_000]) {
    const older = new WriteBuffer();
    const newer = new WriteBuffer();
    const model = new Map<string, Uint8Array | null>();
    const prng = new Prng(9);
    random(older, model, prng, 800);
    append(older, model, 10_000);
    append(newer, model, newerFirst);
    random(newer, model, prng, 500);
    older.set("meta", latin1Bytes("only"), latin1Bytes("below"));
    newer.mergeUnder(older);
    same(newer, model);
    assert.deepEqual(newer.bucket("meta")!.get(latin1Bytes("only")), latin1Bytes("below"));
  }
});

test("WriteBuffer.clear() releases all keys and values, even if a caller still holds their lists", () => {
  const buffer = new WriteBuffer();
  random(buffer, new Map(), new Prng(1), 100);
  const { keys, values } = buffer.bucket("key")!;
  buffer.clear();
  assert.deepEqual([keys, values, buffer.isEmpty, buffer.bytes], [[], [], true, 0]);
});

test("WriteBuffer.append() of a few entries copies neither the buffer's lists nor already encoded values", () => {
  const buffer = new WriteBuffer();
  random(buffer, new Map(), new Prng(1), 1000);
  const bucket = buffer.bucket("key")!;
  const { keys } = bucket;
  const [key, value] = [latin1Bytes("last"), latin1Bytes("value")];
  const { entries, bytes } = lazyEntries([[key, value]]);
  buffer.append("key", { entries: [{ ...entries.at(0)!, value }], bytes });
  assert.ok(bucket.keys === keys);
  assert.equal(bucket.get(key), value);
});

test("a compaction's batch of deletions shifts the newer writes in the buffer only once", (t) => {
  const buffer = new WriteBuffer();
  const model = new Map<string, Uint8Array | null>();
  for (let i = 5000; i < 6000; i++) {
    buffer.set("key", latin1Bytes(`00${i}`), null);
    model.set(`00${i}`, null);
  }
  const keys = buffer.bucket("key")!.keys as OpKey[];
  const splice = t.mock.fn(keys.splice);
  keys.splice = splice;
  for (let i = 0; i < 1000; i++) {
    const key = String(i).padStart(6, "0");
    buffer.set("key", latin1Bytes(key), null);
    model.set(key, null);
  }
  same(buffer, model);
  assert.equal(splice.mock.callCount(), 1);
});

test("later writes, copies and merges read only a few entries of a long lazy list", () => {
  const [older, newer] = [new WriteBuffer(), new WriteBuffer()];
  const model = new Map<string, Uint8Array | null>();
  const set = (buffer: WriteBuffer, key: string): void => {
    buffer.set("key", latin1Bytes(key), null);
    model.set(key, null);
  };
  let reads = 0;
  const appendCounted = (buffer: WriteBuffer, prefix: string): void => {
    const keys = Array.from({ length: 1000 }, (_, i) => `${prefix}${1000 + i}`);
    for (const key of keys) model.set(key, latin1Bytes(key));
    const { entries, bytes } = lazyEntries(keys.map((key) => [latin1Bytes(key), latin1Bytes(key)]));
    const at = (i: number): ReturnType<typeof entries.at> => {
      reads++;
      return entries.at(i);
    };
    buffer.append("key", { entries: { length: entries.length, at }, bytes });
  };
  set(older, "b");
  appendCounted(older, "c");
  appendCounted(older, "d");
  for (const key of ["e", "a", "cz"]) set(older, key);
  appendCounted(newer, "f");
  for (const key of ["g", "aa", "dz"]) set(newer, key);
  const copy = newer.copy();
  copy.mergeUnder(older.copy());
  assert.ok(reads < 200, `${reads} entries were read`);
  same(copy, model);
});
