import assert from "node:assert/strict";
import { test } from "node:test";
import type { RawNode } from "../../raft/raw-node.ts";
import { MessageType, newMessage } from "../../raft/types.ts";
import { SplitVote } from "./split-vote.ts";

test("a rejected candidate campaigns again sooner, once per leaderless period", (t) => {
  const standAgainSoon = t.mock.fn(() => true);
  const splitVote = new SplitVote({ standAgainSoon } as unknown as RawNode);
  const timesAfter = (reject: boolean): number => {
    splitVote.stepped({ ...newMessage(MessageType.MsgVoteResp, 1n), reject });
    return standAgainSoon.mock.callCount();
  };
  assert.deepEqual([false, true, true].map(timesAfter), [0, 1, 1]);
  splitVote.leaderKnown();
  assert.equal(timesAfter(true), 2);
});

test("a candidate waits twice as long as its own WAL writes have taken in the current leaderless period", (t) => {
  const standAgainSoon = t.mock.fn((_graceTicks: number) => true);
  const splitVote = new SplitVote({ standAgainSoon } as unknown as RawNode);
  for (const ticks of [3, 1]) {
    for (let i = 0; i < ticks; i++) splitVote.waitedForDisk();
    splitVote.stepped({ ...newMessage(MessageType.MsgVoteResp, 1n), reject: true });
    assert.deepEqual(standAgainSoon.mock.calls.at(-1)!.arguments, [2 * ticks]);
    splitVote.leaderKnown();
  }
});
