import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, HandClock } from "../../../../test/support/fake-call.ts";
import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { newConfChange } from "../../raft/conf-change.ts";
import { ConfChangeType } from "../../raft/types.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import { memoryBudget } from "../config/memory-budget.ts";
import { OutcomeHistograms } from "../metrics/outcome-histograms.ts";
import { PendingRequests, type RequestCall } from "./pending-requests.ts";
import { Proposer } from "./proposer.ts";
import type { RaftDriver } from "./raft-driver.ts";
import { RequestIdGenerator } from "./request-id.ts";

test("a request that is cancelled before there is a leader fails then, and is recorded with the time that its caller waited", () => {
  const seconds = new OutcomeHistograms<string>([1, 10]);
  let nowMs = 0;
  let suffix = 0;
  const proposer = new Proposer({
    driver: { propose: (_data: Uint8Array, id: number) => void (suffix = id) } as unknown as RaftDriver,
    pending: new PendingRequests(7000, seconds),
    ids: new RequestIdGenerator(1n, 0),
    clock: { now: () => nowMs } as Clock,
    requestBytesMax: 1000,
    windowLimits: memoryBudget(2 ** 31),
    priorityRequests: false,
    applyLag: () => 0,
    refusal: () => undefined,
  });
  const ends: (string | undefined)[] = [];
  const caller = {
    abandoned: false,
    settle: (_: unknown, error: EtcdError | undefined): void => void ends.push(error?.kind),
  };
  proposer.propose(RequestField.Put, new Uint8Array(1), undefined, caller);
  assert.equal(proposer.cancelIfUnwanted(suffix), false);
  nowMs = 500;
  caller.abandoned = true;
  for (let i = 0; i < 2; i++) assert.equal(proposer.cancelIfUnwanted(suffix), true);
  assert.deepEqual([ends, proposer.pending, proposer.failed], [["Canceled"], 0, 1]);
  const observed = [...seconds].map(({ kind, success, histogram }) => [kind, success, histogram.sum]);
  assert.deepEqual(observed, [["Put", false, 0.5]]);
});

test("requests are rejected if they are too large or too many entries are unapplied, with a higher limit for lease revocations", () => {
  let lag = 0;
  let proposed = 0;
  const proposer = new Proposer({
    driver: { propose: () => void proposed++ } as unknown as RaftDriver,
    pending: new PendingRequests(7000, new OutcomeHistograms<string>([1])),
    ids: new RequestIdGenerator(1n, 0),
    clock: { now: () => 0 } as Clock,
    requestBytesMax: 1000,
    windowLimits: memoryBudget(2 ** 31),
    priorityRequests: true,
    applyLag: () => lag,
    refusal: () => undefined,
  });
  const outcome = (field: RequestField, bytes: number): string | undefined => {
    let kind: string | undefined = "proposed";
    const settle = (_: unknown, error: EtcdError | undefined): void => void (kind = error?.kind);
    proposer.propose(field, new Uint8Array(bytes), undefined, { settle });
    return kind;
  };
  assert.equal(outcome(RequestField.Put, 900), "proposed");
  assert.equal(outcome(RequestField.Put, 1000), "RequestTooLarge");
  lag = 5000;
  assert.equal(outcome(RequestField.Put, 1), "proposed");
  lag = 5001;
  assert.equal(outcome(RequestField.Put, 1), "RequestTooManyRequests");
  assert.equal(outcome(RequestField.LeaseRevoke, 1), "proposed");
  lag = 10_001;
  assert.equal(outcome(RequestField.LeaseRevoke, 1), "RequestTooManyRequests");
  assert.equal(proposed, 3);
});

test("a large write is queued by its call's deadline and connection, and lease checkpoints keep their order", () => {
  const pending = new PendingRequests(7000, new OutcomeHistograms<string>([1]));
  const inFlight: number[] = [];
  let nowMs = 0;
  const proposer = new Proposer({
    driver: { propose: (_data: Uint8Array, id: number) => void inFlight.push(id) } as unknown as RaftDriver,
    pending,
    ids: new RequestIdGenerator(1n, 0),
    clock: { now: () => nowMs } as Clock,
    requestBytesMax: 1000,
    windowLimits: { proposalWindowBytes: 1, waitingProposalBytes: 1_000_000 },
    priorityRequests: false,
    applyLag: () => 0,
    refusal: () => undefined,
  });
  const order: string[] = [];
  const propose = (name: string, call?: RequestCall, field: RequestField = RequestField.Put): void =>
    proposer.propose(field, new Uint8Array(100), undefined, { call, settle: () => void order.push(name) });
  propose("first");
  propose("late", { deadlineMs: 150 });
  propose("second");
  propose("third");
  propose("other connection", new FakeCall(), RequestField.Txn);
  propose("checkpoint", undefined, RequestField.LeaseCheckpoint);
  while (inFlight.length > 0) {
    nowMs += 100;
    for (const suffix of inFlight.splice(0)) pending.take(suffix)!.request.settle(undefined, undefined);
    proposer.applied();
  }
  assert.deepEqual(order, ["first", "checkpoint", "second", "other connection", "third", "late"]);
});

test("a large write that finds the queue full, and a write that Raft drops, fail at once and are no longer pending", () => {
  let suffix = 0;
  const proposer = new Proposer({
    driver: { propose: (_data: Uint8Array, id: number) => void (suffix = id) } as unknown as RaftDriver,
    pending: new PendingRequests(7000, new OutcomeHistograms<string>([1])),
    ids: new RequestIdGenerator(1n, 0),
    clock: { now: () => 0 } as Clock,
    requestBytesMax: 1000,
    windowLimits: { proposalWindowBytes: 1, waitingProposalBytes: 1 },
    priorityRequests: false,
    applyLag: () => 0,
    refusal: () => undefined,
  });
  const ends: string[] = [];
  for (const name of ["proposed", "waiting", "too many"]) {
    const settle = (_: unknown, error: EtcdError | undefined): void => void ends.push(`${name}: ${error?.message}`);
    proposer.propose(RequestField.Put, new Uint8Array(100), undefined, { settle });
  }
  proposer.dropped(suffix);
  assert.deepEqual(ends, ["too many: etcdserver: too many requests", "proposed: raft proposal dropped"]);
  assert.equal(proposer.pending, 1);
});

/** A proposer with windows of 3200 bytes, and the proposals that it has passed to Raft. */
function proposerWith(options: Partial<ConstructorParameters<typeof Proposer>[0]>) {
  const proposed: number[] = [];
  const propose = (_what: unknown, suffix: number): void => void proposed.push(suffix);
  const pending = new PendingRequests(7000, new OutcomeHistograms<string>([1]));
  const clock = new HandClock();
  const proposer = new Proposer({
    driver: { propose, proposeConfChange: propose } as unknown as RaftDriver,
    pending,
    ids: new RequestIdGenerator(1n, 0),
    clock,
    requestBytesMax: 1000,
    windowLimits: { proposalWindowBytes: 3200, waitingProposalBytes: 1_000_000 },
    priorityRequests: false,
    applyLag: () => 0,
    refusal: () => undefined,
    ...options,
  });
  return { proposer, proposed, pending, clock };
}

test("writes waiting in either window are submitted when earlier writes are applied or presumed lost", () => {
  for (const bytes of [50, 500])
    for (const isLost of [false, true]) {
      const { proposer, proposed, pending, clock } = proposerWith({});
      for (let i = 0; i < 100; i++)
        proposer.propose(RequestField.Put, new Uint8Array(bytes), undefined, { settle: () => undefined });
      const first = proposed.splice(0);
      if (isLost) {
        clock.advance(2500);
        proposer.tick(() => etcdError("Timeout"));
      } else {
        for (const suffix of first) pending.take(suffix);
        proposer.applied();
      }
      assert.ok(proposed.length > 0, `${bytes} bytes, lost: ${isLost}`);
    }
});

test("without the feature gate, a lease revocation is rejected like any other request", async () => {
  const { proposer, proposed } = proposerWith({ applyLag: () => 5001 });
  const refused = proposer.request(RequestField.LeaseRevoke, new Uint8Array(1));
  assert.deepEqual(proposed, []);
  await assert.rejects(refused, { kind: "RequestTooManyRequests" });
});

test("a member that rejects writes also rejects membership changes", async () => {
  const { proposer, proposed } = proposerWith({ refusal: () => etcdError("Stopped") });
  const refused = proposer.changeMembership(newConfChange(ConfChangeType.ConfChangeRemoveNode, 2n, new Uint8Array(0)));
  assert.deepEqual(proposed, []);
  await assert.rejects(refused, { kind: "Stopped" });
});

test("the latency of small writes determines how much of a burst of large writes is proposed at once", () => {
  const burstAfter = (...writes: { bytes: number; tookMs: number }[]): number => {
    const windowLimits = { proposalWindowBytes: 32_000, waitingProposalBytes: 10_000_000 };
    const { proposer, proposed, pending, clock } = proposerWith({ requestBytesMax: 10_000, windowLimits });
    const put = (bytes: number): void =>
      proposer.propose(RequestField.Put, new Uint8Array(bytes), undefined, { settle: () => undefined });
    for (const { bytes, tookMs } of writes) {
      put(bytes);
      clock.advance(tookMs);
      pending.take(proposed.pop()!);
      proposer.applied();
    }
    for (let i = 0; i < 100; i++) put(8000);
    return proposed.length;
  };
  const near = { bytes: 1, tookMs: 2 };
  const far = { bytes: 1, tookMs: 100 };
  assert.equal(burstAfter(near), 4);
  assert.equal(burstAfter(far), 50);
  assert.equal(burstAfter(near, { bytes: 1, tookMs: 900 }), 4, "one stall");
  assert.equal(burstAfter(near, ...Array(9).fill({ bytes: 8000, tookMs: 900 })), 4, "a narrow link");
  assert.equal(burstAfter(near, ...Array(6).fill(far)), 50, "the cluster has got distant members");
  assert.equal(burstAfter(far, near), 4);
});
