/** Properties of the search for a deletion, on random timelines. deletion.test.ts has the examples. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { utf8 } from "../../../base/bytes.ts";
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import type { Choice } from "./choice.ts";
import { Deletions } from "./deletions.ts";
import { findDeletion } from "./find-deletion.ts";
import { missingOf } from "./members.ts";
import type { Lifetime } from "./timeline.ts";

function lifetime(key: string, start: number, rest: Partial<Lifetime> = {}): Lifetime {
  return {
    ...{ key, path: parseObjectKey(key), createRevision: 2, start, end: start, uid: key, owners: [] },
    ...{ isObserved: true, isBack: false, isMissing: true, isEncrypted: false, isOrphan: false, isTransient: false },
    ...{ isSelected: false, isExcluded: false, undecided: undefined, volumeKey: undefined, isReclaimed: false },
    ...rest,
  };
}

const ownedBy = (uid: string): Partial<Lifetime> => ({ owners: [{ kind: "Cake", name: "", uid, isController: true }] });

/** Returns the outcome, and the keys of each reading. A selection that ends with a slash is a prefix. */
function find(lifetimes: readonly Lifetime[], selected: string): { outcome: string; readings: string[][] } {
  const deleting = [...new Set(lifetimes.flatMap(({ start, end }) => [start, end]))].sort((a, b) => a - b);
  const periods = [{ from: 1, to: deleting.at(-1)! }];
  const timeline = { lifetimes, periods, current: new Map(), deleting, background: [], edits: [], clock: [] };
  const isPrefix = selected.endsWith("/");
  const includes = (key: string): boolean => (isPrefix ? key.startsWith(selected) : key === selected);
  const finding = findDeletion(new Deletions(timeline), {
    selection: isPrefix ? { prefix: utf8(selected) } : { key: utf8(selected) },
    includes,
    selects: ({ key }) => includes(key),
  });
  const choices: readonly Choice[] =
    "choice" in finding ? [finding.choice] : "choices" in finding ? finding.choices : [];
  return { outcome: finding.outcome, readings: choices.map(({ members }) => keysOf(missingOf(members))) };
}

function keysOf(lifetimes: readonly Lifetime[]): string[] {
  return lifetimes.map(({ key }) => key).sort();
}

/** Keys in any order, each with the number of other writes before its deletion. */
const loops = (gapMax: number): fc.Arbitrary<Lifetime[]> =>
  fc.uniqueArray(fc.tuple(fc.nat(30), fc.nat(gapMax)), { minLength: 1, selector: ([name]) => name }).map((steps) => {
    let revision = 1000;
    return steps.map(([name, gap]) => {
      revision += gap + 1;
      return lifetime(`/app/${name}`, revision);
    });
  });

test("a loop at any pace is restored whole, or is one of the readings, whichever of its keys is named", async () => {
  await fc.assert(
    fc.property(fc.oneof(loops(0), loops(3), loops(500)), fc.nat(), (loop, pick) => {
      for (const selected of ["/app/", loop[pick % loop.length]!.key])
        assert.deepEqual(find(loop, selected).readings.at(-1), keysOf(loop));
    }),
  );
});

test("a key that was deleted well before a loop never comes back unasked", async () => {
  await fc.assert(
    fc.property(loops(1), fc.integer({ min: 3, max: 900 }), (loop, earlier) => {
      const { outcome, readings } = find([lifetime("/app/-old", earlier), ...loop], "/app/");
      assert.equal(outcome, "ambiguous");
      assert.deepEqual(readings.map((keys) => keys.includes("/app/-old")).lastIndexOf(false), readings.length - 2);
    }),
  );
});

test("any object of a cascade leads to all of it, and to none of the churn around it", async () => {
  const dependents = fc.array(fc.tuple(fc.nat(), fc.nat(300)));
  await fc.assert(
    fc.property(dependents, fc.array(fc.integer({ min: 3, max: 3000 })), fc.nat(), (shape, churn, pick) => {
      const tree = [lifetime("/registry/deployments/shop/web", 1000)];
      for (const [parent, delay] of shape) {
        const owner = tree[parent % tree.length]!;
        tree.push(lifetime(`/registry/secrets/shop/${tree.length}`, owner.start + delay + 1, ownedBy(owner.uid)));
      }
      // Old ReplicaSets of the deleted owner, and of one that stays. Keys that share a revision went in one request.
      const old = churn
        .filter((start) => tree.every((each) => each.start !== start))
        .map((start, i) =>
          lifetime(`/registry/replicasets/shop/${i}`, start, ownedBy(start < 1000 ? tree[0]!.uid : "other")),
        );
      for (const selected of ["/registry/", tree[pick % tree.length]!.key])
        assert.deepEqual(find([...old, ...tree], selected), { outcome: "found", readings: [keysOf(tree)] });
    }),
  );
});
