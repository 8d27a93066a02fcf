/** Compares the encoding of stored entries and their keys with the generated codec and with naive implementations. */
import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { compareBytes, latin1, utf8 } from "../../../base/bytes.ts";
import { ByteSlab } from "../../../base/memory/byte-slab.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  encodeDeletion,
  encodeKeyValue,
  KeyValueReader,
  keyValueSize,
  tombstoneSize,
  writeTombstone,
} from "./key-value.ts";
import { isRevisionKey, isTombstoneKey, mainOf, revisionKey, subOf, tombstoneKey } from "./revision-key.ts";

const revisions = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat());
const kvs = fc.record({
  key: fc.uint8Array({ maxLength: 40 }),
  createRevision: revisions,
  modRevision: revisions,
  version: revisions,
  value: fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.constant(new Uint8Array(20_000).fill(7))),
  lease: fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
});

test("encoded entries equal those of the generated codec, and are read back", async () => {
  const slab = new ByteSlab();
  const reader = new KeyValueReader();
  await fc.assert(
    fc.property(kvs, fc.boolean(), (kv, inSlab) => {
      const { key, createRevision, modRevision, version, value, lease } = kv;
      const from = inSlab ? slab : undefined;
      const bytes = encodeKeyValue(from, key, createRevision, modRevision, version, value, lease);
      assert.equal(latin1(bytes), latin1(KeyValue.encode(kv)));
      assert.equal(bytes.length, keyValueSize(key.length, createRevision, modRevision, version, value.length, lease));
      assert.ok(reader.parse(bytes));
      assert.equal(reader.key, latin1(key));
      assert.equal(latin1(reader.keyBytes), latin1(key));
      assert.equal(reader.createRevision, createRevision);
      assert.equal(reader.modRevision, modRevision);
      assert.equal(reader.version, version);
      assert.equal(latin1(reader.value), latin1(value));
      assert.equal(reader.lease, lease);
      // A truncated entry parses as a different entry or fails to parse. It never crashes or reads past the end.
      for (const cut of [bytes.length - 1, bytes.length >> 1, 1]) {
        if (cut < 0) continue;
        if (reader.parse(bytes.subarray(0, cut))) assert.ok(reader.valueEnd <= cut && reader.keyEnd <= cut);
      }
    }),
  );
});

test("random bytes never make the reader crash or read past their end", async () => {
  const reader = new KeyValueReader();
  // Uniformly random bytes rarely form an entry with a key or value, so prefer tags, short lengths and long varints.
  const likely = fc.oneof(fc.constantFrom(0x0a, 0x10, 0x18, 0x20, 0x2a, 0x30), fc.nat(3), fc.constantFrom(0x80, 0xff));
  const nearlyEntries = fc.array(likely, { maxLength: 6 }).map((bytes) => Uint8Array.from(bytes));
  let entries = 0;
  await fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 60 }), nearlyEntries), (bytes) => {
      if (!reader.parse(bytes)) return;
      if (reader.keyEnd + reader.valueEnd > 0) entries++;
      assert.ok(reader.keyEnd <= bytes.length && reader.valueEnd <= bytes.length);
      assert.equal(typeof reader.lease, "bigint");
    }),
    { numRuns: 5000 },
  );
  assert.ok(entries > 0);
});

test("a stored tombstone has only the key, and a delete event also has the revision", () => {
  for (const key of ["", "k", "x".repeat(300)]) {
    const event = encodeDeletion(key, 1_000_000);
    const stored = new Uint8Array(1 + tombstoneSize(key.length));
    writeTombstone(stored, 1, key);
    assert.equal(latin1(event), latin1(KeyValue.encode({ key: utf8(key), modRevision: 1_000_000 })));
    assert.equal(latin1(stored.subarray(1)), latin1(KeyValue.encode({ key: utf8(key) })));
  }
});

test("revision keys keep the order of revisions and are read back", async () => {
  await fc.assert(
    fc.property(revisions, revisions, revisions, revisions, (mainA, subA, mainB, subB) => {
      const a = revisionKey(mainA, subA);
      assert.deepEqual([mainOf(a), subOf(a), isTombstoneKey(a), isRevisionKey(a)], [mainA, subA, false, true]);
      const naive = new DataView(new ArrayBuffer(17));
      naive.setBigUint64(0, BigInt(mainA));
      naive.setUint8(8, 0x5f);
      naive.setBigUint64(9, BigInt(subA));
      assert.equal(latin1(a), latin1(new Uint8Array(naive.buffer)));
      const order = mainA - mainB || subA - subB;
      assert.equal(Math.sign(compareBytes(a, revisionKey(mainB, subB))), Math.sign(order));
      const tombstone = tombstoneKey(mainA, subA);
      assert.ok(isTombstoneKey(tombstone) && isRevisionKey(tombstone));
      assert.equal(latin1(tombstone), `${latin1(a)}t`);
    }),
  );
  const beyond = revisionKey(0, 0);
  beyond[0] = 0x7f;
  assert.equal(isRevisionKey(beyond), false);
  assert.ok(isRevisionKey(revisionKey(2 ** 53 - 1, 2 ** 53 - 1)));
  assert.ok(!isRevisionKey(revisionKey(2 ** 53, 0)) && !isRevisionKey(revisionKey(2, 2 ** 53)));
});

test("slices of a slab do not overlap", () => {
  const slab = new ByteSlab();
  const sizes = Array.from({ length: 2000 }, (_, i) => (i * 37) % 5000);
  const slices = sizes.map((size, i) => slab.take(size).fill(i & 0xff));
  for (const [i, slice] of slices.entries())
    assert.ok(slice.length === sizes[i] && slice.every((b) => b === (i & 0xff)));
});

test("unknown fields in an entry are skipped", () => {
  const reader = new KeyValueReader();
  const field = (wireType: number, ...bytes: number[]): number[] => [(7 << 3) | wireType, ...bytes];
  const filler = (length: number): Uint8Array => new Uint8Array(length).fill(0xff);
  const known = KeyValue.encode({ key: utf8("k"), version: 3, value: utf8("v") });
  for (const unknown of [
    field(0, 0x80, 1),
    field(1, ...filler(8)),
    field(2, 0),
    field(2, 3, ...filler(3)),
    field(2, 0x80, 1, ...filler(128)),
    field(5, ...filler(4)),
  ]) {
    assert.ok(reader.parse(Uint8Array.of(...unknown, ...known, ...unknown)), String(unknown));
    assert.deepEqual([reader.key, reader.version, latin1(reader.value)], ["k", 3, "v"]);
    assert.ok(!reader.parse(Uint8Array.of(...known, ...unknown.slice(0, -1))), `cut: ${String(unknown)}`);
  }
});

test("an entry that ends with the tag of an unknown field is corrupt", () => {
  assert.ok(!new KeyValueReader().parse(Uint8Array.of((7 << 3) | 2)));
});
