import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Entry, type Message, MessageType, newMessage } from "../../raft/types.ts";
import { RaftOutbox } from "./raft-outbox.ts";

const A = 1n;
const B = 2n;

function entry(index: number, bytes = 1): Entry {
  return { type: 0, term: 3, index, data: new Uint8Array(bytes) };
}

function message(type: MessageType, to: bigint, fields: Partial<Message> = {}): Message {
  return { ...newMessage(type, to), from: 9n, term: 3, ...fields };
}

function append(to: bigint, after: number, count: number, commit: number, bytes = 1): Message {
  const entries = Array.from({ length: count }, (_, i) => entry(after + 1 + i, bytes));
  return message(MessageType.MsgApp, to, { index: after, logTerm: 3, entries, commit });
}

const acknowledge = (to: bigint, index: number, fields: Partial<Message> = {}): Message =>
  message(MessageType.MsgAppResp, to, { index, ...fields });

function sent(outbox: RaftOutbox): string[] {
  return outbox
    .take()
    .map(
      ({ type, to, index, entries, commit, context }) =>
        `${type} to ${to}: ${index}+${entries.length} commit ${commit}${context.length > 0 ? ` read ${context[0]}` : ""}`,
    );
}

describe("RaftOutbox", () => {
  it("merges consecutive appends for each member separately, without modifying the original messages", () => {
    const outbox = new RaftOutbox();
    const first = append(A, 10, 2, 9);
    for (const each of [first, append(B, 10, 2, 9), append(A, 12, 1, 10), append(A, 13, 0, 12), append(B, 12, 0, 12)])
      outbox.add(each);
    const { MsgApp } = MessageType;
    assert.deepEqual(sent(outbox), [`${MsgApp} to 1: 10+3 commit 12`, `${MsgApp} to 2: 10+2 commit 12`]);
    assert.deepEqual([first.entries.length, first.commit], [2, 9]);
    assert.deepEqual(sent(outbox), []);
  });

  it("does not merge appends across a gap or a term change, or beyond a megabyte", () => {
    const outbox = new RaftOutbox();
    outbox.add(append(A, 10, 2, 9));
    outbox.add(append(A, 13, 1, 9));
    outbox.add({ ...append(A, 14, 1, 9), term: 4 });
    outbox.add(append(B, 10, 1, 9, 600_000));
    outbox.add(append(B, 11, 1, 9, 600_000));
    assert.equal(outbox.take().length, 5);
  });

  it("keeps the newest acknowledgement, and every rejection", () => {
    const outbox = new RaftOutbox();
    outbox.add(acknowledge(A, 10));
    outbox.add(acknowledge(A, 12));
    outbox.add(acknowledge(A, 20, { reject: true }));
    outbox.add(acknowledge(A, 13));
    assert.deepEqual(
      outbox.take().map(({ index, reject }) => [index, reject]),
      [
        [12, false],
        [20, true],
        [13, false],
      ],
    );
  });

  it("keeps the newest heartbeat unless only an earlier one confirms reads", () => {
    const outbox = new RaftOutbox();
    const context = (number: number): Partial<Message> => ({ context: Uint8Array.of(number) });
    const { MsgHeartbeat } = MessageType;
    outbox.add(message(MsgHeartbeat, A, context(1)));
    outbox.add(message(MsgHeartbeat, A, context(2)));
    outbox.add(message(MsgHeartbeat, B, context(1)));
    outbox.add(message(MsgHeartbeat, B));
    assert.deepEqual(sent(outbox), [
      `${MsgHeartbeat} to 1: 0+0 commit 0 read 2`,
      `${MsgHeartbeat} to 2: 0+0 commit 0 read 1`,
      `${MsgHeartbeat} to 2: 0+0 commit 0`,
    ]);
  });

  it("defers a repeated acknowledgement until another message, a newer acknowledgement or the next tick", () => {
    const outbox = new RaftOutbox();
    const { MsgAppResp, MsgProp } = MessageType;
    const repeated = `${MsgAppResp} to 1: 10+0 commit 0`;
    outbox.addCommitResponse(acknowledge(A, 10));
    assert.deepEqual(sent(outbox), [repeated], "the first is none");
    outbox.addCommitResponse(acknowledge(A, 10));
    assert.equal(outbox.isReady, false);
    assert.deepEqual(sent(outbox), []);
    outbox.add(message(MsgProp, B));
    assert.equal(outbox.take().length, 1, "to another member");
    outbox.add(message(MsgProp, A));
    assert.deepEqual(sent(outbox), [`${MsgProp} to 1: 0+0 commit 0`, repeated]);

    outbox.addCommitResponse(acknowledge(A, 10));
    outbox.add(acknowledge(A, 11));
    assert.deepEqual(sent(outbox), [`${MsgAppResp} to 1: 11+0 commit 0`]);

    outbox.addCommitResponse(acknowledge(A, 11));
    outbox.tick();
    assert.deepEqual(sent(outbox), [`${MsgAppResp} to 1: 11+0 commit 0`]);
    outbox.tick();
    assert.deepEqual(sent(outbox), []);
    outbox.addCommitResponse(acknowledge(A, 11, { term: 4 }));
    assert.equal(outbox.isReady, true, "another leader has not heard of it");
  });
});
