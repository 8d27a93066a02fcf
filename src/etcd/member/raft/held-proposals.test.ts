import assert from "node:assert/strict";
import { test } from "node:test";
import { type Message, MessageType, newEntry, newMessage } from "../../raft/types.ts";
import { HeldProposals } from "./held-proposals.ts";

test("forwarded proposals expire once their proposer has given up, even while there is no leader", () => {
  const held = new HeldProposals(10_000);
  const late = newMessage(MessageType.MsgProp, 1n);
  held.add(newMessage(MessageType.MsgProp, 1n), 0);
  held.add(late, 4000);
  held.dropExpired(6000);
  // Release at an early time, so that any proposal that is still buffered would be passed on.
  const taken: Message[] = [];
  held.release(0, () => false);
  held.release(0, (message) => taken.push(message) > 0);
  assert.deepEqual(taken, [late]);
  assert.equal(held.isEmpty, true);
  held.add(late, 4000);
  held.dropExpired(9001);
  assert.equal(held.isEmpty, true);
});

test("buffered proposals are limited by their size, not by their number", () => {
  const held = new HeldProposals(10_000_000);
  const heldOf5000 = (bytes: number): number => {
    const message = { ...newMessage(MessageType.MsgProp, 1n), entries: [newEntry(new Uint8Array(bytes))] };
    for (let i = 0; i < 5000; i++) held.add(message, 0);
    let count = 0;
    held.release(0, () => ++count > 0);
    return count;
  };
  assert.deepEqual([heldOf5000(1_000_000), heldOf5000(100)], [10, 5000]);
});
