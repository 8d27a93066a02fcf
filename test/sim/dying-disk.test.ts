/**
 * An embedded member on a disk that fails at each operation of a start, a short script and a stop in turn. The member
 * must release every file and timer, or its host program could neither restart it nor exit.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { LeaseGrantRequest, PutRequest } from "../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { DISK_OPERATIONS, type DiskFault } from "./disk-operations.ts";
import { checkSame, laggingFollower } from "./lagging-follower.ts";
import { runLife } from "./life.ts";
import { machine, seedOr, statesOf } from "./lone-member.ts";
import { dumpState, makeScript, type Step } from "./script.ts";

const SEED = seedOr(4242);
const SCRIPT = [...makeScript(SEED, 12).filter(({ kind }) => kind === "request"), { kind: "defragment" } as const];
const CONFIG = { snapshotCount: 10, backendCacheBytes: 1 << 20, walSegmentBytes: 16_384 };
/** The operations that `disk.operations` counts. */
const COUNTED = DISK_OPERATIONS.filter((kind) => kind !== "readSync");
const INJECTED = /input\/output error|stale file handle/;
const STALE = { code: "ESTALE", times: Number.POSITIVE_INFINITY };
const FAILING_CLEANUP: DiskFault = { ...STALE, operations: ["close", "remove"] };
const FAILING_ALL: DiskFault = { ...STALE, operations: DISK_OPERATIONS };

function newMember(changes: Partial<MemberConfig> = {}) {
  const { world, node, log } = machine(SEED, { ...CONFIG, ...changes });
  return { world, node, log, life: { world, from: 0, progress: { proposed: 0, answered: 0 }, isDead: () => false } };
}

type Scripted = ReturnType<typeof newMember>;

/** Killed after the script, in the middle of a record. */
async function withTornLog(): Promise<Scripted> {
  const made = newMember();
  const { world, node, life } = made;
  await runLife(node, SCRIPT, life);
  await world.run(400);
  const names = await world.runUntil(node.disk.list("data/member/wal"));
  const path = `data/member/wal/${names.findLast((name) => name.endsWith(".wal"))}`;
  node.kill({ powerLoss: false });
  await world.runUntilIdle();
  const end = Math.ceil((node.disk.contents(path).findLastIndex((byte) => byte !== 0) + 1) / 8) * 8;
  // The length of a record of 2048 bytes, of which none was written.
  node.disk.flipBit(path, end + 1, 3);
  life.from = life.progress.answered;
  return made;
}

/** Returns the error of the start, or else that of the stop. */
async function startRunStop({ world, node, life }: Scripted): Promise<string | undefined> {
  let failure: string | undefined;
  try {
    await runLife(node, SCRIPT, life);
    // Until the next segment is prepared.
    await world.run(400);
  } catch (error) {
    assert.match(String(error), INJECTED);
    if (node.running === undefined) failure = String(error);
  }
  await world.runUntil(node.stopInProcess()).catch((error: unknown) => {
    assert.match(String(error), INJECTED);
    failure = String(error);
  });
  await world.run(10);
  assert.deepEqual(node.disk.openPaths("all"), []);
  const stoppedMs = world.now();
  assert.equal(await world.step(), false, `a timer runs ${world.now() - stoppedMs} ms after the stop`);
  return failure;
}

for (const [name, prepare, logged] of [
  ["a new member", newMember, "finished defragmenting directory"],
  ["a member with a torn log", withTornLog, "repaired WAL"],
] as const)
  test(`${name} reports the first failure of its disk, leaves nothing open, and restarts in the same process`, async (t) => {
    t.diagnostic(`SIM_SEED=${SEED}`);
    const states = await statesOf(SCRIPT);
    const sound = await prepare();
    assert.equal(await startRunStop(sound), undefined);
    assert.ok(sound.log.lines.some(({ message }) => message === logged));
    let struck = 0;
    const failureAt = async (skip: number, followedBy: DiskFault | undefined): Promise<string | undefined> => {
      const made = await prepare();
      const { node, life, log } = made;
      try {
        const onStrike = (): void => {
          struck = skip + 1;
        };
        node.disk.inject({ operations: DISK_OPERATIONS, skip, code: "EIO", followedBy, onStrike });
        const failure = await startRunStop(made);
        node.disk.clearFaults();
        await runLife(node, SCRIPT, { ...life, states });
        assert.equal(dumpState(node.running!), states.at(-1));
        return failure;
      } catch (cause) {
        throw new Error(`operation ${skip}, then ${followedBy?.operations.join()}: ${String(cause)}\n${log.text(10)}`, {
          cause,
        });
      }
    };
    let failures = 0;
    // Repeats until a run finishes before it reaches the operation that was to fail.
    for (let skip = 0; skip === struck; skip++) {
      await failureAt(skip, FAILING_ALL);
      const failure = await failureAt(skip, undefined);
      if (failure === undefined) continue;
      failures++;
      assert.equal(await failureAt(skip, FAILING_CLEANUP), failure, `operation ${skip}: ${failure}`);
    }
    t.diagnostic(`${failures} of ${struck} operations fail the start or the stop`);
    assert.ok(failures > 20);
  });

test("a start that cannot read a page of its database again keeps nothing open", async () => {
  const made = newMember({ walSegmentBytes: 4 << 20, snapshotCount: 100 });
  const { world, node, life } = made;
  // Enough data that the pages which a start reads first are evicted from the cache by its end.
  const puts = Array.from({ length: 600 }, (_, i): Step => {
    const bytes = PutRequest.encode({ key: utf8(`k${i}`), value: new Uint8Array(3000) });
    return { kind: "request", field: RequestField.Put, bytes };
  });
  const grants = puts.map((_, i): Step => {
    const bytes = LeaseGrantRequest.encode({ id: BigInt(i + 1), ttl: 1e6 });
    return { kind: "request", field: RequestField.LeaseGrant, bytes };
  });
  await runLife(node, [...puts, ...grants], life);
  await world.runUntil(node.stopInProcess());
  life.from = life.progress.answered;
  let [skip, isStruck] = [0, true];
  for (; isStruck; skip++) {
    isStruck = false;
    node.disk.inject({ operations: ["readSync"], skip, code: "EIO", onStrike: () => (isStruck = true) });
    assert.equal(await startRunStop(made), undefined, "an error that passes stops no start");
  }
  assert.ok(skip > 1);
  node.disk.inject({ operations: ["readSync"], code: "EIO", times: Number.POSITIVE_INFINITY });
  assert.match(String(await startRunStop(made)), /snap\/db: input\/output error/);
});

test("a follower whose disk fails while it takes a snapshot keeps nothing open, and catches up afterwards", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  const sound = await laggingFollower(SEED);
  const { state } = sound.follower.running!.member;
  const before = sound.follower.disk.operations;
  await checkSame(sound.cluster, sound.leader, sound.follower);
  assert.ok(sound.follower.running!.member.state !== state, "it has installed a snapshot");
  let ends = 0;
  for (let skip = 0; skip < sound.follower.disk.operations - before; skip++) {
    for (const followedBy of [undefined, FAILING_ALL]) {
      const { cluster, leader, follower } = await laggingFollower(SEED);
      try {
        cluster.blameDisk(follower);
        follower.disk.inject({ operations: COUNTED, skip, code: "EIO", followedBy });
        assert.ok(await cluster.runUntil(() => follower.disk.operations > before + skip, 10_000));
        await cluster.run(100);
        // A follower that survives a single failure must not be left lagging.
        if (follower.end !== undefined) ends++;
        else if (followedBy === undefined) await checkSame(cluster, leader, follower);
        await cluster.await(cluster.stop(follower), 10_000, "the stop");
        assert.deepEqual(follower.disk.openPaths("all"), []);
        follower.disk.clearFaults();
        cluster.start(follower);
        await checkSame(cluster, leader, follower);
        cluster.findings.raise();
      } catch (cause) {
        throw new Error(`operation ${skip}, then ${followedBy?.operations.join()}: ${String(cause)}`, { cause });
      }
    }
  }
  assert.ok(ends > 10, `${ends} ends`);
});
