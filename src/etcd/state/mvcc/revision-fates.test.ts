import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { BlockRevisions } from "./block-revisions.ts";
import { Fate, RevisionFates } from "./revision-fates.ts";

const SLOT = 0;

/** A block with one key, put at revision 2. */
function oneKey(): BlockRevisions {
  const revisions = new BlockRevisions(1);
  revisions.push({ main: 2, sub: 0, created: 2, version: 1 }, 10);
  return revisions;
}

test("only sub revision 0 of the last four million revisions up to the target is recorded", () => {
  for (const target of [5_000_000, 2 ** 40]) {
    const oldest = target - (4 << 20) + 1;
    const fates = new RevisionFates(target);
    const mains = [target + 1, target, oldest, oldest - 1, target - 2 ** 32 - 1];
    for (const main of mains) fates.note(main, 0, Fate.Dropped);
    fates.note(target - 1, 1, Fate.Dropped);
    assert.deepEqual(
      mains.map((main) => fates.of(main, 0)),
      [Fate.Unknown, Fate.Dropped, Fate.Dropped, Fate.Unknown, Fate.Unknown],
    );
    assert.deepEqual([fates.of(target, 1), fates.of(target - 1, 0)], [Fate.Unknown, Fate.Unknown]);
  }
});

test("a recorded fate matches what the compacted index says about the revision", async () => {
  const change = fc.record({ isDeletion: fc.boolean(), isSameTransaction: fc.boolean() });
  const property = fc.property(fc.array(change, { maxLength: 20 }), fc.nat(22), (changes, target) => {
    const revisions = oneKey();
    for (const { isDeletion, isSameTransaction } of changes) {
      const main = revisions.modMain(SLOT) + (isSameTransaction ? 0 : 1);
      const sub = isSameTransaction ? revisions.modSub(SLOT) + 1 : 0;
      if (isDeletion && revisions.isLive(SLOT)) revisions.tombstone(SLOT, main, sub);
      else revisions.put(SLOT, main, sub, 10);
    }
    const before = revisions.revisions(SLOT);
    const fates = new RevisionFates(target);
    revisions.compact(SLOT, target, fates);
    for (const { main, sub } of before) {
      const isKeptPut = revisions.keepsAt(SLOT, target, main, sub);
      const expected = !revisions.retains(SLOT, main, sub) ? Fate.Dropped : isKeptPut ? Fate.KeptPut : Fate.Unknown;
      assert.equal(fates.of(main, sub), sub === 0 ? expected : Fate.Unknown, `${main}.${sub}`);
    }
  });
  await fc.assert(property, { numRuns: 1000 });
});

test("only the newest revisions of a long history are recorded", () => {
  const revisions = oneKey();
  for (let main = 3; main <= 1000; main++) revisions.put(SLOT, main, 0, 10);
  const fates = new RevisionFates(1000);
  revisions.compact(SLOT, 1000, fates);
  assert.deepEqual(
    [871, 872, 999, 1000].map((main) => fates.of(main, 0)),
    [Fate.Unknown, Fate.Dropped, Fate.Dropped, Fate.KeptPut],
  );
});
