import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock } from "../../base/io/clock.ts";
import { HandshakeQueue } from "./incoming-sockets.ts";

const tick = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve));

for (const [how, between] of [
  ["all at once", () => undefined],
  ["one after another", tick],
] as const) {
  test(`handshakes that arrive together, ${how}, start in order over several event-loop iterations`, async () => {
    let nowMs = 0;
    let turn = 0;
    const begun: [n: number, turn: number][] = [];
    const clock: Partial<Clock> = { now: () => nowMs, nextTurn: (callback) => void setImmediate(callback) };
    const queue = new HandshakeQueue(clock as Clock);
    const count = (): void => {
      turn++;
      if (begun.length < 8) setImmediate(count);
    };
    setImmediate(count);
    for (let n = 0; n < 8; n++) {
      queue.add(() => {
        begun.push([n, turn]);
        // Spend the time in the next tick, where Node processes the bytes that a client has already sent.
        process.nextTick(() => {
          nowMs += 1.5;
        });
      });
      await between();
    }
    while (begun.length < 8) await new Promise((resolve) => setImmediate(resolve));
    const turns = begun.map(([, at]) => at);
    assert.deepEqual(
      begun.map(([n]) => n),
      [0, 1, 2, 3, 4, 5, 6, 7],
    );
    assert.deepEqual(
      turns.map((at) => turns.filter((other) => other === at).length),
      [3, 3, 3, 3, 3, 3, 2, 2],
    );
  });
}
