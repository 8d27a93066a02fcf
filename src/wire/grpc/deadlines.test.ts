import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { Prng } from "../../../test/support/prng.ts";
import { freshSeed } from "../../../test/support/seed.ts";
import { type DeadlineEntry, Deadlines } from "./deadlines.ts";

class Entry implements DeadlineEntry {
  deadlineMs: number | undefined;
  deadlineSlot = -1;
  deadlinePrevious: DeadlineEntry | undefined;
  deadlineNext: DeadlineEntry | undefined;
  firedMs: number | undefined;
  readonly #clock: HandClock;

  constructor(clock: HandClock, deadlineMs: number) {
    this.#clock = clock;
    this.deadlineMs = deadlineMs;
  }

  onDeadline(): void {
    assert.equal(this.firedMs, undefined, "fired twice");
    this.firedMs = this.#clock.now();
  }
}

test("deadlines fire once, never early and at most one slot late, compared with a naive list", (t) => {
  const prng = new Prng(freshSeed());
  t.diagnostic(`SEED=${prng.seed}`);
  for (let round = 0; round < 30; round++) {
    const clock = new HandClock();
    clock.advance(prng.integer(100_000));
    const deadlines = new Deadlines(clock);
    const live = new Set<Entry>();
    for (let step = 0; step < 400; step++) {
      if (prng.chance(0.6)) {
        const entry = new Entry(clock, clock.now() + prng.pick([0, 1, 3, 50, 1000, 9000, 60_000]) * prng.next());
        deadlines.add(entry);
        live.add(entry);
      }
      if (prng.chance(0.3) && live.size > 0) {
        const entry = prng.pick([...live]);
        deadlines.remove(entry);
        deadlines.remove(entry);
        live.delete(entry);
        entry.deadlineMs = undefined;
      }
      // Time passes in steps of a millisecond, so that timers fire when due.
      const target = clock.now() + prng.pick([0, 1, 5, 40, 700]);
      while (clock.now() < target) {
        clock.advance(1);
        for (const entry of live) {
          if (entry.firedMs !== undefined) {
            assert.ok(entry.firedMs >= entry.deadlineMs!, "fired early");
            live.delete(entry);
          } else {
            assert.ok(clock.now() <= entry.deadlineMs! + 9, `overdue by ${clock.now() - entry.deadlineMs!} ms`);
          }
        }
      }
    }
    deadlines.stop();
  }
});
