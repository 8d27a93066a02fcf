import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { ConfChange as ConfChangeCodec } from "../../../base/proto/generated/raft.ts";
import { LeaseGrantRequest } from "../../../base/proto/generated/rpc.ts";
import { newConfChange } from "../../raft/conf-change.ts";
import { type ConfChange, ConfChangeType, type Entry, EntryType, emptyConfState, newEntry } from "../../raft/types.ts";
import type { ApplyResult, EntryContext } from "../../state/apply/applier.ts";
import { loadConsistentIndex, saveConsistentIndex } from "../../state/apply/consistent-index.ts";
import { encodeRaftRequest, RequestField } from "../../state/apply/raft-request.ts";
import { LeaseClock } from "../../state/lease/lease-clock.ts";
import type { Backend } from "../../state/mvcc/backend.ts";
import type { MemberHost } from "../member-host.ts";
import type { MemberState } from "../member-state.ts";
import { OutcomeHistograms } from "../metrics/outcome-histograms.ts";
import { PendingRequests } from "../raft/pending-requests.ts";
import type { RaftDriver } from "../raft/raft-driver.ts";
import { MemberEffects } from "./apply-effects.ts";
import { type ApplyEffects, ApplyLoop } from "./apply-loop.ts";
import { ClaimedEntries } from "./claimed-entries.ts";

test("a slow entry ends its time slice, and the next entry is applied with a fresh lease time", () => {
  const clock = new HandClock();
  const timesMs: number[] = [];
  const loop = loopWith(clock, {}, ({ nowMs }) => {
    timesMs.push(nowMs);
    clock.advance(300);
    return {};
  });
  loop.apply(threeEntries(), () => undefined);
  assert.deepEqual(timesMs, [0]);
  clock.turn();
  clock.turn();
  assert.deepEqual(timesMs, [0, 300, 600]);
});

test("a multi-step entry takes one step per iteration, finishes before the next entry, and is timed from its first step", () => {
  const clock = new HandClock();
  const applied: string[] = [];
  let turns = 0;
  const effects: Partial<ApplyEffects> = {
    applied: (_request, _payload, tookMs) => applied.push(`took ${tookMs}`),
    advanced: (index) => applied.push(`advanced to ${index}`),
  };
  const loop = loopWith(clock, effects, ({ index }) => {
    clock.advance(1);
    return { isUnfinished: index === 2 && ++turns < 3 };
  });
  let isDone = false;
  loop.apply(threeEntries(), () => {
    isDone = true;
  });
  assert.deepEqual(applied, ["took 1", "advanced to 1"]);
  clock.turn();
  assert.equal(loop.appliedIndex, 1);
  clock.turn();
  assert.deepEqual(applied.slice(2), ["advanced to 1", "took 3", "took 1", "advanced to 3"]);
  assert.ok(isDone);
});

test("quick steps of an entry share one event-loop iteration until the time limit", () => {
  const clock = new HandClock();
  let steps = 0;
  const step = (): Partial<ApplyResult> => {
    clock.advance(0.25);
    return { isUnfinished: ++steps < 20 };
  };
  const loop = loopWith(clock, {}, step, new MemoryBackend(), { writeStepsMs: 2 });
  loop.apply(threeEntries(), () => undefined);
  assert.equal(steps, 8);
  clock.turn();
  assert.equal(steps, 16);
  clock.turn();
  assert.equal(loop.appliedIndex, 3);
});

test("lowering the cluster version forces a snapshot, because older releases cannot read all earlier entries", () => {
  let forced = 0;
  const effects: Partial<ApplyEffects> = { snapshotForced: () => void forced++ };
  loopWith(new HandClock(), effects, ({ index }) => ({ forceSnapshot: index === 2 })).apply(threeEntries(), () => {});
  assert.equal(forced, 1);
});

test("entries replayed from the WAL issue no token and raise no alarm, but new and overwriting entries do", () => {
  const login = encodeRaftRequest(RequestField.Authenticate, new Uint8Array(0), 1n);
  const [grant] = threeEntries();
  for (const [ownEnd, laterTerm] of [
    [2, 1],
    [9, 2],
  ] as const) {
    const seen: string[] = [];
    const apply = ({ index }: EntryContext): Partial<ApplyResult> => {
      seen.push(index % 2 === 1 ? `token ${index}` : `write ${index}`);
      return index % 2 === 1 ? {} : { error: etcdError("NoSpace") };
    };
    const effects = { raiseNoSpace: () => void seen.push("alarm") };
    const loop = loopWith(new HandClock(), effects, apply, undefined, { ownLogEnd: { index: ownEnd, term: 1 } });
    const pair = (index: number, term: number): Entry[] => [
      { ...newEntry(login), index, term },
      { ...grant!, index: index + 1, term },
    ];
    assert.equal(loop.isReplaying, true);
    loop.apply([...pair(1, 1), ...pair(3, laterTerm)], () => undefined);
    assert.deepEqual(seen, ["write 2", "token 3", "write 4", "alarm"]);
    assert.deepEqual([loop.isReplaying, loop.appliedIndex], [false, 4]);
  }
});

test("nothing is applied while the database's commits are lagging", () => {
  const clock = new HandClock();
  const backend = Object.assign(new MemoryBackend(), { isBehind: true });
  const loop = loopWith(clock, {}, () => ({}), backend);
  loop.apply(threeEntries(), () => undefined);
  clock.advance(60_000);
  assert.equal(loop.appliedIndex, 0);
  backend.isBehind = false;
  clock.advance(10);
  assert.equal(loop.appliedIndex, 3);

  backend.isBehind = true;
  loop.apply([{ ...threeEntries()[0]!, index: 4 }], () => undefined);
  assert.equal(clock.timers, 1);
  loop.stop();
  assert.equal(clock.timers, 0);
});

test("a membership change is applied to Raft, unless Raft's pending snapshot already includes it", () => {
  const told: bigint[] = [];
  const member = { logger: SILENT_LOGGER, state: { auth: {}, cluster: {} } } as unknown as MemberHost;
  const driver = {
    node: { pendingSnapshotIndex: 10 },
    applyConfChange: ({ nodeId }: ConfChange) => void told.push(nodeId),
  } as unknown as RaftDriver;
  const effects = new MemberEffects(member, { driver } as ConstructorParameters<typeof MemberEffects>[1]);
  for (const index of [9, 10, 11])
    effects.applyConfChange(
      newConfChange(ConfChangeType.ConfChangeRemoveNode, BigInt(index), new Uint8Array(0)),
      index,
    );
  assert.deepEqual(told, [11n]);
});

test("a leader promotes its lessor at the first entry of its own term, not of an earlier term", () => {
  let promotions = 0;
  const member = {
    isLeader: true,
    leaseClock: new LeaseClock(),
    clock: new HandClock(),
    config: {},
    logger: SILENT_LOGGER,
    node: { basicStatus: () => ({ hardState: { term: 3 } }) },
    reads: { firstCommitInTerm() {} },
    state: { auth: {}, cluster: {}, lessor: { promote: () => promotions++, orderSome: () => true } },
  } as unknown as MemberHost;
  const effects = new MemberEffects(member, { fastElection: {} } as ConstructorParameters<typeof MemberEffects>[1]);
  effects.firstCommitInTerm(2);
  assert.equal(promotions, 0);
  effects.firstCommitInTerm(3);
  assert.equal(promotions, 1);
});

test("watches are rechecked once after a permission may have been revoked, not at every later write", (t) => {
  const check = t.mock.fn();
  const auth = { permissionReductions: 0 };
  const member = {
    logger: SILENT_LOGGER,
    state: { auth, cluster: {} },
    hub: { notify() {} },
    onAuthChange: new Set([check]),
  } as unknown as MemberHost;
  const effects = new MemberEffects(member, {} as ConstructorParameters<typeof MemberEffects>[1]);
  auth.permissionReductions++;
  for (const revision of [2, 3]) effects.notify([], revision);
  assert.equal(check.mock.callCount(), 1);
});

test("entries that the database already has are skipped after a restart, and the consistent index never decreases", () => {
  const backend = new MemoryBackend();
  saveConsistentIndex(backend, 2, 1);
  const applied: number[] = [];
  const apply = ({ index }: EntryContext): Partial<ApplyResult> => {
    applied.push(index);
    return {};
  };
  const loop = loopWith(new HandClock(), {}, apply, backend, { consistentIndex: 2 });
  const stored = threeEntries().map((entry) => {
    loop.apply([{ ...entry, term: entry.index < 3 ? 1 : 2 }], () => undefined);
    const { index, term } = loadConsistentIndex(backend);
    return `${index} in term ${term}`;
  });
  assert.deepEqual(applied, [3]);
  assert.deepEqual(stored, ["2 in term 1", "2 in term 1", "3 in term 2"]);
});

test("a request is not settled by another member's entry with the same request ID suffix", () => {
  const pending = new PendingRequests(1000, new OutcomeHistograms([1]));
  const answers: unknown[] = [];
  pending.add(7, 0, { settle: (response) => void answers.push(response) });
  const apply = ({ index }: EntryContext): Partial<ApplyResult> => ({ response: Uint8Array.of(index) });
  const loop = loopWith(new HandClock(), { responding() {} }, apply, new MemoryBackend(), { pending });
  const entries = [2n, 1n].map((memberId, i) => {
    const grant = encodeRaftRequest(RequestField.LeaseGrant, new Uint8Array(0), (memberId << 48n) | 7n);
    return { ...newEntry(grant), index: i + 1, term: 1 };
  });
  loop.apply(entries, () => undefined);
  assert.deepEqual(answers, [Uint8Array.of(2)]);
});

test("a membership change gets its response from its own entry, after Raft knows that it is applied", () => {
  const pending = new PendingRequests(1000, new OutcomeHistograms([1]));
  const told: string[] = [];
  pending.add(7, 0, { settle: () => void told.push("answer") });
  const effects = { applyConfChange: emptyConfState, membershipChanged() {} };
  const loop = loopWith(new HandClock(), effects, () => ({}), new MemoryBackend(), { pending });
  for (const [i, memberId] of [2n, 1n].entries()) {
    const data = ConfChangeCodec.encode({ id: (memberId << 48n) | 7n });
    const entry = { ...newEntry(data), type: EntryType.EntryConfChange, index: i + 1, term: 1 };
    loop.apply([entry], () => told.push(`applied ${entry.index}`));
  }
  assert.deepEqual(told, ["applied 1", "applied 2", "answer"]);
});

/** A member whose consistent index is three entries beyond its WAL, and whose request 7 is pending. */
function claimingLoop() {
  const pending = new PendingRequests(1000, new OutcomeHistograms([1]));
  pending.add(7, 0, { settle() {} });
  const consistent = { index: 3, term: 1 };
  const claimed = new ClaimedEntries({ databasePath: "db", consistent, clusterVersion: undefined, lastLogIndex: 0 });
  const failures: Error[] = [];
  const clock = new HandClock();
  const backend = new MemoryBackend();
  saveConsistentIndex(backend, 3, 1);
  const effects = { failed: (error: Error) => void failures.push(error) };
  const loop = loopWith(clock, effects, () => ({}), backend, { pending, claimed, consistentIndex: 3 });
  const apply = (index: number, memberId: bigint, suffix: bigint): void => {
    const grant = encodeRaftRequest(RequestField.LeaseGrant, new Uint8Array(0), (memberId << 48n) | suffix);
    loop.apply([{ ...newEntry(grant), index, term: 1 }], () => undefined);
    clock.turn();
  };
  return { loop, backend, failures, apply };
}

test("the apply loop stops permanently if the database claims an entry of a pending request, and skips other claimed entries", () => {
  const { loop, failures, apply } = claimingLoop();
  apply(1, 2n, 7n);
  apply(2, 1n, 8n);
  assert.deepEqual([loop.appliedIndex, failures.length], [2, 0]);
  apply(3, 1n, 7n);
  apply(4, 1n, 9n);
  assert.deepEqual([loop.appliedIndex, failures.length], [2, 1]);
});

test("a database from the leader may contain the entry of a pending request", () => {
  const { loop, backend, failures, apply } = claimingLoop();
  const state = { backend, header: { raftTerm: 1 } } as unknown as MemberState;
  loop.restored(state, { index: 2, term: 1, confState: emptyConfState() });
  apply(3, 1n, 7n);
  assert.deepEqual([loop.appliedIndex, failures], [3, []]);
});

function loopWith(
  clock: HandClock,
  effects: Partial<ApplyEffects>,
  apply: (entry: EntryContext) => Partial<ApplyResult>,
  backend: Backend = new MemoryBackend(),
  options: Partial<ConstructorParameters<typeof ApplyLoop>[0]> = {},
): ApplyLoop {
  const applier = {
    apply: (_request: unknown, _payload: unknown, _wanted: boolean, entry: EntryContext) => ({
      events: [],
      ...apply(entry),
    }),
  };
  const cluster = { refuse() {}, apply() {} };
  const state = { applier, backend, cluster, alarms: { isRaised: () => false }, header: { raftTerm: 1 }, memberId: 1n };
  return new ApplyLoop({
    leaseClock: new LeaseClock(),
    clock,
    logger: SILENT_LOGGER,
    effects: { applied() {}, advanced() {}, ...effects } as unknown as ApplyEffects,
    pending: new PendingRequests(1000, new OutcomeHistograms([1])),
    state: state as unknown as MemberState,
    applied: { index: 0, term: 1, confState: emptyConfState() },
    consistentIndex: 0,
    writeStepsMs: 0,
    ...options,
  });
}

function threeEntries(): Entry[] {
  const grant = encodeRaftRequest(RequestField.LeaseGrant, LeaseGrantRequest.encode({ ttl: 2 }), 1n);
  return [1, 2, 3].map((index) => ({ ...newEntry(grant), index, term: 1 }));
}
