/**
 * The promise of docs/guide/follow.md: whatever happens to the standby, the source's load is bounded, and nothing stays
 * open.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { CompactionRequest, PutRequest } from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { DISK_OPERATIONS } from "../disk-operations.ts";
import { FollowWorld } from "./follow-world.ts";

const RUN_MS = 150_000;
/** The size that the source reports: one read for every 25 s, and 10 s for a snapshot. */
const DATABASE_BYTES = 50e6;
const READ_MS = 25_000;
const RESTART_MS = 5000;

/** `strike` comes in the middle of each snapshot, and after `quietMs` without one. */
interface Fault {
  readonly quietMs: number;
  strike(world: FollowWorld): void;
}

function cutFor(world: FollowWorld, ms: number): void {
  if (world.isCut) return;
  world.isCut = true;
  world.world.setTimer(ms, () => (world.isCut = false));
}

const FAULTS: Record<string, Fault> = {
  "is frozen": {
    quietMs: 70_000,
    strike({ standby: { process }, world }) {
      process.stop();
      world.setTimer(55_000, () => process.continue());
    },
  },
  "is killed in a loop": { quietMs: RESTART_MS, strike: (world) => world.restartStandby() },
  "loses power": {
    quietMs: 20_000,
    strike(world) {
      world.powerless.add(world.standby.process);
      world.restartStandby();
    },
  },
  "has a disk that hangs": {
    quietMs: 70_000,
    strike: ({ standby }) => standby.disk.inject({ operations: DISK_OPERATIONS, stallMs: 55_000, times: 2 }),
  },
  "has a full disk": {
    quietMs: 40_000,
    strike({ standby, world }) {
      standby.disk.capacityBytes = standby.disk.usedBytes;
      world.setTimer(25_000, () => (standby.disk.capacityBytes = Infinity));
    },
  },
  "cannot store a snapshot": {
    quietMs: 70_000,
    strike: ({ standby }) => standby.disk.inject({ operations: ["write"], path: "snap/tmp", code: "EIO" }),
  },
  "is cut off": { quietMs: 70_000, strike: (world) => cutFor(world, 50_000) },
  "has a flapping link": { quietMs: 8000, strike: (world) => cutFor(world, 600) },
};

/** A source that writes every second, and keeps 20 s of history. The standby has a copy for odd seeds. */
async function busyWorld(seed: number): Promise<{ world: FollowWorld; stopLoad(): void }> {
  const world = new FollowWorld(seed);
  await world.startSources();
  for (let i = 0; i < 4; i++) await world.put(`large${i}`, "v".repeat(20_000));
  if (seed % 2 === 1) {
    world.startStandby();
    await world.untilEqual();
    world.standby.kill();
  }
  let seconds = 0;
  const load = world.world.setRepeating(1000, () => {
    void world.propose(RequestField.Put, PutRequest.encode({ key: utf8("small"), value: utf8(`${++seconds}`) }));
    const revision = world.leader!.state.store.revision - 20;
    if (seconds % 10 === 0 && seconds > 20)
      void world.propose(RequestField.Compaction, CompactionRequest.encode({ revision }));
  });
  await world.world.run(31_000);
  Object.assign(world, { stockBytes: DATABASE_BYTES, bytesPerMs: 200 });
  world.meter.calls = [];
  world.startStandby();
  return { world, stopLoad: () => load.cancel() };
}

async function endure(world: FollowWorld, faults: readonly Fault[]): Promise<void> {
  const dueMs = faults.map(({ quietMs }) => world.world.now() + quietMs);
  world.onServed = ({ method }) => {
    // Each fault skips some snapshots, so that the other fault can hit them.
    for (const i of dueMs.keys()) if (method === "Snapshot" && world.random.chance(0.7)) dueMs[i] = 0;
  };
  for (const endMs = world.world.now() + RUN_MS; world.world.now() < endMs; await world.world.run(100)) {
    // As a supervisor does.
    if (world.standby.end !== undefined) world.restartStandby();
    for (const [i, fault] of faults.entries()) {
      if (world.world.now() < dueMs[i]!) continue;
      dueMs[i] = world.world.now() + fault.quietMs;
      fault.strike(world);
    }
  }
  world.onServed = undefined;
}

function assertBounded({ meter }: FollowWorld, losesPower: boolean): void {
  const atMost = (what: string, value: number, bound: number): void =>
    assert.ok(Math.round(value * 100) / 100 <= bound, `${what}: ${value} > ${bound}`);
  const snapshots = meter.of("Snapshot");
  const openMs = snapshots.map(({ openedMs, closedMs }) => closedMs! - openedMs);
  const snapshotReads = snapshots.reduce((sum, { isComplete }) => sum + (isComplete ? 1 : 0.25), 0);
  atMost("whole reads", snapshotReads + meter.keyReads + meter.of("HashKV").length / 4, 4 + RUN_MS / READ_MS);
  atMost("snapshots", snapshots.length, 4 + RUN_MS / 30_000);
  // A short pause of the standby may pass for a slow link once.
  atMost("the longest snapshot", Math.max(0, ...openMs), 15_000);
  atMost(
    "the time in snapshots",
    openMs.reduce((sum, ms) => sum + ms, 0),
    // After a restart the standby assumes that its snapshot stream is closed, but the source has not noticed.
    20_000 + 15_000 + RUN_MS / (losesPower ? 3 : 5),
  );
  atMost("the longest watch", Math.max(0, ...meter.of("Watch").map((call) => call.closedMs! - call.openedMs)), 45_000);
  // The snapshot streams of a standby that has lost power stay open until their deadlines.
  atMost("snapshots at once", meter.concurrency("Snapshot"), 4);
  // One for each restart within a deadline, and one being renewed.
  atMost("watches at once", meter.concurrency("Watch"), 45_000 / RESTART_MS + 2);
  atMost("calls a second", meter.calls.length / (RUN_MS / 1000), 15);
  assert.deepEqual(
    meter.calls.filter(({ timeoutMs }) => timeoutMs === undefined),
    [],
    "every call has a deadline",
  );
}

const names = Object.keys(FAULTS);
const pairs = names.flatMap((first, i) => names.slice(i + 1).map((second) => [first, second] as const));
const firstSeed = Number(process.env.SIM_SEED ?? 1);

for (const [i, pair] of pairs.entries())
  test(`the source's load is bounded while the standby ${pair.join(" and ")} (SIM_SEED=${firstSeed})`, async () => {
    const { world, stopLoad } = await busyWorld(firstSeed + i);
    await endure(
      world,
      pair.map((name) => FAULTS[name]!),
    );
    assert.ok(
      world.meter.of("Snapshot").length + world.meter.keyReads > 0,
      "the standby has asked for something large",
    );
    stopLoad();
    // The standby loses power, without closing its connections.
    world.powerless.add(world.standby.process);
    world.standby.kill();
    await world.world.run(60_000);
    assert.deepEqual(world.meter.open, []);
    assert.equal(world.leader!.hub.streamCount, 0);
    assertBounded(world, pair.includes("loses power"));
    world.standby.disk.capacityBytes = Infinity;
    world.startStandby();
    await world.untilEqual();
  });
