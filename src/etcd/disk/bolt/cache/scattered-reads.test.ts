import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { steppedClock } from "../../../../../test/support/stepped-clock.ts";
import { ScatteredReads } from "./scattered-reads.ts";

const PAGE = new Uint8Array(4096);

interface Outcome {
  onLoop: number;
  longestTurnMs: number;
}

/**
 * Makes `count` reads, spread over `walks` concurrent walks. If synchronous, the n-th read takes `msOf(n)`. In the
 * thread pool, each takes one event-loop iteration and a millisecond.
 */
async function readMany(count: number, msOf: (n: number) => number, { walks = 1, into = PAGE } = {}): Promise<Outcome> {
  const { clock, pass, nextTurn } = steppedClock();
  const outcome = { onLoop: 0, longestTurnMs: 0 };
  const readSync = (_: Uint8Array, n: number): number => {
    outcome.onLoop++;
    pass(msOf(n));
    return n;
  };
  const pooled: (() => void)[] = [];
  const read = (_: Uint8Array, n: number): Promise<number> => new Promise((resolve) => pooled.push(() => resolve(n)));
  const reads = new ScatteredReads({ readSync, read }, clock);
  const answers: number[] = [];
  let next = 0;
  const walk = async (): Promise<void> => {
    while (next < count) answers.push(await reads.read(into, next++));
  };
  for (let i = 0; i < walks; i++) clock.nextTurn(() => void walk());
  while (answers.length < count) {
    pass(pooled.length);
    const beganMs = clock.now();
    for (const answer of pooled.splice(0)) answer();
    nextTurn();
    await setImmediate();
    outcome.longestTurnMs = Math.max(outcome.longestTurnMs, clock.now() - beganMs);
  }
  assert.equal(new Set(answers).size, count);
  return outcome;
}

test("fast reads are synchronous, for one millisecond per event-loop iteration, however many walks there are", async () => {
  for (const walks of [1, 20]) {
    const { onLoop, longestTurnMs } = await readMany(5000, () => 0.01, { walks });
    assert.equal(onLoop, 5000);
    assert.ok(longestTurnMs < 1.02, `${longestTurnMs} ms`);
  }
});

test("a long read goes to the thread pool", async () => {
  assert.equal((await readMany(10, () => 0, { into: new Uint8Array(1 << 20) })).onLoop, 0);
});

test("a slow disk gets few synchronous reads, at most one per event-loop iteration", async () => {
  const { onLoop, longestTurnMs } = await readMany(10_000, () => 5, { walks: 20 });
  assert.ok(onLoop < 10, `${onLoop} reads`);
  assert.equal(longestTurnMs, 5);
});

test("a throttled disk, which is fairly fast between its pauses, seldom blocks the event loop", async () => {
  let reads = 0;
  const { onLoop } = await readMany(30_000, () => (++reads % 300 === 0 ? 50 : 0.1));
  assert.ok(onLoop < 600, `${Math.floor(onLoop / 300)} pauses`);
});

test("many fast reads do not earn enough credit for many slow ones", async () => {
  const { onLoop } = await readMany(10_100, (n) => (n < 10_000 ? 0 : 5));
  assert.ok(onLoop <= 10_005, `${onLoop} reads`);
});

test("reads become synchronous again once they are fast, and stay so if the thread is occasionally descheduled", async () => {
  assert.ok((await readMany(20_000, (n) => (n < 1000 ? 5 : 0.01))).onLoop > 9000);
  assert.equal((await readMany(10_000, (n) => (n % 500 === 0 ? 8 : 0.01))).onLoop, 10_000);
});

test("the pauses of a CPU quota are not mistaken for a slow disk, even when two come close together", async () => {
  const { onLoop } = await readMany(20_000, (n) => (n % 4000 === 3000 || n % 4000 === 3200 ? 80 : 0.01));
  assert.equal(onLoop, 20_000);
});

test("pauses that are more frequent or longer than a CPU quota's count as a slow disk", async () => {
  assert.equal((await readMany(5000, (n) => (n % 300 === 299 ? 80 : 0.01))).onLoop, 600);
  assert.equal((await readMany(5000, (n) => (n === 2999 ? 500 : 0.01))).onLoop, 3000);
  assert.equal((await readMany(20_100, (n) => (n < 20_000 ? 0.01 : 80))).onLoop, 20_004);
});

test("a disk that has proved slow gets one synchronous read every ten seconds", async () => {
  assert.equal((await readMany(35_000, () => 80)).onLoop, 2 + 3);
});
