import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { AutoCompactionPolicy } from "../config/compaction-policy.ts";
import { AutoCompaction } from "./auto-compaction.ts";

function setup(policy: AutoCompactionPolicy) {
  const clock = new HandClock();
  const state: { rev: number; leader: boolean; compacted: number[]; fail?: Error; end?: Promise<void> } = {
    rev: 1,
    leader: true,
    compacted: [],
  };
  const compaction = new AutoCompaction({
    policy,
    clock,
    logger: SILENT_LOGGER,
    target: {
      revision: () => state.rev,
      isLeader: () => state.leader,
      compact: (revision) => {
        state.compacted.push(revision);
        return state.fail ? Promise.reject(state.fail) : (state.end ?? Promise.resolve());
      },
    },
  });
  compaction.start();
  const advance = async (ms: number): Promise<void> => {
    for (const end = clock.now() + ms; clock.now() < end; await Promise.resolve()) clock.advance(60_000);
  };
  return { advance, state, compaction };
}

test("periodic compaction keeps one retention period and then runs once an hour", async () => {
  const { advance, state } = setup({ mode: "periodic", retentionMs: 2 * 3_600_000 });
  for (let minute = 0; minute < 240; minute++) {
    state.rev = minute + 1;
    await advance(60_000);
  }
  assert.equal(state.compacted.length, 3);
  assert.equal(state.compacted[0], 1);
  // Each run compacts to the revision that was current two hours earlier.
  assert.ok(Math.abs(state.compacted[1]! - 60) <= 7, String(state.compacted));
});

test("periodic compaction does nothing on a follower and nothing when no revision was added", async () => {
  const { advance, state } = setup({ mode: "periodic", retentionMs: 600_000 });
  state.leader = false;
  await advance(3_600_000);
  assert.deepEqual(state.compacted, []);
  state.leader = true;
  await advance(3_600_000);
  assert.deepEqual(state.compacted, [1]);
});

test("revision compaction keeps the newest revisions, and an already compacted revision counts as done", async () => {
  const { advance, state } = setup({ mode: "revision", retentionRevisions: 10 });
  state.rev = 5;
  await advance(300_000);
  assert.deepEqual(state.compacted, []);
  state.rev = 100;
  state.fail = etcdError("Compacted");
  await advance(300_000);
  await advance(300_000);
  assert.deepEqual(state.compacted, [90]);
});

test("a failed compaction is retried", async () => {
  const { advance, state } = setup({ mode: "revision", retentionRevisions: 10 });
  state.rev = 100;
  state.fail = new Error("no leader");
  await advance(300_000);
  await advance(300_000);
  assert.deepEqual(state.compacted, [90, 90]);
});

test("a retention period below an hour is also the compaction interval, and exactly that much history is kept", async () => {
  const { advance, state } = setup({ mode: "periodic", retentionMs: 600_000 });
  for (let minute = 1; minute <= 40; minute++) {
    state.rev = minute;
    await advance(60_000);
  }
  // Eleven samples are kept, and each is taken after the check. So minute 20 compacts to the sample of minute 9.
  assert.deepEqual(state.compacted, [1, 9, 19, 29]);
});

test("only the leader compacts, one compaction at a time, never to revision 0, and not after the job has stopped", async () => {
  const { advance, state, compaction } = setup({ mode: "revision", retentionRevisions: 10 });
  const after = async (change: Partial<typeof state>): Promise<number[]> => {
    Object.assign(state, change);
    await advance(300_000);
    return state.compacted.splice(0);
  };
  assert.deepEqual(await after({ rev: 10 }), []);
  assert.deepEqual(await after({ rev: 20, leader: false }), []);
  const end = Promise.withResolvers<void>();
  assert.deepEqual(await after({ leader: true, end: end.promise }), [10]);
  assert.deepEqual(await after({ rev: 30 }), []);
  end.resolve();
  assert.deepEqual(await after({}), [20]);
  compaction.stop();
  assert.deepEqual(await after({ rev: 40 }), []);
});

test("only the Compacted error counts as success, and later compactions continue from that revision", async () => {
  const { advance, state } = setup({ mode: "revision", retentionRevisions: 10 });
  for (const [rev, kind] of [
    [100, "NoLeader"],
    [100, "Compacted"],
    [200, "Compacted"],
  ] as const) {
    Object.assign(state, { rev, fail: etcdError(kind) });
    await advance(360_000);
  }
  assert.deepEqual(state.compacted, [90, 90, 190]);
});
