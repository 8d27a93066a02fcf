import assert from "node:assert/strict";
import { test } from "node:test";
import type { Http2Stream } from "./http2-stream.ts";
import { SendRound } from "./send-round.ts";

test("streams keep their order when the ring grows, at any position of its head", () => {
  const round = new SendRound();
  const taken: number[] = [];
  for (let id = 0; id < 100; id++) {
    round.add({ id, scheduled: false } as Http2Stream);
    if (id % 3 === 0) taken.push(round.take().id);
  }
  while (!round.empty) taken.push(round.take().id);
  assert.deepEqual(taken, [...Array(100).keys()]);
});

test("closed streams do not accumulate in a stalled queue, and open streams keep their order", () => {
  const round = new SendRound();
  for (let id = 0; id < 10_000; id++) {
    const stream = { id, scheduled: false, closed: false } as Http2Stream;
    round.add(stream);
    stream.closed = id % 1000 !== 0;
  }
  const taken: Http2Stream[] = [];
  while (!round.empty) taken.push(round.take());
  assert.ok(taken.length < 100, `${taken.length} streams`);
  assert.deepEqual(
    taken.filter(({ closed }) => !closed).map(({ id }) => id / 1000),
    [...Array(10).keys()],
  );
});
