import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { ResumingListing } from "./azure-listing.ts";

const keyOf = (index: number): string => `log/${String(index).padStart(6, "0")}`;

/** A fake store. Azure's continuation marker names the next key, and Azurite's names the previous key. */
function container(quirks: { hasStartFrom: boolean; marksNext: boolean; pageKeysMax?: number }) {
  const state = { keys: [] as string[], requests: 0, keysSent: 0, refusesMarkers: false };
  const listing = new ResumingListing(async ({ keysMax, startFrom, marker }) => {
    if (marker !== undefined && state.refusesMarkers) throw new Error("InvalidMarker");
    const from = marker ?? (quirks.hasStartFrom ? startFrom : undefined) ?? "";
    const rest = state.keys.filter((key) => key >= from);
    const keys = rest.slice(0, Math.min(keysMax, quirks.pageKeysMax ?? keysMax));
    const next = rest[keys.length];
    state.requests++;
    state.keysSent += keys.length;
    const objects = keys.map((key) => ({ key, bytes: 1 }));
    return { objects, marker: next && (quirks.marksNext ? next : `${keys.at(-1)}!`) };
  });
  const list = async (after: string): Promise<string[]> => {
    const keys = [];
    for await (const { key } of listing.list("log/", after)) keys.push(key);
    return keys;
  };
  return { state, list };
}

test("a listing returns exactly the keys after its start key, while keys are added and removed", async () => {
  const quirks = fc.record({ hasStartFrom: fc.boolean(), marksNext: fc.boolean(), pageKeysMax: fc.constantFrom(1, 3) });
  const steps = fc.array(fc.tuple(fc.boolean(), fc.nat(30)), { minLength: 40, maxLength: 120 });
  const property = fc.asyncProperty(quirks, steps, async (quirks, steps) => {
    const { state, list } = container(quirks);
    for (const [isChange, index] of steps) {
      const [key, { keys }] = [keyOf(index), state];
      if (isChange) state.keys = keys.includes(key) ? keys.filter((each) => each !== key) : [...keys, key].sort();
      else
        assert.deepEqual(
          await list(key),
          keys.filter((each) => each > key),
        );
    }
  });
  await fc.assert(property);
});

for (const [hasStartFrom, requestsMax, keysMax] of [
  [true, 1, 2],
  [false, 2, 18],
] as const)
  for (const newKeys of [0, 1])
    test(`with startFrom ${hasStartFrom} and ${newKeys} new keys, a poll of 5,000 reads at most ${keysMax}`, async () => {
      const { state, list } = container({ hasStartFrom, marksNext: true });
      state.keys = Array.from({ length: 5000 }, (_, index) => keyOf(index));
      for (let poll = 0; poll < 100; poll++) {
        const tip = state.keys.at(-1)!;
        if (newKeys > 0) state.keys.push(keyOf(state.keys.length));
        state.requests = state.keysSent = 0;
        assert.equal((await list(tip)).length, newKeys);
        // Without startFrom, the first polls create the bookmarks.
        if (hasStartFrom || poll >= 5) assert.ok(state.requests <= requestsMax && state.keysSent <= keysMax, `${poll}`);
      }
    });

test("a bookmark that the store rejects is dropped", async () => {
  const { state, list } = container({ hasStartFrom: false, marksNext: true, pageKeysMax: 2 });
  state.keys = [1, 2, 3].map(keyOf);
  await list(keyOf(3));
  Object.assign(state, { keys: [3, 4].map(keyOf), refusesMarkers: true });
  await assert.rejects(list(keyOf(3)), /InvalidMarker/);
  assert.deepEqual(await list(keyOf(3)), [keyOf(4)]);
});
