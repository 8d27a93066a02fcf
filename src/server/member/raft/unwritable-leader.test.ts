import assert from "node:assert/strict";
import { test } from "node:test";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { ProgressState } from "../../../core/raft/tracker/progress.ts";
import { NONE } from "../../../core/raft/types.ts";
import { SILENT_LOGGER } from "../../../io/logger.ts";
import type { MemberHost } from "../member-host.ts";
import { LateFollowers, UnwritableLeader } from "./unwritable-leader.ts";

/**
 * Member 1, whose WAL is stalled at entry 5, and the members that it has asked to take over. The other members have
 * written up to `written`.
 */
function leaderWhen(written: number) {
  const members = [1n, 2n, 3n].map((id) => ({
    id,
    match: id === 1n ? 5 : written,
    next: written + 1,
    state: ProgressState.StateReplicate,
  }));
  const asked: bigint[] = [];
  const member = {
    memberId: 1n,
    isLeader: true,
    config: { heartbeatIntervalMs: 100, electionTicks: 10 },
    logger: SILENT_LOGGER,
    node: {
      basicStatus: () => ({ hardState: { commit: written }, leadTransferee: asked.at(-1) ?? NONE }),
      withProgress: members.forEach.bind(members),
    },
    state: { backend: { stallMs: () => 0 }, cluster: { votingMembers: () => members } },
    damage: { current: undefined },
    peers: { activeSinceMs: () => 0 },
    transferLeader: (id: bigint) => void asked.push(id),
  };
  return { leader: new UnwritableLeader(member as unknown as MemberHost), members, asked };
}

function askedWhen(written: number): bigint[] {
  const { leader, asked } = leaderWhen(written);
  for (const stallMs of [1000, 1100, 1200]) leader.tick(stallMs, false);
  return asked;
}

test("a leader with a stalled WAL tries one voter at a time, and only voters that have written more than the leader", () => {
  assert.deepEqual([askedWhen(6), askedWhen(5)], [[2n], []]);
});

test("a voter that was slow itself is tried only once the leader's stall has reached the request timeout", () => {
  const { leader, members, asked } = leaderWhen(6);
  const others = members.slice(1);
  for (const other of others) other.match = 5;
  for (let i = 0; i < 6; i++) leader.tick(0, false);
  for (const other of others) other.match = 6;
  leader.tick(6900, false);
  assert.deepEqual(asked, []);
  leader.tick(7000, false);
  assert.deepEqual(asked, [2n]);
});

/** Tracks member 2, which counts as late after 500 ms. It has been sent entry 5, and has written up to `match`. */
function followed() {
  const late = new LateFollowers(500);
  const run = (ms: number, match: number, isLeader = true): void => {
    const progress = [{ id: 2n, match, next: 6 }];
    const node = { withProgress: progress.forEach.bind(progress) } as unknown as RawNode;
    for (let i = 0; i < ms / 100; i++) late.tick(node, isLeader, 100);
  };
  return { run, wasLate: () => late.wasLate(2n, 7000) };
}

test("a follower that leaves an entry unacknowledged counts as late, until it has kept up for a while", () => {
  const { run, wasLate } = followed();
  run(500, 4);
  assert.equal(wasLate(), false);
  run(100, 4);
  run(6900, 5);
  assert.equal(wasLate(), true);
  run(100, 5);
  assert.equal(wasLate(), false);
});

test("the time in which another member led does not make a follower late", () => {
  const { run, wasLate } = followed();
  run(100, 4);
  run(1000, 4, false);
  run(100, 4);
  assert.equal(wasLate(), false);
});
