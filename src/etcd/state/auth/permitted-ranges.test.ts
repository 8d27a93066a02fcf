/** The cases of etcd's range_perm_cache_test.go, and a comparison with a reference that checks every key. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import fc from "../../../../test/support/fast-check.ts";
import { compareBytes, endOfRange, latin1, utf8 } from "../../../base/bytes.ts";
import { KeyIntervals } from "../../../base/collections/key-intervals.ts";
import { Permission, PermissionType } from "../../../base/proto/generated/auth.ts";
import { isValidPermissionRange, PermittedRanges } from "./permitted-ranges.ts";

interface Range {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const FROM_KEY = "\0";
const range = (text: string): Range => {
  const [key = "", rangeEnd = ""] = text.split("-");
  return { key: utf8(key), rangeEnd: utf8(rangeEnd) };
};

function mayRead(granted: readonly Range[], { key, rangeEnd }: Range): boolean {
  const { read, write } = new PermittedRanges(
    granted.map((each) => Permission.create({ ...each, permType: PermissionType.READ })),
  );
  assert.equal(write.covers(latin1(key), endOfRange(rangeEnd)), false);
  return read.covers(latin1(key), endOfRange(rangeEnd));
}

test("a request is covered by the union of permissions", () => {
  const cases: [granted: string, asked: string, covered: boolean][] = [
    ["a-c x-z", "a-z", false],
    ["a-f c-d f-z", "a-z", true],
    ["a-d a-b c-f", "a-f", true],
    ["a-d a-b c-f", `a-${FROM_KEY}`, false],
    [`a-${FROM_KEY}`, `a-${FROM_KEY}`, true],
    [`${FROM_KEY}-${FROM_KEY}`, `a-${FROM_KEY}`, true],
    [`${FROM_KEY}-${FROM_KEY}`, `${FROM_KEY}-${FROM_KEY}`, true],
    ["a-c x-z", "f", false],
    ["a-f c-d f-z", "b", true],
    ["a-d a-b c-f", "d", true],
    ["a-d a-b c-f", "f", false],
    [`a-d c-${FROM_KEY}`, "f", true],
    ["k", "k", true],
    ["k", "k\0", false],
    ["k", "k-k\0", true],
    ["k", "k-l", false],
    // An empty key is never covered. An empty range is covered if its key is.
    [`${FROM_KEY}-${FROM_KEY}`, "", false],
    ["a-c", "b-a", true],
    ["a-c", "b-b", true],
    ["a-c", "d-a", false],
    // These results follow from the shape of etcd's permission tree.
    ["b-c m-p", "n-c", true],
    ["b-c m-p", "n-b", false],
    ["m-p b-c", "n-b", true],
    ["b-c m-p x-z", "n-b", true],
    ["b-c x-z m-p", "n-b", true],
    ["b-c x-z m-p", "y-m", false],
    ["b c d e f g", "g-d", false],
    ["b c d e f g", "g-f", false],
    ["b c d e f g", "f-ea", true],
  ];
  for (const [granted, asked, covered] of cases)
    assert.equal(mayRead(granted.split(" ").map(range), range(asked)), covered, `${granted} covers ${asked}`);
});

test("invalid permissions from older databases cover no key, but affect the tree's shape as in etcd", () => {
  const cases: [granted: string, asked: string, covered: boolean][] = [
    [`-z -${FROM_KEY}`, "n", false],
    [`-z -${FROM_KEY}`, "n-o", false],
    [`-z -${FROM_KEY}`, "n-a", false],
    ["p-m", "n", false],
    ["c-b m-p", "n-a", false],
    ["b-c m-p -z", "n-a", true],
    ["m-m m-p", "m-m", false],
    ["m-m m-p", "m", true],
  ];
  for (const [granted, asked, covered] of cases)
    assert.equal(mayRead(granted.split(" ").map(range), range(asked)), covered, `${granted} covers ${asked}`);
});

test("permissions can be granted on single keys and non-empty ranges", () => {
  const valid = ["a", "a-b", FROM_KEY, `a-${FROM_KEY}`, `${FROM_KEY}-${FROM_KEY}`];
  const invalid = ["a-a", "b-a", "-a", "", `-${FROM_KEY}`];
  for (const text of [...valid, ...invalid]) {
    const { key, rangeEnd } = range(text);
    assert.equal(isValidPermissionRange(key, rangeEnd), valid.includes(text), text);
  }
});

// A small key space: keys over two letters, plus one key beyond all range ends that represents all later keys.
const KEYS: readonly Uint8Array[] = keysUpTo(3);
const BEYOND = Uint8Array.of(255, 255);

function keysUpTo(length: number): Uint8Array[] {
  if (length === 0) return [];
  const shorter = keysUpTo(length - 1);
  const longest = shorter.length === 0 ? [new Uint8Array(0)] : shorter.filter((key) => key.length === length - 1);
  return [...shorter, ...longest.flatMap((key) => [0, 97, 98].map((byte) => Uint8Array.of(...key, byte)))];
}

/** Reference implementation: whether a key is in a range, as the API defines it. */
function holds({ key, rangeEnd }: Range, candidate: Uint8Array): boolean {
  if (rangeEnd.length === 0) return compareBytes(candidate, key) === 0;
  if (compareBytes(candidate, key) < 0) return false;
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || compareBytes(candidate, rangeEnd) < 0;
}

test("PermittedRanges agrees with a check of every key", async () => {
  const key = fc.constantFrom(...KEYS);
  const anyRange = fc
    .record({ key, rangeEnd: fc.oneof(key, fc.constantFrom(new Uint8Array(0), Uint8Array.of(0))) })
    .filter((each) => isValidPermissionRange(each.key, each.rangeEnd));
  // Probes up to one byte longer than the keys. If two sets of ranges differ, they differ on one of these.
  const candidates = [...keysUpTo(4), BEYOND];
  let covered = 0;
  await fc.assert(
    fc.property(fc.array(anyRange, { maxLength: 6 }), anyRange, (granted, asked) => {
      const expected = candidates.every((c) => !holds(asked, c) || granted.some((each) => holds(each, c)));
      if (expected) covered++;
      assert.equal(mayRead(granted, asked), expected);
    }),
    { numRuns: 5000 },
  );
  assert.ok(covered > 100, "the random ranges must be covered often enough to mean something");
});

test("the ranges of a user with two roles of 100,000 permissions each are built quickly", () => {
  const role = (kind: string): Permission[] =>
    Array.from({ length: 100_000 }, (_, i) =>
      Permission.create({ key: utf8(`${1_000_000 + i}${kind}`), permType: PermissionType.READ }),
    );
  const permissions = [...role("a"), ...role("b")];
  const startMs = cpuMs();
  const { read } = new PermittedRanges(permissions);
  assert.ok(read.covers("1050000a") && read.covers("1050000b") && !read.covers("1050000c"));
  // Inserting each range into the middle of an array would take a minute.
  assert.ok(cpuMs() - startMs < 5000);
});

test("KeyIntervals covers a key exactly when one of its intervals does", async () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "c", "\0"), maxLength: 3 });
  const range = fc.tuple(
    name.map((text) => `a${text}`),
    fc.oneof(fc.constant(""), name),
  );
  await fc.assert(
    fc.property(fc.array(range, { maxLength: 12 }), fc.array(name), (ranges, names) => {
      const intervals = new KeyIntervals();
      for (const [begin, end] of ranges) intervals.add(begin, end || undefined);
      for (const probe of names) {
        const contained = ranges.some(([begin, end]) => (end === "" ? probe === begin : begin <= probe && probe < end));
        assert.equal(intervals.covers(probe), contained);
      }
    }),
    { numRuns: 1000 },
  );
});
