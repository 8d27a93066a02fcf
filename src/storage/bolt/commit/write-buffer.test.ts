import assert from "node:assert/strict";
import { test } from "node:test";
import { lazyEntries } from "../../../../test/support/lazy-entries.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { latin1, latin1Bytes } from "../../../base/bytes.ts";
import { bytesOfKey } from "../tree/tree-ops.ts";
import { WriteBuffer } from "./write-buffer.ts";

function random(buffer: WriteBuffer, model: Map<string, Uint8Array | null>, prng: Prng, steps: number): void {
  let next = 0;
  for (let i = 0; i < steps; i++) {
    const kind = prng.next();
    // Appending, ascending deletions, anything.
    const number = kind < 0.4 ? 5000 + i : kind < 0.6 ? next++ : prng.integer(4000);
    const key = String(number).padStart(6, "0");
    const value = prng.chance(0.3) ? null : prng.bytes(prng.integer(20));
    buffer.set("key", latin1Bytes(key), value);
    model.set(key, value);
  }
}

/** Lazy entries for every third key from `first` on. */
function append(buffer: WriteBuffer, model: Map<string, Uint8Array | null>, first: number): void {
  const keys = Array.from({ length: 1000 }, (_, i) => String(first + 3 * i).padStart(6, "0"));
  for (const key of keys) model.set(key, latin1Bytes(`lazy ${key}`));
  buffer.append("key", lazyEntries(keys.map((key) => [latin1Bytes(key), model.get(key)!])));
}

function same(buffer: WriteBuffer, model: Map<string, Uint8Array | null>): void {
  const bucket = buffer.bucket("key")!;
  assert.deepEqual(bucket.keys.map(bytesOfKey).map(latin1), [...model.keys()].sort());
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

test("WriteBuffer.clear() lets go of all keys and values, also for who still has their lists", () => {
  const buffer = new WriteBuffer();
  random(buffer, new Map(), new Prng(1), 100);
  const { keys, values } = buffer.bucket("key")!;
  buffer.clear();
  assert.deepEqual([keys, values, buffer.isEmpty, buffer.bytes], [[], [], true, 0]);
});

test("WriteBuffer.append() of a few entries copies neither its lists nor values that are at hand", () => {
  const buffer = new WriteBuffer();
  append(buffer, new Map(), 0);
  const bucket = buffer.bucket("key")!;
  const { keys } = bucket;
  const [key, value] = [latin1Bytes("last"), latin1Bytes("value")];
  const { entries, bytes } = lazyEntries([[key, value]]);
  buffer.append("key", { entries: [{ ...entries[0]!, value }], bytes });
  assert.ok(bucket.keys === keys);
  assert.equal(bucket.get(key), value);
});

test("a compaction's batch of deletions moves the newer writes behind it only once", (t) => {
  const buffer = new WriteBuffer();
  const model = new Map<string, Uint8Array | null>();
  append(buffer, model, 5000);
  const { keys } = buffer.bucket("key")!;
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
