/**
 * Starts from saved indexes that are current, stale, damaged or foreign. Each must reach the same state as a full scan.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { BoltFile } from "../../src/etcd/disk/bolt/bolt-file.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { SAVE_MS_MAX } from "../../src/etcd/member/saved-index/save-index.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import { assertEqualsFullScan } from "../support/full-scan.ts";
import { DATABASE } from "./bit-rot.ts";
import { SimulatedDisk } from "./disk.ts";
import { SimulatedFile } from "./disk-file.ts";
import { type Machine, machine, seedOr } from "./lone-member.ts";
import { SeededRandom } from "./random.ts";
import { dumpState, makeScript, runScript, type Step } from "./script.ts";

const SEED = seedOr(64);
const SAVED = "data/member/saved-index";
const CONFIG = { savedIndexDatabaseBytesMin: 0, bulkRestoreKeysMin: 0 };

async function start({ world, node }: Machine, config: Partial<MemberConfig> = {}): Promise<RunningMember> {
  const running = await world.runUntil(node.start({ config }));
  await world.runUntil(running.member.ready);
  return running;
}

/** Runs a script, and lets its compactions end. Resolves to the state. */
async function work({ world, node }: Machine, seed: number): Promise<string> {
  const progress = { proposed: 0, answered: 0 };
  const script = makeScript(seed, 60);
  await world.runUntil(runScript(node.running!, script, { from: 0, concurrent: 4, progress }));
  await world.runUntil(sleep(world, 1000));
  return dumpState(node.running!);
}

const stop = ({ world, node }: Machine): Promise<void> => world.runUntil(node.stop());
const isSaved = async ({ world, node }: Machine): Promise<boolean> =>
  (await world.runUntil(node.disk.stat(SAVED))) !== undefined;
const lastReason = ({ log }: Machine): string =>
  log.lines.findLast(({ fields }) => fields["path"] === SAVED)?.fields["reason"] as string;

async function used(seed = SEED, config: Partial<MemberConfig> = {}): Promise<Machine & { state: string }> {
  const lone = machine(seed, { ...CONFIG, ...config });
  await start(lone);
  return { ...lone, state: await work(lone, seed) };
}

async function plant({ world, node }: Machine, bytes: Uint8Array): Promise<void> {
  const file = await world.runUntil(node.disk.open(SAVED, "truncate"));
  await world.runUntil(file.writev([bytes], 0));
  await world.runUntil(file.close());
}

/** Starts the member, and compares its store and its pages with a full scan. Resolves to whether it used the file. */
async function restart(lone: Machine, state: string, config: Partial<MemberConfig> = {}): Promise<boolean> {
  const { world, node } = lone;
  const running = await start(lone, config);
  const { backend } = running.member.state;
  await world.runUntil(backend.commit());
  assert.equal(dumpState(running), state, `seed ${SEED}`);
  assertEqualsFullScan(running.member.state);
  const disk = new SimulatedDisk({ clock: world, random: new SeededRandom(1), latencyMs: 0 });
  const [bytes, pages] = [node.disk.contents(DATABASE), backend.file.pageMap()];
  const copy = await world.runUntil(disk.open("db", "truncate"));
  await world.runUntil(copy.writev([bytes], 0));
  const walked = await world.runUntil(BoltFile.open(copy, { clock: world, cache: 1 << 20 }));
  assert.deepEqual(pages.used, walked.pageMap().used);
  assert.equal(await isSaved(lone), false, "a saved index serves one start");
  return backend.file.wasMapped;
}

test("a current index is used at each of many restarts, and a kill in between finds none", async () => {
  const lone = await used();
  for (let round = 1, { state } = lone; round <= 8; round++) {
    if (round % 4 === 0) lone.node.kill();
    else await stop(lone);
    assert.equal(await restart(lone, state), round % 4 !== 0);
    state = await work(lone, SEED + round);
  }
});

test("a stale index and another member's are ignored", async () => {
  const [lone, other] = [await used(), await used(SEED + 1)];
  await stop(lone);
  await stop(other);
  const stale = lone.node.disk.contents(SAVED);
  await start(lone);
  const state = await work(lone, SEED + 2);
  for (const bytes of [stale, other.node.disk.contents(SAVED)]) {
    await stop(lone);
    await plant(lone, bytes);
    assert.equal(await restart(lone, state), false);
    assert.equal(lastReason(lone), "the database has changed");
  }
});

test("an index with a changed bit, a missing end or zeros is ignored", async () => {
  const lone = await used();
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 24; round++) {
    await stop(lone);
    const bytes = lone.node.disk.contents(SAVED);
    // The first rounds hit the last chunk, which is only a header.
    const at = round < 6 ? bytes.length - 12 + round : random.integer(bytes.length - 4);
    if (round % 3 === 0) lone.node.disk.flipBit(SAVED, at, random.integer(8));
    else await plant(lone, round % 3 === 1 ? bytes.subarray(0, at) : bytes.fill(0, at));
    assert.equal(await restart(lone, lone.state), false, `round ${round}, offset ${at}`);
    assert.match(lastReason(lone), /damaged or incomplete/);
  }
});

test("an index is ignored if it cannot be read, or the start must verify the database", async () => {
  const lone = await used();
  const ignores = async (reason: RegExp, config: Partial<MemberConfig>, harm?: () => unknown): Promise<void> => {
    await stop(lone);
    assert.ok(await isSaved(lone));
    await harm?.();
    assert.equal(await restart(lone, lone.state, config), false);
    assert.match(lastReason(lone), reason);
  };
  const unreadable = { operations: ["read"], path: SAVED, skip: 5, code: "EIO" } as const;
  await ignores(/input\/output error/, {}, () => lone.node.disk.inject(unreadable));
  await ignores(/meta page is in doubt/, {}, () => lone.node.disk.flipBit(DATABASE, 40, 0));
  await ignores(/--force-new-cluster/, { forceNewCluster: true });
  await ignores(/--scrub-interval/, { scrubIntervalMs: 0 });
  await stop(lone);
  assert.equal(await isSaved(lone), false);
});

test("a small database has no saved index", async () => {
  const lone = await used(SEED, { savedIndexDatabaseBytesMin: 128 << 20 });
  await stop(lone);
  assert.equal(await isSaved(lone), false);
});

test("a stop succeeds in time and leaves no file if the disk is nearly full, fails or hangs", async () => {
  const harms: [RegExp, (disk: SimulatedDisk) => unknown][] = [
    [/nearly full/, (disk) => (disk.capacityBytes = disk.usedBytes + 600_000)],
    [/no space left/, (disk) => disk.inject({ operations: ["write"], path: SAVED, skip: 2, code: "ENOSPC" })],
    [/input\/output error/, (disk) => disk.inject({ operations: ["open"], path: SAVED, code: "EIO" })],
    [/more than 5 s/, (disk) => disk.inject({ operations: ["write"], path: SAVED, skip: 2, stallMs: 60_000 })],
  ];
  for (const [reason, harm] of harms) {
    const lone = await used();
    const { world, node } = lone;
    harm(node.disk);
    const startMs = world.now();
    await world.runUntil(node.running!.stop());
    assert.ok(world.now() - startMs < SAVE_MS_MAX + 500);
    assert.match(lastReason(lone), reason);
    await world.runUntil(sleep(world, 60_000));
    assert.deepEqual([await isSaved(lone), node.disk.openPaths("all")], [false, []]);
    node.kill();
    assert.equal(await restart(lone, lone.state), false);
  }
});

test("a power loss during a stop or the next start loses nothing", async () => {
  const lone = await used();
  const { world, node } = lone;
  for (let operation = 1, isCut = true; isCut; operation += 1 + (operation >> 4)) {
    const cut = new Promise<true>((resolve) => node.disk.dieAt(node.disk.operations + operation, () => resolve(true)));
    const both = node.stopInProcess().then(async () => void (await node.start()));
    isCut = (await world.runUntil(Promise.race([cut, both]))) === true;
    node.kill();
    await restart(lone, lone.state);
  }
});

test("the scrubber finds damage that the start has skipped, and the next start reads everything", async () => {
  const lone = await used(SEED, { autoMaintenance: false });
  const { world, node } = lone;
  const { state, pager } = node.running!.member.state.backend.file;
  let leaf = pager.peek(state.buckets.get("key")!.root);
  while (!leaf.isLeaf) leaf = pager.peek(leaf.child(0));
  const position = leaf.id * pager.pageSize + 100;
  await stop(lone);
  node.disk.flipBit(DATABASE, position, 0);
  const { member } = await start(lone);
  assert.deepEqual([member.state.backend.file.wasMapped, member.damage.current], [true, undefined]);
  assert.throws(() => assertEqualsFullScan(member.state), /checksum is/);
  await stop(lone);
  assert.equal(await isSaved(lone), false);
  await assert.rejects(start(lone), /checksum is/);

  node.kill();
  node.disk.flipBit(DATABASE, position, 0);
  await start(lone);
  await stop(lone);
  node.disk.flipBit(DATABASE, position, 0);
  const idle = (await start(lone)).member;
  await world.runUntil(sleep(world, 11_000));
  assert.match(String(idle.damage.database?.message), /checksum is/);
});

test("a start from the index leaves every page in the system's cache, after few reads", async (t) => {
  const lone = await used();
  const { world, node } = lone;
  const script = Array.from({ length: 150 }, (_, i): Step => {
    const bytes = PutRequest.encode({ key: utf8(`object/${(i * 67) % 150}`), value: new Uint8Array(60_000) });
    return { kind: "request", field: RequestField.Put, bytes };
  });
  const progress = { proposed: 0, answered: 0 };
  await world.runUntil(runScript(node.running!, script, { from: 0, concurrent: 16, progress }));
  await stop(lone);

  // A model of the page cache: a read goes to the disk if one of its pages was not read before.
  const cached = new Set<number>();
  let diskReads = 0;
  for (const method of ["read", "readSync"] as const) {
    const original: (into: Uint8Array, at: number) => unknown = SimulatedFile.prototype[method];
    t.mock.method(SimulatedFile.prototype, method, function (this: SimulatedFile, into: Uint8Array, at: number) {
      const before = cached.size;
      if (this.path === DATABASE) for (let id = at >> 12; id << 12 < at + into.length; id++) cached.add(id);
      if (cached.size > before) diskReads++;
      return original.call(this, into, at);
    });
  }
  const { state } = (await start(lone)).member;
  await world.runUntil(sleep(world, 1000));
  assert.ok(state.backend.file.wasMapped);
  const afterStart = diskReads;
  assert.ok(afterStart <= 15, `${afterStart} reads`);
  assertEqualsFullScan(state);
  assert.equal(diskReads, afterStart);
});

test("the scrubber waits for the prefetch of a slow disk", async (t) => {
  const lone = await used();
  const { world } = lone;
  await stop(lone);
  const { read } = SimulatedFile.prototype;
  t.mock.method(SimulatedFile.prototype, "read", async function (this: SimulatedFile, into: Uint8Array, at: number) {
    if (this.path === DATABASE && into.length >= 4 << 20) await sleep(world, 25_000);
    return read.call(this, into, at);
  });
  const { member } = await start(lone);
  await world.runUntil(sleep(world, 21_000));
  assert.deepEqual([member.state.backend.file.isPrefetching, member.metrics.disk.scrubs], [true, 0]);
  await world.runUntil(sleep(world, 11_000));
  assert.deepEqual([member.state.backend.file.isPrefetching, member.metrics.disk.scrubs], [false, 1]);
});
