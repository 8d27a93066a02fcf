import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { NOT_RENEWED } from "../../member/peer/format/lease-batch.ts";
import { ForwardedRenewals } from "./forwarded-renewals.ts";

/** A fake leader whose requests stay pending until the test completes them. */
function follower() {
  const clock = new HandClock();
  const batches: (PromiseWithResolvers<number[] | undefined> & { readonly ids: readonly bigint[] })[] = [];
  const singles: (PromiseWithResolvers<number> & { readonly id: bigint })[] = [];
  const requests = {
    renewLeases(_urls: unknown, ids: readonly bigint[]) {
      batches.push({ ...Promise.withResolvers(), ids });
      return batches.at(-1)!.promise;
    },
    renewLease(_urls: unknown, id: bigint) {
      singles.push({ ...Promise.withResolvers(), id });
      return singles.at(-1)!.promise;
    },
  };
  const forwarded = new ForwardedRenewals([], requests, clock);
  const outcomes: string[] = [];
  const renew = (ids: readonly bigint[], isWanted = (): boolean => true): Promise<void> => {
    for (const id of ids) {
      const note = (outcome: unknown): number => outcomes.push(`${id} ${String(outcome)}`);
      forwarded.renew(id, isWanted).then(note, note);
    }
    return nextTurn();
  };
  return { clock, batches, singles, outcomes, renew };
}

const MANY = Array.from({ length: 600 }, (_, i) => BigInt(i + 1));

test("a lease that the leader cannot renew in a batch is retried alone, and delays no other lease", async () => {
  const { batches, singles, outcomes, renew } = follower();
  await renew([1n, 2n, 3n]);
  batches[0]!.resolve([10, NOT_RENEWED, 30]);
  await nextTurn();
  assert.deepEqual([outcomes.splice(0), singles.map(({ id }) => id)], [["1 10", "3 30"], [2n]]);
  singles[0]!.reject(new Error("not found"));
  await nextTurn();
  assert.deepEqual(outcomes, ["2 Error: not found"]);
});

test("renewals accumulate while four batches are in flight, and unwanted ones are not sent", async () => {
  const { batches, outcomes, renew } = follower();
  let isWanted = true;
  for (const id of MANY.slice(0, 7)) await renew([id], () => isWanted || id !== 6n);
  isWanted = false;
  batches[0]!.reject(new Error("lost"));
  await nextTurn();
  assert.deepEqual(
    batches.map(({ ids }) => ids.join()),
    ["1", "2", "3", "4", "5,7"],
  );
  assert.deepEqual(outcomes, ["1 Error: lost", "6 undefined"]);
});

test("hanging requests do not delay others for long, and their late responses are used", async () => {
  const { clock, batches, outcomes, renew } = follower();
  for (const id of MANY.slice(0, 5)) await renew([id]);
  clock.advance(250);
  await nextTurn();
  for (const { resolve } of batches) resolve([10]);
  await nextTurn();
  assert.deepEqual([outcomes.length, clock.timers], [5, 0]);
});

test("a leader without batch support gets single requests with growing concurrency, and a batch again after a minute", async () => {
  const { clock, batches, singles, outcomes, renew } = follower();
  await renew(MANY);
  for (const { resolve } of batches) resolve(undefined);
  await nextTurn();
  await renew([601n]);
  assert.deepEqual([batches.map(({ ids }) => ids.length), singles.length], [[512, 88], 16]);
  for (let more = 1; more < 300; more++) {
    clock.advance(50);
    await nextTurn();
    assert.equal(singles.length, Math.min(16 + more, 256));
  }
  for (const { resolve } of singles) {
    resolve(10);
    await nextTurn();
  }
  assert.equal(outcomes.length, 601);
  assert.equal(clock.timers, 0);
  clock.advance(60_000);
  await renew([1n]);
  assert.equal(batches.length, 3);
});
