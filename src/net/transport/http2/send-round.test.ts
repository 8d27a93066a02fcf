import assert from "node:assert/strict";
import { test } from "node:test";
import type { Http2Stream } from "./http2-stream.ts";
import { SendRound } from "./send-round.ts";

test("streams keep their order when the round grows, wherever in its ring it is", () => {
  const round = new SendRound();
  const taken: number[] = [];
  for (let id = 0; id < 100; id++) {
    round.add({ id, scheduled: false } as Http2Stream);
    if (id % 3 === 0) taken.push(round.take().id);
  }
  while (!round.empty) taken.push(round.take().id);
  assert.deepEqual(taken, [...Array(100).keys()]);
});
