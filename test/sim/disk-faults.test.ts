/**
 * One member on a disk that fails, stalls, fills and corrupts data. In every case, acknowledged writes survive, damage
 * is reported and not overwritten, and a full disk rejects only writes.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { FileError } from "../../src/base/io/file-system.ts";
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from "../../src/base/proto/generated/rpc.ts";
import { HubWatch } from "../../src/etcd/api/grpc/local-watch.ts";
import { BackendFatalError, BoltDamagedError, BoltUnsupportedError } from "../../src/etcd/disk/bolt/errors.ts";
import { BootstrapError } from "../../src/etcd/disk/bootstrap-error.ts";
import { WalWriteError } from "../../src/etcd/disk/wal/wal-problem.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { planRange } from "../../src/etcd/state/kv/range-plan.ts";
import { SimulatedClock } from "./clock.ts";
import { MemberEndedError, runLife } from "./life.ts";
import { machine, seedOr, statesOf } from "./lone-member.ts";
import { LogRing, SimulatedNode } from "./node.ts";
import { PiecesCall } from "./pieces-call.ts";
import { SeededRandom } from "./random.ts";
import { dumpState, makeScript } from "./script.ts";

// The same every time, so that the counts at the end hold; SIM_SEED (a number or "random") explores.
const SEED = seedOr(4242);

/** The size of both meta pages. One valid page is enough. */
const META_PAGES_BYTES = 8192;

/** Whether the error means that a member refused to start or to continue because of its disk. */
function isEnd(error: unknown): boolean {
  const ends = [MemberEndedError, FileError, BackendFatalError, WalWriteError];
  return ends.some((kind) => error instanceof kind);
}

/** All files of a disk by path. */
async function files(world: SimulatedClock, node: SimulatedNode): Promise<Map<string, Uint8Array>> {
  const found = new Map<string, Uint8Array>();
  const walk = async (folder: string): Promise<void> => {
    for (const name of await node.disk.list(folder)) {
      const path = `${folder}/${name}`;
      if ((await node.disk.stat(path))!.isDirectory) await walk(path);
      else found.set(path, node.disk.contents(path));
    }
  };
  await world.runUntil(walk("data"));
  return found;
}

test("a failed fsync stops the member, is never retried, and loses nothing that was acknowledged", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  const script = makeScript(SEED, 80);
  const states = await statesOf(script);
  const random = new SeededRandom(SEED);
  let ended = 0;
  for (let round = 0; round < 24; round++) {
    const { world, node, log } = machine(SEED + round);
    const progress = { proposed: 0, answered: 0 };
    const alive = { from: 0, progress, isDead: () => false, world };
    const path = round % 2 === 0 ? "/wal/" : "/snap/db";
    const operations = round % 3 === 0 ? (["write"] as const) : (["datasync"] as const);
    node.disk.inject({ operations, path, skip: 2 + random.integer(40), code: "EIO" });
    try {
      try {
        await runLife(node, script, alive);
      } catch (error) {
        if (!isEnd(error)) throw error;
        ended++;
        // A member that has failed must not respond to anything more.
        const { answered } = progress;
        await world.run(10_000);
        assert.equal(progress.answered, answered);
      }
      node.kill({ powerLoss: true });
      await runLife(node, script, { ...alive, from: -1, states });
      assert.equal(dumpState(node.running!), states.at(-1));
    } catch (error) {
      throw new Error(`seed ${SEED}, round ${round}: ${String(error)}\n${log.text(30)}`, { cause: error });
    }
  }
  assert.ok(ended > 3, `${ended} of 24 lives met their fault`);
});

test("a member whose database fails during a long write stops as on any disk failure, without an exception", async () => {
  const world = new SimulatedClock();
  const node = new SimulatedNode({
    name: "n1",
    world,
    log: new LogRing(),
    random: new SeededRandom(1),
    config: { backendBatchIntervalMs: 100, keysPerStep: 1 },
    clock: { workMs: () => 1 },
  });
  const { member } = await world.runUntil(node.start());
  await world.runUntil(member.ready);
  const success = Array.from({ length: 200 }, (_, i) => ({ requestPut: PutRequest.create({ key: utf8(`k${i}`) }) }));
  await world.runUntil(member.proposer.request(RequestField.Txn, TxnRequest.encode({ success })));
  node.disk.inject({ operations: ["datasync"], path: "snap/db", code: "EIO" });
  const deletion = DeleteRangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l") });
  member.proposer.request(RequestField.DeleteRange, DeleteRangeRequest.encode(deletion)).catch(() => undefined);
  await world.run(5000);
  assert.ok(node.end !== undefined);
});

test("a compaction that cannot read the database stops the member, because later ones would wait forever", async () => {
  const { world, node } = machine(1);
  const propose = (field: RequestField, request: Uint8Array): Promise<unknown> =>
    world.runUntil(node.running!.member.proposer.request(field, request));
  const start = async (): Promise<void> => world.runUntil((await world.runUntil(node.start())).member.ready);
  await start();
  for (let i = 0; i < 50; i++)
    await propose(
      RequestField.Put,
      PutRequest.encode(PutRequest.create({ key: utf8("k"), value: new Uint8Array(3000) })),
    );
  await world.run(1000);
  // Restarts the member, because the pages that it wrote are still cached.
  node.kill();
  await start();
  node.disk.inject({ operations: ["read"], path: "snap/db", code: "EIO" });
  await propose(RequestField.Compaction, CompactionRequest.encode({ revision: 40, physical: false }));
  await world.run(1000);
  assert.ok(node.end !== undefined);
});

for (const [reader, fault, reason] of [
  ["a write", "EIO", /snap\/db: input\/output error/],
  ["a write", "damage", /snap\/db: page \d+ at offset \d+: /],
  ["a watch", "EIO", /snap\/db: input\/output error/],
] as const)
  test(`a page that ${reader} cannot read (${fault}) stops the member, and no part of that write is kept`, async () => {
    const { world, node, log } = machine(1, { backendCacheBytes: 1 << 20 });
    const start = async (): Promise<void> => world.runUntil((await world.runUntil(node.start())).member.ready);
    const write = (...puts: Partial<PutRequest>[]): Promise<unknown> => {
      const success = puts.map((put) => ({ requestPut: PutRequest.create(put) }));
      return node.running!.member.proposer.request(RequestField.Txn, TxnRequest.encode({ success }));
    };
    await start();
    for (let i = 0; i < 600; i++) await world.runUntil(write({ key: utf8(`k${i}`), value: new Uint8Array(3000) }));
    await world.run(1000);
    node.kill();
    await start();
    const { revision } = node.running!.member.state.store;
    const path = "data/member/snap/db";
    if (fault === "EIO") node.disk.inject({ operations: ["readSync"], path, code: "EIO" });
    else for (let page = 2; page < 600; page++) node.disk.flipBit(path, page * 4096 + 8, 7);
    if (reader === "a watch") {
      const range = { key: utf8("k"), rangeEnd: utf8("l"), startRevision: 2 };
      new HubWatch(node.running!.watches, range, () => undefined).next().catch(() => undefined);
    } else write({ key: utf8("new") }, { key: utf8("k9"), prevKv: true }).catch(() => undefined);
    await world.run(1000);
    assert.ok(node.end !== undefined);
    assert.match(log.text(30), reason);
    await world.runUntil(node.stopInProcess());
    if (fault === "damage") return;
    await start();
    assert.equal(node.running!.member.state.store.revision, reader === "a watch" ? revision : revision + 1);
  });

test("a disk that stalls for seconds only delays responses", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  const script = makeScript(SEED, 80);
  const states = await statesOf(script);
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 6; round++) {
    const { world, node } = machine(SEED + round);
    for (let stall = 0; stall < 5; stall++)
      node.disk.inject({ operations: ["write", "datasync"], skip: random.integer(60), stallMs: random.integer(4000) });
    const progress = { proposed: 0, answered: 0 };
    await runLife(node, script, { from: 0, progress, isDead: () => false, world });
    assert.equal(dumpState(node.running!), states.at(-1));
  }
});

test("writes wait for a database whose disk cannot keep up, and do not fill the memory", async () => {
  const { world, node } = machine(1);
  const { member } = await world.runUntil(node.start());
  await world.runUntil(member.ready);
  const before = member.state.store.revision;
  node.disk.inject({ operations: ["datasync"], path: "snap/db", times: 1e6, stallMs: 3000 });
  const puts: Promise<unknown>[] = [];
  // Three groups of puts: one in the running commit, enough to fill the next commit, and some that have to wait.
  for (const count of [1, 17, 5]) {
    for (let i = 0; i < count; i++) {
      const put = PutRequest.encode(PutRequest.create({ key: utf8(`k${i}`), value: new Uint8Array(1e6) }));
      puts.push(member.proposer.request(RequestField.Put, put));
    }
    await world.run(1200);
  }
  assert.equal(member.state.store.revision, before + 18);
  await world.runUntil(Promise.all(puts));
  assert.equal(member.state.store.revision, before + 23);
});

test("a full disk refuses writes with NOSPACE, reads go on, and it recovers when there is space again", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 4; round++) {
    const { world, node, log } = machine(SEED + round);
    const running = await world.runUntil(node.start());
    await world.runUntil(running.member.ready);
    const { member, kv } = running;
    let written = 0;
    const large = PutRequest.encode({ value: new Uint8Array(20_000) });
    const put = async (): Promise<void> => {
      const request = PutRequest.create({
        key: utf8(`k${written}`),
        value: new Uint8Array(2000 + random.integer(20000)),
      });
      await world.runUntil(member.proposer.request(RequestField.Put, PutRequest.encode(request)));
      written++;
    };
    node.disk.capacityBytes = node.disk.usedBytes + 300_000 + random.integer(500_000);
    try {
      let refused = 0;
      for (let i = 0; i < 400 && refused < 20; i++) {
        if (kv.hasSpaceForPut(large)) {
          await put();
          // The segments are so small that they would fill before the member learns that the next one does not fit.
          await world.run(2);
        } else {
          refused++;
          await world.run(50);
        }
      }
      assert.equal(refused, 20, "the disk is full");
      assert.ok(written > 5);
      await world.runUntil(member.linearizableRead());
      assert.equal(member.state.store.index.count("", "\0", member.state.store.revision), written);
      assert.equal(node.end, undefined, "the member goes on");
      assert.equal(member.state.alarms.get(0).length, 0, "no alarm outlives the shortage");
      node.disk.capacityBytes = 1e12;
      await world.run(5000);
      assert.ok(kv.hasSpaceForPut(large), "there is space again");
      const before = written;
      for (let i = 0; i < 30; i++) await put();
      assert.equal(written, before + 30);
      node.kill({ powerLoss: true });
      const again = await world.runUntil(node.start());
      await world.runUntil(again.member.ready);
      const { store } = again.member.state;
      assert.equal(store.index.count("", "\0", store.revision), written);
    } catch (error) {
      throw new Error(`seed ${SEED}, round ${round}: ${String(error)}\n${log.text(30)}`, { cause: error });
    }
  }
});

test("a member starts on a full disk also when it is told to defragment its database first", async () => {
  const { world, node, log } = machine(1, { bootstrapDefragThresholdMegabytes: 0.5 });
  const start = async (): Promise<void> => world.runUntil((await world.runUntil(node.start())).member.ready);
  await start();
  const propose = (field: RequestField, request: Uint8Array): Promise<unknown> =>
    world.runUntil(node.running!.member.proposer.request(field, request));
  for (let i = 0; i < 40; i++)
    await propose(
      RequestField.Put,
      PutRequest.encode(PutRequest.create({ key: utf8("k"), value: new Uint8Array(50_000) })),
    );
  await propose(RequestField.Compaction, CompactionRequest.encode({ revision: 30, physical: false }));
  await world.run(1000);
  node.kill();
  node.disk.capacityBytes = node.disk.usedBytes;
  await start();
  assert.ok(log.lines.some(({ message }) => message.startsWith("the database is not defragmented")));
  assert.equal(node.running!.member.state.store.revision, 41);
});

test("a flipped bit at rest is either harmless, or reported with its file and never overwritten", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  const script = makeScript(SEED, 80);
  const states = await statesOf(script);
  const random = new SeededRandom(SEED);
  const named = { wal: 0, db: 0, snap: 0 };
  for (let round = 0; round < 36; round++) {
    const { world, node, log } = machine(SEED);
    const progress = { proposed: 0, answered: 0 };
    await runLife(node, script, { from: 0, progress, isDead: () => false, world });
    if (round % 4 !== 0) await world.runUntil(node.running!.member.state.backend.commit());
    node.kill({ powerLoss: true });
    const kind = (["wal", "db", "snap"] as const)[round % 3]!;
    const all = await files(world, node);
    const paths = [...all.keys()].filter((path) =>
      kind === "wal" ? path.includes("/wal/") : path.endsWith(kind === "db" ? "/snap/db" : ".snap"),
    );
    const path = paths[random.integer(paths.length)]!;
    const bytes = all.get(path)!;
    let used = bytes.length;
    while (used > 0 && bytes[used - 1] === 0) used--;
    if (used === 0) continue;
    const position = random.integer(used);
    node.disk.flipBit(path, position, random.integer(8));
    const before = await files(world, node);
    const where = `seed ${SEED}, round ${round}: ${path} byte ${position}`;
    try {
      const running = await world.runUntil(node.start());
      await world.runUntil(running.member.ready);
      assert.ok(states.lastIndexOf(dumpState(running)) >= progress.answered, "nothing acknowledged is lost");
    } catch (error) {
      if (
        !(error instanceof BootstrapError || error instanceof BoltDamagedError || error instanceof BoltUnsupportedError)
      )
        throw new Error(`${where}: ${String(error)}\n${log.text(30)}`, { cause: error });
      assert.match(error.message, new RegExp(kind === "wal" ? "/wal/[0-9a-f-]+\\.wal at byte \\d+|/wal: " : "snap/db"));
      named[kind]++;
      assert.ok(
        kind !== "db" || position >= META_PAGES_BYTES,
        `${where}: the other meta page is good: ${error.message}`,
      );
      const after = await files(world, node);
      // Before it opens the database, a start may record that the state has to be proven.
      before.delete("data/member/record.json");
      for (const [name, content] of before) {
        const now = after.get(name);
        assert.ok(
          now !== undefined && Buffer.compare(now, content) === 0,
          `${where}: ${name} is as it was after ${error.message}`,
        );
      }
    }
  }
  t.diagnostic(`named: ${JSON.stringify(named)}`);
  assert.ok(named.wal > 3);
});

test("damage to either meta page of a database that was defragmented around a snapshot of the log loses nothing", async (t) => {
  t.diagnostic(`SIM_SEED=${SEED}`);
  for (const slot of [0, 1]) {
    for (const defragmentLast of [true, false]) {
      // The database is committed only for snapshots and defragmentations.
      const { world, node, log } = machine(SEED, { backendBatchIntervalMs: 1e9 });
      try {
        const { member, maintenance } = await world.runUntil(node.start());
        await world.runUntil(member.ready);
        if (!defragmentLast) await world.runUntil(maintenance.defragment());
        for (let i = 0; i < 40; i++) {
          const request = PutRequest.create({ key: utf8(`k${i % 7}`), value: utf8(`v${i}`) });
          await world.runUntil(member.proposer.request(RequestField.Put, PutRequest.encode(request)));
        }
        await world.run(1000);
        assert.ok(log.lines.some(({ message }) => message === "saved snapshot to disk"));
        if (defragmentLast) await world.runUntil(maintenance.defragment());
        node.kill({ powerLoss: true });
        node.disk.flipBit("data/member/snap/db", slot * 4096 + 64, 3);
        const again = await world.runUntil(node.start());
        await world.runUntil(again.member.ready);
        assert.equal(again.member.state.store.revision, 41);
        assert.ok(log.lines.some(({ message }) => message.startsWith("a meta page of the database is damaged")));
      } catch (error) {
        const where = `meta page ${slot}, defragmented ${defragmentLast ? "after" : "before"} the snapshot`;
        throw new Error(`seed ${SEED}, ${where}: ${String(error)}\n${log.text(30)}`, { cause: error });
      }
    }
  }
});

test("a list of megabytes is read on a full disk too, whatever is compacted meanwhile", async () => {
  const { world, node } = machine(1, { compactionSleepIntervalMs: 1 });
  const { member, kv } = await world.runUntil(node.start());
  await world.runUntil(member.ready);
  const propose = (field: RequestField, request: Uint8Array): Promise<unknown> =>
    world.runUntil(member.proposer.request(field, request));
  const put = (i: number): Promise<unknown> =>
    propose(
      RequestField.Put,
      PutRequest.encode(PutRequest.create({ key: utf8(`k${i}`), value: new Uint8Array(50_000) })),
    );
  for (let i = 0; i < 40; i++) await put(i);
  node.disk.inject({ operations: ["write", "truncate"], path: "snap/db", times: 1e6, code: "ENOSPC" });
  await put(40);
  const before = member.state.store.revision;
  await world.runUntil(sleep(node.process, 200));
  assert.ok(member.outOfSpace);
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l") });
  const { large } = planRange(kv.store, request);
  const call = new PiecesCall();
  const read = kv.streamLarge(large!, call);
  for (let i = 0; i < 41; i++) await put(i);
  await propose(RequestField.Compaction, CompactionRequest.encode({ revision: before + 41, physical: false }));
  await world.runUntil(sleep(node.process, 500));
  call.takesMore = true;
  call.onDrain?.();
  await world.runUntil(read);
  assert.ok(call.bytes > 41 * 50_000, `${call.bytes} bytes`);
});
