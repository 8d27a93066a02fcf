import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { endOfRange, latin1, latin1Bytes } from "../../base/bytes.ts";
import { KeyValue } from "../../base/proto/generated/kv.ts";
import { PageWindow } from "./page-window.ts";

/** Scans sorted keys. Each counts as `weight` keys, so that a few keys simulate a long scan. */
function scan(
  keys: readonly string[],
  { end = "\0", limit = 1000, weight = 1 },
): { read: string[]; counted: number; requests: number } {
  const window = new PageWindow({ key: Uint8Array.of(0), rangeEnd: latin1Bytes(end) });
  const result = { read: [] as string[], counted: 0, requests: 0 };
  for (;;) {
    const [from, to] = [latin1(window.key), endOfRange(window.rangeEnd)!];
    assert.ok(from < to);
    const inRange = keys.filter((key) => from <= key && key < to);
    const page = inRange.slice(0, limit);
    result.read.push(...page);
    result.counted += inRange.length;
    result.requests++;
    const kvs = page.map((key) => KeyValue.create({ key: latin1Bytes(key) }));
    if (!window.advance({ kvs, more: inRange.length > limit, count: inRange.length * weight })) return result;
  }
}

test("pages cover exactly the keys of the range", async () => {
  const key = fc.string({
    unit: fc.constantFrom("\0", "\x01", "a", "\xff", "a".repeat(511)),
    minLength: 1,
    maxLength: 5,
  });
  const property = fc.property(
    fc.uniqueArray(key, { maxLength: 60, size: "max" }),
    key,
    fc.integer({ min: 1, max: 4 }),
    (keys, end, limit) => {
      const expected = keys.sort().filter((each) => end === "\0" || each < end);
      assert.deepEqual(scan(keys, { end, limit, weight: 2000 }).read, expected);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test("the server counts each key a few times, not once for each page", () => {
  const shapes = [(i: number) => `/item-${i}`, (i: number) => `/registry/${i % 5}/namespace-${i % 499}/object-${i}`];
  for (const shape of shapes) {
    const keys = Array.from({ length: 5000 }, (_, i) => shape(i)).sort();
    // Simulates a million keys in 500 pages. Without windows, each key would be counted 250 times.
    const { counted, requests } = scan(keys, { limit: 10, weight: 200 });
    assert.ok(counted < 25 * keys.length && requests < 1500, `counted ${counted} keys in ${requests} requests`);
  }
});
