import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { ReadIndexRounds } from "./read-index.ts";

function rounds(): { reads: ReadIndexRounds; results: (string | undefined)[]; add: () => void } {
  let id = 100;
  const reads = new ReadIndexRounds({ timeoutMs: 7000, nextId: () => ++id });
  const results: (string | undefined)[] = [];
  return {
    reads,
    results,
    add: () => reads.add((error: EtcdError | undefined) => results.push(error?.kind ?? "served")),
  };
}

test("reads of one event-loop iteration share one round", () => {
  const { reads, results, add } = rounds();
  add();
  add();
  assert.equal(reads.takeRequest(0), 101);
  assert.equal(reads.takeRequest(0), -1);
  reads.confirm(101, 5);
  assert.equal(reads.applied(4), false);
  assert.deepEqual(results, []);
  assert.equal(reads.applied(5), true);
  assert.deepEqual(results, ["served", "served"]);
  assert.equal(reads.idle, true);
});

test("a read that arrives during a round waits for the next round", () => {
  const { reads, results, add } = rounds();
  add();
  reads.takeRequest(0);
  add();
  reads.confirm(101, 1);
  reads.applied(1);
  assert.deepEqual(results, ["served"]);
  assert.equal(reads.takeRequest(1), 102);
  reads.confirm(102, 1);
  reads.applied(1);
  assert.deepEqual(results, ["served", "served"]);
});

test("a response to an older round releases no reads", () => {
  const { reads, results, add } = rounds();
  add();
  reads.takeRequest(0);
  assert.equal(reads.confirm(99, 1), false);
  assert.equal(reads.applied(10), false);
  assert.deepEqual(results, []);
  assert.equal(reads.counters.slowReadIndexes, 1);
});

test("the request is resent at once to a new leader, unless the round already has its read index", () => {
  const { reads, results, add } = rounds();
  add();
  assert.equal(reads.takeRequest(0), 101);
  reads.leaderChanged();
  assert.equal(reads.takeRequest(10), 102);
  reads.confirm(102, 3);
  reads.leaderChanged();
  assert.equal(reads.takeRequest(20), -1);
  reads.applied(3);
  assert.deepEqual(results, ["served"]);
  assert.equal(reads.counters.readIndexesFailed, 1);
});

test("the request is resent every 500 ms, a response to any attempt counts, and the round fails after the timeout", () => {
  const { reads, results, add } = rounds();
  add();
  assert.equal(reads.takeRequest(0), 101);
  assert.equal(reads.tick(499, true), undefined);
  assert.equal(reads.tick(500, true), "retrying");
  assert.equal(reads.takeRequest(500), 102);
  assert.equal(reads.confirm(101, 2), true);
  reads.applied(2);
  assert.deepEqual(results, ["served"]);
  add();
  reads.takeRequest(1000);
  reads.tick(8000, false);
  assert.deepEqual(results, ["served", "Timeout"]);
});

test("the first commit of a term sends the request again", () => {
  const { reads, add } = rounds();
  add();
  reads.takeRequest(0);
  reads.firstCommitInTerm();
  assert.equal(reads.takeRequest(1), 102);
});

test("without a leader, a round that waits for entries times out, and so do the reads queued after it", () => {
  const { reads, results, add } = rounds();
  add();
  reads.takeRequest(0);
  reads.confirm(101, 9);
  add();
  assert.equal(reads.tick(60_000, true), undefined);
  assert.deepEqual(results, []);
  assert.equal(reads.tick(60_100, false), "timed out");
  assert.deepEqual(results, ["Timeout"]);
  assert.equal(reads.takeRequest(60_100), 102);
  reads.tick(67_100, false);
  assert.deepEqual(results, ["Timeout", "Timeout"]);
  assert.equal(reads.idle, true);
});

test("cancelled reads are released before their round finishes", () => {
  const { reads } = rounds();
  const settled: string[] = [];
  const calls = ["a", "b", "c"].map((name) => ({ name, cancelled: false }));
  const add = (call: (typeof calls)[number]): void => reads.add(() => settled.push(call.name), call);
  add(calls[0]!);
  add(calls[1]!);
  reads.takeRequest(0);
  add(calls[2]!);
  reads.dropCancelled();
  assert.deepEqual(settled, []);
  calls[1]!.cancelled = true;
  calls[2]!.cancelled = true;
  reads.dropCancelled();
  assert.deepEqual(settled, ["c", "b"]);
  reads.confirm(101, 1);
  reads.applied(1);
  assert.deepEqual(settled, ["c", "b", "a"]);
  assert.equal(reads.idle, true);
});
