import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../../test/support/stepped-clock.ts";
import { type Message, MessageType } from "../../etcd/raft/types.ts";
import { hurriedStep } from "./hurried-step.ts";

test("a hurried member takes no appends, one heartbeat per iteration, and all other messages", () => {
  const { MsgApp, MsgHeartbeat, MsgVote } = MessageType;
  const { clock, nextTurn } = steppedClock();
  let isHurried = true;
  const taken: MessageType[] = [];
  const step = hurriedStep(clock, { step: ({ type }) => taken.push(type), isHurried: () => isHurried });
  const iteration = (): MessageType[] => {
    for (const type of [MsgApp, MsgHeartbeat, MsgHeartbeat, MsgVote]) step({ type } as Message);
    nextTurn();
    return taken.splice(0);
  };
  for (let i = 0; i < 2; i++) assert.deepEqual(iteration(), [MsgHeartbeat, MsgVote]);
  isHurried = false;
  assert.deepEqual(iteration(), [MsgApp, MsgHeartbeat, MsgHeartbeat, MsgVote]);
});
