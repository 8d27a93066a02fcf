import assert from "node:assert/strict";
import { test } from "node:test";
import type { RawNode } from "../../core/raft/raw-node.ts";
import { MessageType, newMessage } from "../../core/raft/types.ts";
import { SplitVote } from "./split-vote.ts";

test("a candidate that is refused stands again sooner, once in each time without a leader", (t) => {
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
