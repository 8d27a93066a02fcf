import assert from "node:assert/strict";
import { test } from "node:test";
import { askedRoundTrips } from "../../../../test/support/asked-round-trips.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { RunPace } from "./run-pace.ts";

const seed = freshSeed();

test("a client that keeps up is never waited for, one that does not is after 64 KiB", () => {
  const { seen, trips, back } = askedRoundTrips();
  let readTimes = 0;
  const pace = new RunPace(trips, () => readTimes++);
  for (let i = 0; i < 100; i++) {
    pace.count(10_000);
    pace.count(10_000);
    assert.equal(pace.isAhead, false);
    back(1);
  }
  assert.ok(seen.pings >= 40 && seen.pings <= 100, String(seen.pings));
  assert.equal(readTimes, seen.pings);
  while (!pace.isAhead) pace.count(10_000);
  back(1);
  assert.equal(pace.isAhead, false);
});

test("over a long way a client that reads at once gets ten megabytes a second", () => {
  const { trips, back } = askedRoundTrips();
  const pace = new RunPace(trips, () => {});
  let sentBytes = 0;
  for (let trip = 0; trip < 100; trip++) {
    for (; !pace.isAhead; sentBytes += 1000) pace.count(1000);
    back(100);
  }
  assert.ok(sentBytes >= 100_000_000, String(sentBytes));
});

test("who is ahead only since the way proved to be short is told too when to go on", () => {
  const { trips, back } = askedRoundTrips();
  let readTimes = 0;
  const pace = new RunPace(trips, () => readTimes++);
  const other = { onRoundTrip: () => {} };
  trips.ask(other);
  back(200);
  trips.ask(other);
  pace.count(300_000);
  assert.equal(pace.isAhead, false, "a way of 200 ms");
  back(1);
  assert.equal(pace.isAhead, true, "a way of 1 ms");
  back(1);
  assert.equal(readTimes, 1);
  assert.equal(pace.isAhead, false);
});

test(`whoever is ahead has a PING to wait for, however long round trips take (seed ${seed})`, () => {
  const random = new Prng(seed);
  for (let connection = 0; connection < 500; connection++) {
    const { seen, trips, back } = askedRoundTrips();
    const paces = Array.from({ length: 4 }, () => new RunPace(trips, () => {}));
    let returned = 0;
    const answer = (afterMs: number): void => {
      returned++;
      back(afterMs);
    };
    for (let step = 0; step < 100; step++) {
      const pace = random.pick(paces);
      if (!pace.isAhead) pace.count(1 + random.integer(400_000));
      if (seen.pings > returned && random.chance(0.3)) answer(1 + random.integer(300));
      if (paces.some((one) => one.isAhead)) assert.ok(seen.pings > returned, `connection ${connection}, step ${step}`);
    }
    while (seen.pings > returned) answer(1);
    assert.ok(
      paces.every((pace) => !pace.isAhead),
      `connection ${connection}`,
    );
  }
});
