import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { instancesOf, liveBytes } from "../../../test/support/garbage.ts";
import { EMPTY_BYTES, latin1 } from "../../base/bytes.ts";
import { EntryTable, PROBES_MAX } from "./entry-table.ts";
import { KeyEntry } from "./key-entry.ts";
import { hashOfKey, hashOfStoredKey } from "./key-hash.ts";
import { KeyMap } from "./key-map.ts";
import { encodeKeyValue, KeyValueReader } from "./key-value.ts";

const entryOf = (key: string): KeyEntry => new KeyEntry(key, 2, 0, 2, 1, 10);
const numbered = (shape: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => shape.replace("#", String(i)));

/** Two ends that give a key the same hash. */
function equalEnds(key: string): [string, string] {
  const seen = new Map<number, string>();
  for (let i = 0; ; i++) {
    const end = (Math.imul(i, 0x9e3779b1) >>> 0).toString(36);
    const hash = hashOfKey(key + end);
    if (seen.has(hash)) return [seen.get(hash)!, end];
    seen.set(hash, end);
  }
}

/** With one hash, as an attacker would make them. */
function collidingKeys(count: number): string[] {
  let keys = [""];
  while (keys.length < count) keys = equalEnds(keys[0]!).flatMap((end) => keys.map((key) => key + end));
  assert.equal(new Set(keys.map(hashOfKey)).size, 1);
  return keys;
}

const colliding = collidingKeys(4 * PROBES_MAX);

test("an EntryTable holds what a Map holds, while it grows and shrinks, with long keys and colliding ones", () => {
  const sameShard = numbered("k#", 30_000).filter((key) => hashOfKey(key) >> 26 === hashOfKey(colliding[0]!) >> 26);
  const long = [255, 256, 257, 300].flatMap((length) => numbered("#", 5).map((key) => key.padEnd(length)));
  const keys = ["", ...colliding, ...sameShard, ...long];
  const steps = fc.array(fc.tuple(fc.boolean(), fc.shuffledSubarray(keys)), { minLength: 10, maxLength: 20 });
  fc.assert(
    fc.property(steps, (all) => {
      const [table, twin] = [new EntryTable(), new Map<string, KeyEntry>()];
      for (const [adds, some] of all) {
        for (const key of some) {
          if (!adds) for (const each of [table, twin]) each.delete(key);
          else if (!twin.has(key)) table.add(twin.set(key, entryOf(key)).get(key)!);
        }
        for (const key of keys) assert.equal(table.get(key), twin.get(key));
        assert.equal(table.size, twin.size);
      }
    }),
    { endOnFailure: true },
  );
});

test("a look-up among colliding keys reads a bounded number of them", () => {
  const table = new EntryTable();
  let reads = 0;
  for (const key of colliding) {
    const get = (): string => {
      reads++;
      return key;
    };
    table.add(Object.defineProperty(entryOf(key), "key", { get }));
  }
  for (const key of colliding) {
    reads = 0;
    assert.ok(table.get(key) !== undefined && reads <= PROBES_MAX);
  }
});

test("usual keys find a slot, and are spread evenly over the shards", (t) => {
  const overflow = t.mock.method(KeyMap.prototype, "set");
  for (const shape of ["#", "/pods/web-#", "/services/#/status", `#${"\0".repeat(13)}`]) {
    const table = new EntryTable();
    const sizes = new Uint32Array(64);
    for (const key of numbered(shape, 64_000)) {
      table.add(entryOf(key));
      sizes[hashOfKey(key) >>> 26]!++;
    }
    assert.ok(Math.max(...sizes) < 1150, shape);
  }
  assert.equal(overflow.mock.callCount(), 0);
});

test("a key has the same hash as a string and in a stored entry", () => {
  const kv = new KeyValueReader();
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 600, size: "max" }), (key) => {
      assert.ok(kv.parse(encodeKeyValue(undefined, key, 2, 2, 1, EMPTY_BYTES, 0n)));
      assert.equal(hashOfStoredKey(kv), hashOfKey(latin1(key)));
    }),
  );
});

test("a key whose hash would be that of a free slot is found", () => {
  const table = new EntryTable();
  // FNV-1a gives 0 for it.
  const entry = entryOf("eSN.1");
  assert.equal(hashOfKey(entry.key), 1);
  table.add(entry);
  assert.equal(table.get(entry.key), entry);
});

test("an entry as far from its home as it may be moves up when that is freed", () => {
  const table = new EntryTable();
  const home = hashOfKey("first");
  for (let i = 0; i < PROBES_MAX - 1; i++) table.add(entryOf(i === 0 ? "first" : String(i)), home + i);
  // With this one the shard grows, which would move the last.
  table.add(entryOf("apart"), home + PROBES_MAX + 1);
  table.add(entryOf("last"), home);
  table.delete("first");
  assert.equal(table.get("last", home)?.key, "last");
});

test("entries that find no slot in a shard that shrinks are not lost", () => {
  const table = new EntryTable();
  const passing = numbered("k#", 20_000);
  for (const key of passing) table.add(entryOf(key));
  // Two homes in 1024 slots, one in 512.
  const staying = numbered("#", PROBES_MAX + 10).map((key, i) => ({ key, hash: 1 + 512 * (i % 2) }));
  for (const { key, hash } of staying) table.add(entryOf(key), hash);
  for (const key of passing) table.delete(key);
  for (const { key, hash } of staying) assert.equal(table.get(key, hash)?.key, key);
});

test("deleted entries and their slots are given back", () => {
  const table = new EntryTable();
  const [bytesBefore, entriesBefore] = [liveBytes(), instancesOf(KeyEntry)];
  for (let i = 0; i < 200_000; i++) table.add(entryOf(`k${i}`));
  for (let i = 1000; i < 200_000; i++) table.delete(`k${i}`);
  // The slots for all of them take 4 MB. Their positions stay, with 2 MB.
  assert.ok(liveBytes() - bytesBefore < 3.5e6);
  assert.ok(instancesOf(KeyEntry) - entriesBefore <= table.size + 10);
});

test("new entries take the positions of deleted ones", () => {
  const table = new EntryTable();
  for (const key of "abcd") table.add(entryOf(key));
  for (const key of "acc") table.delete(key);
  for (const key of "xyz") table.add(entryOf(key));
  assert.equal(Array.from({ length: table.size }, (_, position) => table.at(position).key).join(""), "ybxdz");
});
