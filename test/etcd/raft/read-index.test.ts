/** Linearizable reads without log entries (Raft thesis, 6.4). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import {
  ConfChangeTransition,
  ConfChangeType,
  MessageType,
  newConfChange,
  newConfChangeV2,
  ReadOnlyOption,
  StateType,
} from "../../../src/etcd/raft/index.ts";
import { JointConfig } from "../../../src/etcd/raft/quorum/joint.ts";
import { MajorityConfig } from "../../../src/etcd/raft/quorum/majority.ts";
import { ReadOnly } from "../../../src/etcd/raft/read-only.ts";
import { newMessage } from "../../../src/etcd/raft/types.ts";
import { Group, Member } from "./group.ts";

const readsOf = (member: Member): [string, number][] => member.reads.map((r) => [utf8Text(r.requestCtx), r.index]);

test("a read returns the commit index, on whichever member it is requested (Raft thesis, 6.4)", () => {
  const group = new Group(3);
  group.campaign(1);
  for (const id of [1, 2, 3]) {
    for (let i = 0; i < 5; i++) group.propose(1, "x");
    group.get(id).raw.readIndex(utf8(`r${id}`));
    group.settle();
    assert.deepEqual(readsOf(group.get(id)), [[`r${id}`, 1 + 5 * id]]);
  }
});

test("a follower forwards a read without a term, so that a leader of any term accepts it (etcd-io/raft, send)", () => {
  const group = new Group(3);
  group.campaign(1);
  group.get(2).raw.readIndex(utf8("r"));
  const [passed] = group.get(2).take();
  assert.deepEqual([passed?.type, passed?.to, passed?.term], [MessageType.MsgReadIndex, 1n, 0]);
});

test("a learner's read is answered, too (Raft thesis, 6.4)", () => {
  const group = new Group(3, { learners: [3n] });
  group.campaign(1);
  group.propose(1, "x");
  group.get(3).raw.readIndex(utf8("r"));
  group.settle();
  assert.deepEqual(readsOf(group.get(3)), [["r", 2]]);
});

test("a leader that a quorum does not confirm answers no read (Raft thesis, 6.4)", () => {
  const group = new Group(3);
  group.campaign(1);
  group.isolate(1);
  group.get(1).raw.readIndex(utf8("stale?"));
  group.settle();
  group.campaign(2);
  group.propose(2, "newer");
  assert.deepEqual(readsOf(group.get(1)), []);
  group.recover();
  group.get(2).tick(1);
  group.settle();
  assert.deepEqual(readsOf(group.get(1)), []);
});

test("a read that a deposed leader took is not confirmed when it leads again: its index is stale (Raft thesis, 6.4)", () => {
  const group = new Group(3);
  group.campaign(1);
  group.isolate(1);
  group.campaign(2);
  group.propose(2, "newer");
  group.get(1).raw.readIndex(utf8("stale"));
  group.settle();
  group.recover();
  group.get(2).tick(1);
  group.settle();
  group.campaign(1);
  group.get(1).raw.readIndex(utf8("fresh"));
  group.settle();
  assert.deepEqual(readsOf(group.get(1)), [["fresh", 4]]);
});

test("a read that lost its heartbeats is confirmed by the next ones (Raft thesis, 6.4)", () => {
  const group = new Group(3);
  group.campaign(1);
  group.ignore(MessageType.MsgHeartbeat);
  group.get(1).raw.readIndex(utf8("a"));
  group.get(1).raw.readIndex(utf8("b"));
  group.settle();
  assert.deepEqual(readsOf(group.get(1)), []);
  group.recover();
  group.get(1).tick(1);
  group.settle();
  assert.deepEqual(readsOf(group.get(1)), [
    ["a", 1],
    ["b", 1],
  ]);
});

test("a follower that forms a quorum with its leader needs no other confirmation, but among five members it does", () => {
  for (const { size, answered } of [
    { size: 3, answered: 1 },
    { size: 5, answered: 0 },
  ]) {
    const group = new Group(size);
    group.campaign(1);
    group.ignore(MessageType.MsgHeartbeat);
    group.get(2).raw.readIndex(utf8("r"));
    group.settle();
    assert.equal(group.get(2).reads.length, answered, `${size} members`);
  }
});

test("a learner does not make up a quorum with the leader", () => {
  const group = new Group(4, { learners: [4n] });
  group.campaign(1);
  group.ignore(MessageType.MsgHeartbeat);
  group.get(4).raw.readIndex(utf8("r"));
  group.settle();
  assert.equal(group.get(4).reads.length, 0);
});

test("two reads with one context are two reads (etcd-io/raft, duplicate requests)", () => {
  const group = new Group(3);
  group.campaign(1);
  group.get(2).raw.readIndex(utf8("same"));
  group.get(3).raw.readIndex(utf8("same"));
  group.get(3).raw.readIndex(utf8("same"));
  group.settle();
  assert.deepEqual([group.get(2).reads.length, group.get(3).reads.length], [1, 2]);
});

test("a new leader answers reads only after it committed an entry of its term (Raft thesis, 6.4)", () => {
  const leader = new Member(1n, [1n, 2n, 3n], { logTerms: [1, 1], hardState: { term: 1, commit: 1 } });
  leader.raw.campaign();
  leader.take();
  leader.answers(MessageType.MsgVoteResp, { from: 2n, term: 2 });
  leader.raw.readIndex(utf8("early"));
  assert.equal(leader.take().filter((m) => m.type === MessageType.MsgHeartbeat).length, 0);
  const messages = leader.answers(MessageType.MsgAppResp, { from: 2n, term: 2, index: 3 });
  const heartbeat = messages.find((m) => m.type === MessageType.MsgHeartbeat && m.to === 2n);
  assert.ok(heartbeat !== undefined && heartbeat.context.length === 8);
  leader.answers(MessageType.MsgHeartbeatResp, { from: 2n, term: 2, context: heartbeat.context });
  assert.deepEqual(readsOf(leader), [["early", 3]]);
  leader.propose("x");
  const later = leader.answers(MessageType.MsgAppResp, { from: 2n, term: 2, index: 4 });
  assert.ok(!later.some((m) => m.type === MessageType.MsgHeartbeat), "the read is not taken up again");
});

test("a follower without a leader drops reads; a group of one answers at once (Raft thesis, 6.4)", () => {
  const group = new Group(3);
  group.get(1).raw.readIndex(utf8("lost"));
  assert.deepEqual(group.get(1).take(), []);
  group.settle();
  assert.deepEqual(readsOf(group.get(1)), []);
  const lone = new Group(1);
  lone.campaign(1);
  lone.get(1).raw.readIndex(utf8("now"));
  assert.deepEqual(lone.get(1).take(), []);
  assert.deepEqual(readsOf(lone.get(1)), [["now", 1]]);
});

test("the only voter knows its read index itself, once it has committed an entry of its term", () => {
  const group = new Group(3);
  group.campaign(1);
  assert.equal(group.get(1).raw.ownReadIndex(), -1);
  const lone = new Member(1n, [1n], { logTerms: [1, 1, 1], hardState: { term: 1, commit: 1 } });
  assert.equal(lone.raw.ownReadIndex(), -1);
  lone.raw.campaign();
  // Entries 2 and 3 may have been acknowledged before the restart, so the commit index on disk is not a safe read
  // index.
  assert.equal(lone.raw.ownReadIndex(), -1);
  lone.handle(lone.raw.ready());
  lone.raw.advance();
  assert.deepEqual([lone.state, lone.raw.ownReadIndex()], [StateType.StateLeader, -1]);
  lone.take();
  assert.equal(lone.raw.ownReadIndex(), 4);
});

test("a removed leader with one remaining voter serves no read without that voter", () => {
  const group = new Group(2);
  group.campaign(1);
  group.get(1).raw.proposeConfChange(newConfChange(ConfChangeType.ConfChangeRemoveNode, 1n));
  group.settle();
  group.isolate(1);
  group.timeOut(2);
  group.propose(2, "newer");
  const removed = group.get(1);
  assert.deepEqual([removed.state, removed.raw.ownReadIndex()], [StateType.StateLeader, -1]);
  removed.raw.readIndex(utf8("stale?"));
  group.settle();
  assert.deepEqual(readsOf(removed), []);
});

test("the only voter of the incoming half of a joint configuration answers no read without the outgoing half", () => {
  const group = new Group(2);
  group.campaign(1);
  const leader = group.get(1);
  const removal = { type: ConfChangeType.ConfChangeRemoveNode, nodeId: 2n };
  leader.raw.proposeConfChange(newConfChangeV2([removal], ConfChangeTransition.ConfChangeTransitionJointExplicit));
  group.settle();
  group.isolate(1);
  leader.raw.readIndex(utf8("r"));
  group.settle();
  assert.deepEqual([leader.raw.voterCount, leader.raw.ownReadIndex(), readsOf(leader)], [1, -1, []]);
});

test("a member left as the only voter serves reads after it commits an entry of its term (Raft thesis, 6.4)", () => {
  // The other voter was removed by entry 2, and has committed entry 3 since.
  const left = new Member(2n, [2n], { logTerms: [1, 1, 1], hardState: { term: 1, commit: 2 } });
  left.raw.campaign();
  left.handle(left.raw.ready());
  left.raw.advance();
  assert.equal(left.state, StateType.StateLeader);
  left.raw.readIndex(utf8("r"));
  left.take();
  assert.deepEqual(readsOf(left), [["r", 4]]);
});

test("lease-based reads need no round of messages (Raft thesis, 6.4.1)", () => {
  const group = new Group(3, { checkQuorum: true, readOnlyOption: ReadOnlyOption.ReadOnlyLeaseBased });
  group.campaign(1);
  group.get(1).raw.readIndex(utf8("r"));
  assert.deepEqual(group.get(1).take(), []);
  assert.deepEqual(readsOf(group.get(1)), [["r", 1]]);
  assert.throws(() => new Group(3, { readOnlyOption: ReadOnlyOption.ReadOnlyLeaseBased }), /CheckQuorum/);
});

test("confirmed reads are released in order and once each, and malformed contexts confirm nothing (etcd-io/raft, readOnly)", () => {
  const reads = new ReadOnly(ReadOnlyOption.ReadOnlySafe);
  const voters = new JointConfig(new MajorityConfig([1n, 2n, 3n]));
  assert.equal(reads.heartbeatContext().length, 0);
  for (const index of [10, 11, 12]) {
    reads.addRequest(index, newMessage(MessageType.MsgReadIndex, 0n));
    reads.receiveAck(1n, reads.heartbeatContext());
  }
  assert.deepEqual([...reads.heartbeatContext()], [3, 0, 0, 0, 0, 0, 0, 0]);
  reads.receiveAck(2n, Uint8Array.of(3));
  assert.deepEqual(reads.advance(voters), []);
  reads.receiveAck(2n, Uint8Array.of(2, 0, 0, 0, 0, 0, 0, 0));
  assert.deepEqual(
    reads.advance(voters).map((r) => r.index),
    [10, 11],
  );
  reads.receiveAck(3n, Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0));
  assert.deepEqual(reads.advance(voters), []);
  reads.receiveAck(3n, Uint8Array.of(3, 0, 0, 0, 0, 0, 0, 0));
  assert.deepEqual(
    reads.advance(voters).map((r) => r.index),
    [12],
  );
  assert.equal(reads.heartbeatContext().length, 0);
});

test("pending reads are not released by voters that have confirmed nothing yet (etcd-io/raft, readOnly)", () => {
  const reads = new ReadOnly(ReadOnlyOption.ReadOnlySafe);
  const ask = (): void => {
    reads.addRequest(10, newMessage(MessageType.MsgReadIndex, 0n));
    reads.receiveAck(1n, reads.heartbeatContext());
  };
  ask();
  reads.receiveAck(2n, reads.heartbeatContext());
  assert.equal(reads.advance(new JointConfig(new MajorityConfig([1n, 2n, 3n]))).length, 1);
  ask();
  ask();
  // With a fourth voter, the new majority has confirmed fewer reads than the previous one had.
  assert.deepEqual(reads.advance(new JointConfig(new MajorityConfig([1n, 2n, 3n, 4n]))), []);
});
