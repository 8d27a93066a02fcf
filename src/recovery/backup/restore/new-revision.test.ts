import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { clockRevision } from "../../../etcd/state/mvcc/clock-revision.ts";
import { bumpAbove, bumpForFile, chooseBump, type RevisionFacts } from "./new-revision.ts";

const NOW_MS = Date.UTC(2027, 0);
const FACTS: RevisionFacts = {
  latest: 7,
  requested: undefined,
  sourceSeen: 7,
  localSeen: 0,
  peers: "none",
  nowMs: NOW_MS,
};
const revisions = fc.oneof(fc.nat(10), fc.integer({ min: 0, max: 1e13 }));

test("a restore either compacts the revision at which a watcher resumes, or names an amount that does", async () => {
  const facts = fc.record({
    latest: revisions,
    localSeen: revisions,
    requested: fc.option(fc.integer({ min: 1, max: 2e9 }), { nil: undefined }),
    peers: fc.constantFrom("none" as const, "told" as const, "independent" as const),
    nowMs: fc.constantFrom(0, NOW_MS, 8e15),
  });
  await fc.assert(
    fc.property(facts, (some) => {
      const { amount, needed } = chooseBump({ ...some, sourceSeen: some.latest });
      const revision = some.latest + (needed ?? amount);
      assert.ok(Number.isSafeInteger(revision) && revision > some.latest);
      assert.ok(some.localSeen <= some.latest || revision > some.localSeen + 1);
      if (some.peers === "none") assert.equal(needed, undefined);
    }),
  );
});

test("independent members get the same amount whatever their clocks and old data are", async () => {
  await fc.assert(
    fc.property(revisions, fc.nat(), (localSeen, ms) => {
      assert.equal(chooseBump({ ...FACTS, peers: "independent", localSeen, nowMs: NOW_MS + ms }).amount, 1e9);
    }),
  );
});

test("a cluster of one clears an earlier restore that left no trace, also of a snapshot that was just restored", () => {
  for (const latest of [7, clockRevision(NOW_MS - 1000)]) {
    const at = (nowMs: number): number => chooseBump({ ...FACTS, latest, sourceSeen: latest, nowMs }).amount;
    assert.equal(at(NOW_MS + 60_000) - at(NOW_MS), 6e6);
  }
});

test("independent members that agreed on a time take their revision from it", () => {
  const { amount } = chooseBump({ ...FACTS, peers: "independent", agreedMs: NOW_MS - 5 });
  assert.equal(FACTS.latest + amount, clockRevision(NOW_MS - 5));
});

test("members that are told their revision take it from the token's time, unless the old data is above that", () => {
  const told = { ...FACTS, peers: "told" as const, agreedMs: NOW_MS };
  assert.equal(FACTS.latest + chooseBump(told).amount, clockRevision(NOW_MS));
  const localSeen = clockRevision(NOW_MS) + 5;
  assert.ok(FACTS.latest + chooseBump({ ...told, localSeen }).amount > localSeen + 1);
});

test("a requested amount is exact unless the evidence contradicts it, and 0 always is", () => {
  assert.deepEqual(chooseBump({ ...FACTS, requested: 100, localSeen: 105 }), { amount: 100 });
  assert.deepEqual(chooseBump({ ...FACTS, requested: 100, localSeen: 106, peers: "told" }), {
    amount: 100,
    needed: 1e9,
  });
  assert.deepEqual(chooseBump({ ...FACTS, requested: 0, localSeen: 5e9 }), { amount: 0 });
});

test("a file from an archive keeps its history unless a restore of it would stay below the archive", () => {
  assert.equal(bumpForFile({ latest: 7, seen: 1e6 }), 0);
  const latest = 7 + bumpForFile({ latest: 7, seen: 3e12 });
  assert.ok(latest + bumpAbove({ latest, seen: latest }) > 3e12);
});
