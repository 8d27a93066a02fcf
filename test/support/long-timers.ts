/** Shows that an operation does not wait for a timeout, without measuring how long it takes. */
import { mock } from "node:test";
import { NodeClock } from "../../src/base/io/node/clock.ts";

const LONG_MS = 2500;

/**
 * Runs `operation` while new NodeClock timers of 2.5 s or more do not fire. If it depends on one, it never finishes,
 * so give the test a timeout. Timers that became due meanwhile are dropped.
 */
export async function withoutLongTimers(operation: () => Promise<unknown>): Promise<void> {
  const setTimer: NodeClock["setTimer"] = Reflect.get(NodeClock.prototype, "setTimer");
  let isRunning = true;
  const mocked = mock.method(
    NodeClock.prototype,
    "setTimer",
    function (this: NodeClock, delayMs: number, callback: () => void) {
      const fire = (): void => {
        if (delayMs < LONG_MS || !isRunning) callback();
      };
      return setTimer.call(this, delayMs, fire);
    },
  );
  try {
    await operation();
  } finally {
    isRunning = false;
    mocked.mock.restore();
  }
}
