import assert from "node:assert/strict";
import { test } from "node:test";
import { AssertionError } from "../../../base/assert.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { newConfChange } from "../../raft/conf-change.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import {
  type ConfChange,
  ConfChangeType,
  emptyConfState,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  NONE,
  newMessage,
} from "../../raft/types.ts";
import type { RaftLogWriter } from "./log-writes.ts";
import { RaftDriver } from "./raft-driver.ts";

const ENTRY = { type: 0 as const, term: 2, index: 6, data: new Uint8Array(1) };

/** A fake Raft node that returns these messages in successive Readys. */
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

/**
 * A driver that the test runs by hand. `done` records its calls to the WAL, Raft's in-memory storage and the network.
 */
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
      submitted: () => undefined,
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

test("entries after a received snapshot are saved and acknowledged only after the snapshot is saved", async () => {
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

test("entries that waited for a received snapshot reach the in-memory log before later entries that became durable with them", async () => {
  const snapshot = { data: new Uint8Array(0), metadata: { confState: emptyConfState(), index: 5, term: 2 } };
  const { node, waiting } = nodeWith([append({ snapshot }), append({ entries: [ENTRY] })]);
  const [saved, synced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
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

test("received snapshots are saved one at a time, and entries wait for the last of them", async () => {
  const snapshots = [4, 5].map((index) => ({
    data: new Uint8Array(0),
    metadata: { confState: emptyConfState(), index, term: 2 },
  }));
  const { node, waiting } = nodeWith(snapshots.map((snapshot) => append({ snapshot })));
  const begun: string[] = [];
  let saved = Promise.withResolvers<void>();
  const log: RaftLogWriter = {
    append: () => void begun.push("entries"),
    saveSnapshot: ({ metadata }) => {
      begun.push(`snapshot ${metadata?.index}`);
      saved = Promise.withResolvers<void>();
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

test("a response waits for an earlier term or vote to become durable, even if that write had no response of its own", async () => {
  for (const state of [
    { term: 2, vote: NONE },
    { term: 1, vote: 9n },
  ]) {
    const answer = newMessage(MessageType.MsgStorageAppendResp, 1n);
    const { node, stepped } = nodeWith([append(state), append({ ...state, responses: [answer] })]);
    const synced = Promise.withResolvers<void>();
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

test("a WAL failure stops the member, even if the write had only a commit index", async () => {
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

test("a write that is durable on return is acknowledged in the same iteration, but never before an earlier write", async () => {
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

test("Raft is notified only once that an entry is durable, however many writes without entries follow", () => {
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

test("a message that violates a Raft invariant stops the member instead of throwing to the caller", () => {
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

/** A fake Raft node that follows the leader passed to `elect`, and the proposals that it has received. */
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
    basicStatus: () => ({ hardState: { term: 2 } }),
    step: ({ type, entries }: Message) => void (type === MessageType.MsgProp && proposed.push(entries.length)),
    proposeConfChange: (change: ConfChange) => void proposed.push(change),
  });
  const elect = (leader: bigint): void => {
    isNews = true;
    Object.assign(node, { leader });
  };
  return { node: node as unknown as RawNode, elect, proposed };
}

test("an abandoned proposal or membership change is dropped while there is no leader", () => {
  const { node, elect, proposed } = follower();
  const log: RaftLogWriter = { append: () => undefined, saveSnapshot: () => assert.fail("no snapshot") };
  const { driver, seen, turn } = driverOf(node, log, []);
  seen.isWanted = false;
  driver.propose(new Uint8Array(1), 1);
  driver.proposeConfChange(newConfChange(ConfChangeType.ConfChangeRemoveNode, 2n, new Uint8Array(0)), 2);
  turn();
  driver.tick();
  // From here on, anything that is still queued would be proposed.
  seen.isWanted = true;
  elect(2n);
  driver.schedule();
  turn();
  turn();
  assert.deepEqual(proposed, []);
});

test("a proposal is sent to a new leader only after the member was notified of that leader, which may already be gone", () => {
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

test("a backlog is applied over several event-loop iterations, however fast each batch is", () => {
  const batch = { ...newMessage(MessageType.MsgStorageApply, LOCAL_APPLY_THREAD), entries: [ENTRY] };
  const { node, waiting } = nodeWith(Array.from({ length: 10 }, () => batch));
  const { driver, turn } = driverOf(node, {} as RaftLogWriter, []);
  driver.schedule();
  for (const left of [6, 2, 0]) {
    turn();
    assert.equal(waiting.length, left);
  }
});

test("a repeated acknowledgement is sent at the next tick", () => {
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

test("without a leader, ticks are ignored while the WAL is writing, except for the extra ticks of a starting member", (t) => {
  const tick = t.mock.fn();
  const node = Object.assign(nodeWith([append({ entries: [ENTRY] })]).node, { leader: NONE, tick });
  const log: RaftLogWriter = {
    append: () => Promise.withResolvers<void>().promise,
    saveSnapshot: () => assert.fail("no snapshot"),
  };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  driver.tick();
  assert.equal(tick.mock.callCount(), 0);
  driver.fastForwardTick();
  assert.equal(tick.mock.callCount(), 1);
});

test("with a leader, ticks count while the WAL is writing, so heartbeats and their timeout continue", (t) => {
  const tick = t.mock.fn();
  const node = Object.assign(nodeWith([append({ entries: [ENTRY] })]).node, { leader: 1n, tick });
  const log: RaftLogWriter = {
    append: () => Promise.withResolvers<void>().promise,
    saveSnapshot: () => assert.fail("no snapshot"),
  };
  const { driver, turn } = driverOf(node, log, []);
  driver.schedule();
  turn();
  driver.tick();
  assert.equal(tick.mock.callCount(), 1);
});

test("an unreachable member is reported to Raft", (t) => {
  const reportUnreachable = t.mock.fn();
  const { driver } = driverOf(Object.assign(nodeWith([]).node, { reportUnreachable }), {} as RaftLogWriter, []);
  driver.reportUnreachable(2n);
  assert.deepEqual(reportUnreachable.mock.calls[0]?.arguments, [2n]);
});
