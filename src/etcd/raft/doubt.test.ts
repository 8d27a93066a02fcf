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
  const defaults = { applied: { index: 8, term: 2 }, isCopy: true };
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

test("a voter that sends no vote requests shows by a granted pre-vote that it has no later log", () => {
  const { doubt, hear } = doubtOf();
  const respond = (reject: boolean): boolean => {
    doubt.observe({ ...newMessage(MessageType.MsgPreVoteResp, 1n), from: 3n, reject });
    return doubt.allows({ index: 10, term: 2 });
  };
  hear(2n, 9, 2);
  assert.equal(respond(false), false, "the response is to no request of this run");
  doubt.announce();
  assert.deepEqual([respond(true), respond(false)], [false, true]);
});

test("no time that passes lets a node in doubt vote", () => {
  const { doubt, tick } = doubtOf();
  tick(1000 * ELECTION_TICKS);
  assert.equal(doubt.allows({ index: 10, term: 2 }), false);
});

test("with firstTerm, a node votes in a cluster's first election, but not once it has heard of a later log", () => {
  const { doubt, hear } = doubtOf({ applied: { index: 0, term: 0 }, firstTerm: 1 });
  assert.deepEqual([doubt.allows({ index: 3, term: 1 }), doubt.allows({ index: 9, term: 2 })], [true, false]);
  hear(2n, 9, 2);
  assert.equal(doubt.allows({ index: 3, term: 1 }), false);
  hear(3n, 3, 1);
  assert.equal(doubt.allows({ index: 9, term: 2 }), true);
});

test("a node with a complete log votes for any log that reaches committedIndex", () => {
  const { doubt, hear } = doubtOf({ isLogComplete: true, committedIndex: 15 });
  hear(3n, 30, 2);
  assert.deepEqual([doubt.allows({ index: 14, term: 2 }), doubt.allows({ index: 15, term: 2 })], [false, true]);
});

test("a node without a configuration needs the positions of its former voters", () => {
  const { doubt, hear } = doubtOf({ formerVoters: [2n, 3n] }, []);
  hear(2n, 20, 2);
  assert.equal(doubt.allows({ index: 20, term: 2 }), false);
  hear(3n, 15, 2);
  assert.equal(doubt.allows({ index: 20, term: 2 }), true);
});

test("Doubt.replaceLeader() requests a transfer to each other voter in turn, and then deposes the leader", () => {
  const { doubt, sent, tick } = doubtOf({}, [1n, 2n, 3n, 4n, 5n]);
  for (let timeouts = 0; timeouts < 10; timeouts++) {
    doubt.replaceLeader(2n);
    tick(ELECTION_TICKS);
  }
  assert.deepEqual(
    sent.slice(0, -1).map(({ type, to, from }) => [type, to, from]),
    [3n, 4n, 5n].map((from) => [MessageType.MsgTransferLeader, 2n, from]),
  );
  const deposal = { ...newMessage(MessageType.MsgPreVoteResp, 2n), term: 3, reject: true };
  assert.deepEqual(sent.at(-1), deposal);
  for (const voters of [[1n, 2n], [2n]]) {
    const alone = doubtOf({}, voters);
    alone.doubt.replaceLeader(2n);
    assert.deepEqual(alone.sent, [deposal]);
  }
});
