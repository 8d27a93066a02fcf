import assert from "node:assert/strict";
import { test } from "node:test";
import type { ManagedFields } from "../../kubernetes/write-record.ts";
import { type Attribution, attribute } from "./attribution.ts";

const NOW_MS = 1_800_000_000_000;

function entry(manager: string, secondsAgo: number | undefined, fieldsLength: number = 10): ManagedFields {
  return {
    manager,
    use: "Update",
    timeMs: secondsAgo === undefined ? undefined : NOW_MS - 1000 * secondsAgo,
    fieldsLength,
  };
}

function judged(before: ManagedFields[], after: ManagedFields[]): Attribution {
  const { objectTimeMs: _, ...rest } = attribute({ before, after, timeMs: NOW_MS + 400, earlierMs: undefined });
  return rest;
}

test("the manager is the one whose entry is new, later or larger, not the one that lost a field", () => {
  assert.deepEqual(judged([], [entry("helm", 0)]), { manager: "helm" });
  assert.deepEqual(judged([entry("a", 0), entry("b", 500)], [entry("a", 0, 5), entry("b", 0)]), { manager: "b" });
  assert.deepEqual(judged([entry("a", 0), entry("b", 0)], [entry("a", 0, 5), entry("b", 0, 15)]), { manager: "b" });
  assert.deepEqual(judged([entry("a", 0)], [entry("a", 0, 5), entry("scale", undefined)]), { manager: "scale" });
});

test("a write that leaves no trace is not given to the last manager", () => {
  assert.deepEqual(judged([entry("a", 30)], [entry("a", 30, 5)]), {});
  const same = [entry("a", 0), entry("b", 30)];
  assert.deepEqual(judged(same, same), { possibleManagers: ["a"] });
  assert.deepEqual(judged([], [entry("a", 0), entry("b", 0)]), { possibleManagers: ["a", "b"] });
});

test("an old object that is written back is not given to its old managers", () => {
  assert.deepEqual(judged([], [entry("helm", 3600)]), {});
  assert.deepEqual(judged([entry("a", 5)], [entry("a", 20), entry("b", 10)]), {});
  assert.deepEqual(attribute({ before: [], after: [entry("helm", 3600)], timeMs: undefined, earlierMs: NOW_MS }), {});
});
