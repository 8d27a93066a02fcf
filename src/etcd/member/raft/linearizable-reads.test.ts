import assert from "node:assert/strict";
import { test } from "node:test";
import type { Logger } from "../../../base/io/logger.ts";
import { LinearizableReads } from "./linearizable-reads.ts";
import type { RaftDriver } from "./raft-driver.ts";
import { readContextId } from "./read-index.ts";
import { RequestIdGenerator } from "./request-id.ts";

/** The reads of a member whose Raft node has `own` as its own read index, and whose applied index is `applied`. */
function readsAt(at: { own: number; applied: number }): {
  reads: LinearizableReads;
  asked: Uint8Array[];
  served: string[];
  lines: string[];
  /** Runs the driver once, if a run was scheduled. */
  turn: () => void;
} {
  const asked: Uint8Array[] = [];
  const served: string[] = [];
  const lines: string[] = [];
  let isScheduled = false;
  const driver = {
    node: { ownReadIndex: () => at.own, leader: 2n },
    readIndex: (context: Uint8Array) => void asked.push(context),
    schedule: () => void (isScheduled = true),
  } as unknown as RaftDriver;
  const ids = new RequestIdGenerator(0xffffn, 0);
  const logger = { warn: (line: string) => void lines.push(line) } as unknown as Logger;
  const appliedIndex = (): number => at.applied;
  const reads = new LinearizableReads({ driver, logger, appliedIndex, timeoutMs: 1000, ids });
  const turn = (): void => {
    if (!isScheduled) return;
    isScheduled = false;
    reads.sendRequest(0);
  };
  return { reads, asked, served, lines, turn };
}

test("a sole voter serves a read at once, provided that all committed entries are applied", () => {
  const at = { own: 7, applied: 7 };
  const { reads, asked, served } = readsAt(at);
  reads.add((error) => served.push(error?.kind ?? "first"));
  assert.deepEqual(served, ["first"]);
  at.own = 8;
  reads.add((error) => served.push(error?.kind ?? "second"));
  assert.deepEqual(served, ["first"]);
  reads.sendRequest(0);
  assert.equal(asked.length, 1);
  reads.confirmed(asked[0]!, 8);
  assert.deepEqual(served, ["first"]);
  reads.applied(8);
  assert.deepEqual(served, ["first", "second"]);
});

test("with other voters every read waits for Raft's response, and a stopped member serves no reads", () => {
  const { reads, asked, served } = readsAt({ own: -1, applied: 100 });
  reads.add((error) => served.push(error?.kind ?? "read"));
  assert.equal(served.length, 0);
  reads.sendRequest(0);
  assert.equal(readContextId(asked[0]!), 1);
  reads.stop();
  reads.add((error) => served.push(error?.kind ?? "read"));
  assert.deepEqual(served, ["Stopped", "Stopped"]);
});

test("missing and late ReadIndex responses are logged with etcd's messages", () => {
  const { reads, asked, served, lines } = readsAt({ own: -1, applied: 100 });
  reads.add((error) => served.push(error?.kind ?? "read"));
  reads.sendRequest(0);
  for (const nowMs of [400, 500]) reads.tick(nowMs);
  reads.sendRequest(500);
  reads.tick(1000);
  assert.deepEqual(served, ["Timeout"]);
  reads.add((error) => served.push(error?.kind ?? "read"));
  reads.sendRequest(1000);
  reads.confirmed(asked[0]!, 9);
  assert.deepEqual(lines, [
    "waiting for ReadIndex response took too long, retrying",
    "timed out waiting for read index response (local node might have slow network)",
    "ignored out-of-date read index response; local node read indexes queueing up and waiting to be in sync with leader",
  ]);
});

test("a ReadIndex request is sent without waiting for a tick after a leader change, a term's first commit, or the previous round", () => {
  const { reads, asked, turn } = readsAt({ own: -1, applied: 100 });
  const read = (): void => reads.add(() => undefined);
  const steps = [
    read,
    () => reads.leaderChanged(),
    () => reads.firstCommitInTerm(),
    read,
    () => reads.confirmed(asked[0]!, 100),
  ];
  const requests = steps.map((step) => {
    step();
    turn();
    return asked.length;
  });
  assert.deepEqual(requests, [1, 2, 3, 3, 4]);
});

test("a read that is still queued when the member stops is rejected", () => {
  const { reads, served } = readsAt({ own: -1, applied: 100 });
  reads.add((error) => served.push(error?.kind ?? "read"));
  reads.stop();
  assert.deepEqual(served, ["Stopped"]);
});
