/** A clock for tests of the order of event-loop iterations. The test advances the time and runs each iteration. */
import type { Clock } from "../../src/base/io/clock.ts";

export interface SteppedClock {
  /** Only `now` and `nextTurn`. */
  readonly clock: Clock;
  readonly pass: (ms: number) => void;
  /** Runs the callbacks that were scheduled before this call, in order. */
  readonly nextTurn: () => void;
}

export function steppedClock(): SteppedClock {
  let nowMs = 0;
  let turns: (() => void)[] = [];
  const clock: Partial<Clock> = { now: () => nowMs, nextTurn: (callback) => void turns.push(callback) };
  return {
    clock: clock as Clock,
    pass: (ms) => {
      nowMs += ms;
    },
    nextTurn: () => {
      const due = turns;
      turns = [];
      for (const begin of due) begin();
    },
  };
}
