import assert from "node:assert/strict";
import { test } from "node:test";
import { AssertionError } from "../../../base/assert.ts";
import { settlement } from "../../../base/settlement.ts";
import { newConfChange } from "../../../core/raft/conf-change.ts";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import {
  type ConfChange,
  ConfChangeType,
  type Entry,
  emptyConfState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  NONE,
  newMessage,
} from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";
import type { RaftLogWriter } from "./log-writes.ts";
import { RaftDriver } from "./raft-driver.ts";

const ENTRY = { type: 0 as const, term: 2, index: 6, data: new Uint8Array(1) };

/** A node that has these messages ready, one after another. */
function nodeWith(messages: readonly Message[]): { node: RawNode; stepped: Message[]; waiting: Message[] } {
  const waiting = messages.slice();
  const stepped: Message[] = [];
  const node = {
    ownReadIndex: () => 5,
    hasReady: () => waiting.length > 0,
    ready: () => ({ softState: undefined, readStates: [], messages: [waiting.shift()!] }),
    step: (message: Message) => void stepped.push(message),
  };
  return { node: node as unknown as RawNode, stepped, waiting };
}

function append(fields: Partial<Message>): Message {
  return { ...newMessage(MessageType.MsgStorageAppend, LOCAL_APPEND_THREAD), term: 2, vote: 1n, commit: 5, ...fields };
}

/** A driver whose turns are run by hand; `done` tells what it did with the log, raft's memory and the network. */
function driverOf(node: RawNode, log: RaftLogWriter, done: string[]) {
  const turns: (() => void)[] = [];
  const seen = { installed: (): void => undefined, isWanted: true, inMemory: [] as number[] };
  const driver = new RaftDriver({
    id: 1n,
    node,
    clock: { now: () => 0, nextTurn: (callback: () => void) => void turns.push(callback) } as unknown as Clock,
    hardState: { term: 1, vote: 0n, commit: 0 },
    backlogBytes: 1 << 20,
    log: { ...log, sync: () => assert.fail("no change of the membership") },
    transport: { send: (messages) => void done.push(`send ${messages.length}`) },
    consumer: {
      turn: () => undefined,
      isInDoubt: () => false,
      cancelIfUnwanted: () => !seen.isWanted,
      dropped: () => undefined,
      applyEntries: (_entries, applied) => applied(),
      applySnapshot: (_snapshot, applied) => {
        seen.installed = applied;
      },
      readState: () => undefined,
      softState: () => undefined,
      appended: (entries, received) => {
        seen.inMemory.push(...entries.map(({ index }) => index));
        if (entries.length > 0 || received !== undefined)
          done.push(received === undefined ? "entries in memory" : "snapshot in memory");
      },
      fatal: (error) => void done.push(`fatal ${String(error)}`),
    },
  });
  const turn = (): void => {
    for (const callback of turns.splice(0)) callback();
  };
  return { driver, seen, turn };
}

test("entries behind a received snapshot are saved, and vouched for, only once the snapshot is", async () => {
  const snapshot = { data: new Uint8Array(0), metadata: { confState: emptyConfState(), index: 5, term: 2 } };
  const answer = newMessage(MessageType.MsgAppResp, 9n);
  const own = newMessage(MessageType.MsgStorageAppendResp, 1n);
  const { node, stepped } = nodeWith([
    append({ snapshot, responses: [own] }),
    append({ entries: [ENTRY], responses: [answer] }),
    append({ commit: 6 }),
  ]);
  const done: string[] = [];
  let snapshotSaved: () => void = () => undefined;
  const log: RaftLogWriter = {
    append: (hardState, entries) => {
      done.push(`save ${entries.length} entries, commit ${hardState?.commit}`);
      return Promise.resolve();
    },
    saveSnapshot: (_snapshot, hardState, entries) =>
      new Promise((resolve) => {
        snapshotSaved = () => {
          done.push(`snapshot, ${entries.length} entries, commit ${hardState?.commit}`);
          resolve();
        };
      }),
  };
  const { driver, seen, turn } = driverOf(node, log, done);
  driver.schedule();
  turn();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(done, []);
  snapshotSaved();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(done, [
    "snapshot, 0 entries, commit 5",
    "snapshot in memory",
    "save 1 entries, commit 5",
    "save 0 entries, commit 6",
    "entries in memory",
  ]);
  seen.installed();
  await new Promise((resolve) => setImmediate(resolve));
  turn();
  assert.equal(done.at(-1), "send 1");
  assert.deepEqual(stepped, [own]);
});

test("entries that waited for a received snapshot come to memory before later ones that became durable with them", async () => {
  const snapshot = { data: new Uint8Array(0), metadata: { confState: emptyConfState(), index: 5, term: 2 } };
  const { node, waiting } = nodeWith([append({ snapshot }), append({ entries: [ENTRY] })]);
  const [saved, synced] = [settlement(), settlement()];
  const log: RaftLogWriter = { append: () => synced.promise, saveSnapshot: () => saved.promise };
  const { driver, seen, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  saved.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  waiting.push(append({ entries: [{ ...ENTRY, index: 7 }] }));
  driver.schedule();
  turn();
  synced.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(seen.inMemory, [6, 7]);
});

test("received snapshots are saved one after the other, and entries wait for the last of them", async () => {
  const snapshots = [4, 5].map((index) => ({
    data: new Uint8Array(0),
    metadata: { confState: emptyConfState(), index, term: 2 },
  }));
  const { node, waiting } = nodeWith(snapshots.map((snapshot) => append({ snapshot })));
  const begun: string[] = [];
  let saved = settlement();
  const log: RaftLogWriter = {
    append: () => void begun.push("entries"),
    saveSnapshot: ({ metadata }) => {
      begun.push(`snapshot ${metadata?.index}`);
      saved = settlement();
      return saved.promise;
    },
  };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  assert.deepEqual(begun, ["snapshot 4"]);
  saved.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  waiting.push(append({ entries: [ENTRY] }));
  driver.schedule();
  turn();
  assert.deepEqual(begun, ["snapshot 4", "snapshot 5"]);
  saved.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(begun.at(-1), "entries");
});

test("an answer waits for an earlier term or vote that is not durable yet, though that had no answer of its own", async () => {
  for (const state of [
    { term: 2, vote: NONE },
    { term: 1, vote: 9n },
  ]) {
    const answer = newMessage(MessageType.MsgStorageAppendResp, 1n);
    const { node, stepped } = nodeWith([append(state), append({ ...state, responses: [answer] })]);
    const synced = settlement();
    const writes = [synced.promise];
    const log: RaftLogWriter = { append: () => writes.shift(), saveSnapshot: () => assert.fail("no snapshot") };
    const { driver, turn } = driverOf(node, log, []);
    driver.schedule();
    turn();
    assert.deepEqual(stepped, []);
    synced.resolve();
    await new Promise((resolve) => setImmediate(resolve));
    assert.deepEqual(stepped, [answer]);
  }
});

test("a log that has failed ends the member, though it is given no more than a commit index", async () => {
  const { node } = nodeWith([append({ term: 1, vote: NONE })]);
  const done: string[] = [];
  const log: RaftLogWriter = {
    append: () => Promise.reject(new Error("EIO")),
    saveSnapshot: () => assert.fail("no snapshot"),
  };
  const { driver, turn } = driverOf(node, log, done);
  driver.schedule();
  turn();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(done, ["fatal Error: EIO"]);
});

test("what is durable when the log returns is vouched for in the same turn, but never before what was saved earlier", async () => {
  const answers = [6, 7, 8].map((index) => ({ ...newMessage(MessageType.MsgStorageAppendResp, 1n), index }));
  const { node, stepped } = nodeWith(answers.map((answer) => append({ entries: [ENTRY], responses: [answer] })));
  let durable: () => void = () => undefined;
  const saved: (Promise<void> | undefined)[] = [
    undefined,
    new Promise((resolve) => {
      durable = resolve;
    }),
    undefined,
  ];
  const log: RaftLogWriter = { append: () => saved.shift(), saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(stepped, answers.slice(0, 1));
  durable();
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(stepped, answers);
});

test("raft hears once that its log is durable up to an entry, however many writes without entries follow", () => {
  const answer = (fields: Partial<Message>): Message => ({
    ...newMessage(MessageType.MsgStorageAppendResp, 1n),
    term: 2,
    index: 6,
    logTerm: 2,
    ...fields,
  });
  const answers = [
    answer({}),
    answer({}),
    answer({ index: 8 }),
    answer({ index: 7 }),
    answer({ term: 3, index: 8 }),
    answer({ term: 3, index: 7, logTerm: 3 }),
  ];
  const { node, stepped } = nodeWith(answers.map((response) => append({ responses: [response] })));
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  assert.deepEqual(stepped, [answers[0], answers[2], answers[4], answers[5]]);
});

test("a message that breaks an invariant of raft ends the member, whoever delivered it", () => {
  const { node, stepped } = nodeWith([]);
  node.step = (message) => {
    if (message.type === MessageType.MsgHeartbeat) throw new AssertionError("tocommit(9) is out of range");
    stepped.push(message);
    return undefined;
  };
  const done: string[] = [];
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver } = driverOf(node, log, done);
  driver.step(newMessage(MessageType.MsgHeartbeat, 1n));
  assert.deepEqual(done, ["fatal AssertionError: tocommit(9) is out of range"]);
  driver.step(newMessage(MessageType.MsgApp, 1n));
  assert.deepEqual(stepped, []);
});

/** A node that follows whom `elect` names, and what it was given to propose. */
function follower() {
  const proposed: unknown[] = [];
  let isNews = false;
  const node = Object.assign(nodeWith([]).node, {
    leader: NONE,
    tick: () => undefined,
    hasReady: () => isNews,
    ready: () => {
      isNews = false;
      return { softState: { lead: node.leader }, readStates: [], messages: [] };
    },
    proposeEntries: (entries: readonly Entry[]) => void proposed.push(entries.length),
    proposeConfChange: (change: ConfChange) => void proposed.push(change),
  });
  const elect = (leader: bigint): void => {
    isNews = true;
    Object.assign(node, { leader });
  };
  return { node: node as unknown as RawNode, elect, proposed };
}

test("a proposal or change of the membership that nobody waits for any more is not kept until there is a leader", () => {
  const { node, elect, proposed } = follower();
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, seen, turn } = driverOf(node, log, []);
  seen.isWanted = false;
  driver.propose(new Uint8Array(1), 1);
  driver.proposeConfChange(newConfChange(ConfChangeType.ConfChangeRemoveNode, 2n, new Uint8Array(0)), 2);
  turn();
  driver.tick();
  // Only what is still there is asked about.
  seen.isWanted = true;
  elect(2n);
  driver.schedule();
  turn();
  turn();
  assert.deepEqual(proposed, []);
});

test("a proposal goes to a leader only once the member, which may know that it is gone again, has heard of it", () => {
  const { node, elect, proposed } = follower();
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, []);
  driver.propose(new Uint8Array(1), 1);
  elect(2n);
  turn();
  assert.deepEqual(proposed, []);
  turn();
  assert.deepEqual(proposed, [1]);
});

test("a backlog is applied over several turns, however quick each of its batches is", () => {
  const batch = { ...newMessage(MessageType.MsgStorageApply, LOCAL_APPLY_THREAD), entries: [ENTRY] };
  const { node, waiting } = nodeWith(Array.from({ length: 10 }, () => batch));
  const { driver, turn } = driverOf(node, {} as RaftLogWriter, []);
  driver.schedule();
  for (const left of [6, 2, 0]) {
    turn();
    assert.equal(waiting.length, left);
  }
});

test("an acknowledgement that says nothing new leaves with the next tick", () => {
  const responses = [{ ...newMessage(MessageType.MsgAppResp, 9n), term: 2, index: 6 }];
  const { node } = follower();
  const { node: source, waiting } = nodeWith([]);
  Object.assign(node, { hasReady: source.hasReady, ready: source.ready });
  const done: string[] = [];
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, done);
  for (const commit of [5, 6]) {
    waiting.push(append({ commit, responses }));
    driver.schedule();
    turn();
  }
  assert.deepEqual(done, ["send 1"]);
  driver.tick();
  turn();
  assert.deepEqual(done, ["send 1", "send 1"]);
});

test("without a leader no tick counts while the log is written, but those that a starting member skips do", (t) => {
  const tick = t.mock.fn();
  const node = Object.assign(nodeWith([append({ entries: [ENTRY] })]).node, { leader: NONE, tick });
  const log: RaftLogWriter = { append: () => settlement().promise, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  driver.tick();
  assert.equal(tick.mock.callCount(), 0);
  driver.skipTick();
  assert.equal(tick.mock.callCount(), 1);
});

test("with a leader the ticks count also while the log is written: heartbeats and the wait for them go on", (t) => {
  const tick = t.mock.fn();
  const node = Object.assign(nodeWith([append({ entries: [ENTRY] })]).node, { leader: 1n, tick });
  const log: RaftLogWriter = { append: () => settlement().promise, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  driver.tick();
  assert.equal(tick.mock.callCount(), 1);
});

test("raft hears of a member that its messages do not reach", (t) => {
  const reportUnreachable = t.mock.fn();
  const { driver } = driverOf(Object.assign(nodeWith([]).node, { reportUnreachable }), {} as RaftLogWriter, []);
  driver.reportUnreachable(2n);
  assert.deepEqual(reportUnreachable.mock.calls[0]?.arguments, [2n]);
});
