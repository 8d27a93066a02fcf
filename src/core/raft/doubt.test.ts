import assert from "node:assert/strict";
import { test } from "node:test";
import { Doubt, type DoubtOptions } from "./doubt.ts";
import { type Message, MessageType, newMessage } from "./types.ts";

const ELECTION_TICKS = 10;

/** Creates the Doubt of node 1, whose log ends with entry 10 of term 2. */
function doubtOf(options: Partial<DoubtOptions> = {}, ids = [1n, 2n, 3n]) {
  const sent: Message[] = [];
  const node = {
    id: 1n,
    term: 2,
    config: { electionTick: ELECTION_TICKS },
    log: { lastIndex: () => 10, lastTerm: () => 2 },
    tracker: { config: { voters: { ids: () => ({ ids }) } } },
    send: (message: Message) => void sent.push(message),
  };
  const defaults = { applied: { index: 8, term: 2 }, patienceTimeouts: Number.POSITIVE_INFINITY, isCopy: true };
  const doubt = new Doubt(node, { ...defaults, ...options });
  const hear = (from: bigint, index: number, logTerm: number): void =>
    doubt.observe({ ...newMessage(MessageType.MsgPreVote, 1n), from, index, logTerm });
  const tick = (count: number): void => {
    for (let i = 0; i < count; i++) doubt.tick();
  };
  return { doubt, sent, hear, tick };
}

test("a node in doubt votes only after it knows every voter's log position, and only for the most up-to-date log", () => {
  const { doubt, hear } = doubtOf();
  hear(2n, 20, 2);
  assert.equal(doubt.allows({ index: 20, term: 2 }), false);
  hear(3n, 15, 3);
  assert.deepEqual([doubt.allows({ index: 20, term: 2 }), doubt.allows({ index: 15, term: 3 })], [false, true]);
});

test("an applied position beyond the end of the log restricts the node's vote and is announced to the other voters", () => {
  const { doubt, sent, hear } = doubtOf({ applied: { index: 30, term: 2 } });
  for (const id of [2n, 3n]) hear(id, 20, 2);
  assert.deepEqual([doubt.allows({ index: 29, term: 2 }), doubt.allows({ index: 30, term: 2 })], [false, true]);
  doubt.announce();
  assert.deepEqual(
    sent.map(({ type, to, index, logTerm }) => [type, to, index, logTerm]),
    [2n, 3n].map((to) => [MessageType.MsgPreVote, to, 30, 2]),
  );
});

test("a node in doubt votes normally after patienceTimeouts, unless a leader has shown that entries are missing", () => {
  for (const isShown of [false, true]) {
    const { doubt, tick } = doubtOf({ patienceTimeouts: 5 });
    if (isShown) doubt.replaceLeader(2n);
    tick(5 * ELECTION_TICKS - 1);
    assert.equal(doubt.allows({ index: 10, term: 2 }), false);
    tick(1);
    assert.equal(doubt.allows({ index: 10, term: 2 }), !isShown);
  }
});

test("Doubt.replaceLeader() requests a transfer to each other voter in turn, with pauses", () => {
  const { doubt, sent, tick } = doubtOf({}, [1n, 2n, 3n, 4n, 5n]);
  for (let timeouts = 0; timeouts < 7; timeouts++) {
    assert.equal(doubt.replaceLeader(2n), true);
    tick(ELECTION_TICKS);
  }
  assert.deepEqual(
    sent.map(({ type, to, from }) => [type, to, from]),
    [3n, 4n, 5n].map((from) => [MessageType.MsgTransferLeader, 2n, from]),
  );
  assert.equal(doubtOf({}, [1n, 2n]).doubt.replaceLeader(2n), true);
  assert.equal(doubtOf({}, [2n]).doubt.replaceLeader(2n), false);
});
