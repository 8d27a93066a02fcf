import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { MemoryStorage } from "../../core/raft/memory-storage.ts";
import { type ConfState, EntryType, MessageType, newMessage, type Snapshot } from "../../core/raft/types.ts";
import { FileError } from "../../io/file-system.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import type { MemberHost } from "../member-host.ts";
import { ENTRY_OVERHEAD_BYTES } from "../memory-budget.ts";
import { SnapshotKeeper } from "./snapshot-keeper.ts";

/** How many of 3000 applied entries are still in memory for a member of such a cluster; `largeFrom`: the first of them that is not of a single byte. */
function keptEntries(
  members: Partial<ConfState>,
  snapshotCatchupEntries: number,
  { largeBytes = 1, largeFrom = 1 } = {},
): number {
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false, ...members };
  const storage = new MemoryStorage();
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 10_000, snapshotCatchupEntries, catchupBytes: 256 << 20 },
    confState,
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) } },
  };
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  const small = new Uint8Array(1);
  const large = new Uint8Array(largeBytes);
  for (let index = 1; index <= 3000; index++) {
    const data = index < largeFrom ? small : large;
    const entries = [{ type: EntryType.EntryNormal, term: 1, index, data }];
    storage.append(entries);
    host.appliedIndex = index;
    keeper.snapshotIfNeeded(entries);
  }
  return storage.lastIndex() - storage.firstIndex() + 1;
}

test("applied entries stay in memory for followers that may need them, and hardly any where there is none", () => {
  assert.ok(keptEntries({}, 5000) <= 202);
  assert.ok(keptEntries({}, 10) <= 112);
  assert.equal(keptEntries({ voters: [1n, 2n] }, 5000), 3000);
  assert.equal(keptEntries({ learners: [2n] }, 5000), 3000);
  const kept = keptEntries({ voters: [1n, 2n, 3n] }, 1000);
  assert.ok(kept >= 1000 && kept <= 1101, `${kept}`);
});

test("of large entries fewer stay in memory: 256 MB for followers, 16 MB where there is none", () => {
  const voters = [1n, 2n, 3n];
  const followers = keptEntries({ voters }, 5000, { largeBytes: 1 << 20 });
  assert.ok(followers >= 256 && followers <= 265, `${followers}`);
  const alone = keptEntries({}, 5000, { largeBytes: 1 << 20 });
  assert.ok(alone <= 17, `${alone}`);
  // A few large ones do not put out the small ones before them.
  assert.equal(keptEntries({ voters }, 5000, { largeBytes: 1 << 20, largeFrom: 2900 }), 3000);
});

/** A leader that has just given its follower a snapshot. */
async function afterSnapshot(bounds: { catchupAfterSnapshotBytes: number; catchupAfterSnapshotEntries: number }) {
  const clock = new HandClock();
  const storage = new MemoryStorage();
  const reader = { get: () => undefined, scan: () => true };
  const host = {
    appliedIndex: 0,
    clock,
    config: {
      snapshotCount: 100_000,
      snapshotCatchupEntries: 10,
      snapshotReleaseMs: 30_000,
      ...bounds,
    },
    confState: { voters: [1n, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    peers: { sendSnapshot: async () => true },
    state: {
      cluster: { snapshotData: () => new Uint8Array(0) },
      backend: { snapshot: async () => ({ reader, sizeBytes: 0, close: () => undefined }) },
    },
  };
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  const apply = (count: number): void => {
    for (let i = 0; i < count; i++) {
      const index = ++host.appliedIndex;
      const entries = [{ type: EntryType.EntryNormal, term: 1, index, data: new Uint8Array(1) }];
      storage.append(entries);
      keeper.snapshotIfNeeded(entries);
    }
  };
  assert.equal(await keeper.send(newMessage(MessageType.MsgSnap, 2n)), true);
  return { clock, storage, apply };
}

test("a follower that was given a snapshot has the entries behind it for a while and up to a size, without a timer that outlives the member", async () => {
  const { clock, storage, apply } = await afterSnapshot({
    catchupAfterSnapshotBytes: 500 * (1 + ENTRY_OVERHEAD_BYTES),
    catchupAfterSnapshotEntries: 1000,
  });
  clock.advance(29_000);
  apply(300);
  assert.equal(storage.firstIndex(), 1);
  assert.equal(clock.timers, 0);
  apply(306);
  assert.equal(storage.firstIndex(), 107);
  clock.advance(1000);
  apply(300);
  assert.ok(storage.firstIndex() > 700, `${storage.firstIndex()}`);
});

test("no more entries stay behind a snapshot than the heap has room for, however few their bytes", async () => {
  const { storage, apply } = await afterSnapshot({ catchupAfterSnapshotBytes: 1e9, catchupAfterSnapshotEntries: 500 });
  apply(606);
  assert.equal(storage.firstIndex(), 107);
});

test("a long log at its bound is not cut for each hundred entries: a cut moves all that stay", async (t) => {
  for (const [entries, bytes] of [
    [16_000, 1e9],
    [1e9, 16_000 * (1 + ENTRY_OVERHEAD_BYTES)],
  ] as const) {
    const kept = await afterSnapshot({ catchupAfterSnapshotBytes: bytes, catchupAfterSnapshotEntries: entries });
    kept.apply(16_000);
    const compact = t.mock.method(kept.storage, "compact");
    kept.apply(1000);
    assert.equal(compact.mock.callCount(), 3);
  }
});

test("a member goes on when a snapshot finds no room, or no folder", async () => {
  const failures: unknown[] = [];
  let error = new FileError("open", "snap", "ENOSPC");
  const storage = new MemoryStorage();
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 0, snapshotCatchupEntries: 10 },
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) }, backend: { commit: async () => undefined } },
    snapshotFiles: { save: () => Promise.reject(error) },
    fail: (reason: unknown) => failures.push(reason),
  };
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  const save = (index: number): Promise<void> => {
    const entries = [{ type: EntryType.EntryNormal, term: 1, index, data: new Uint8Array(1) }];
    storage.append(entries);
    host.appliedIndex = index;
    keeper.snapshotIfNeeded(entries);
    return keeper.idle;
  };
  await save(1);
  error = new FileError("open", "snap", "ENOENT");
  await save(2);
  assert.deepEqual(failures, []);
});

test("a snapshot is saved when the database has all that it stands for, whichever of its meta pages is read", async () => {
  const done: string[] = [];
  const storage = new MemoryStorage();
  const host = {
    appliedIndex: 1,
    clock: new HandClock(),
    config: { snapshotCount: 0, snapshotCatchupEntries: 10 },
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: {
      cluster: { snapshotData: () => new Uint8Array(0) },
      backend: {
        commit: async ({ bothMetaPages }: { bothMetaPages?: boolean } = {}) => {
          await new Promise((resolve) => setImmediate(resolve));
          done.push(bothMetaPages === true ? "committed twice" : "committed");
        },
      },
    },
    snapshotFiles: { save: async () => void done.push("saved") },
  };
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  const entries = [{ type: EntryType.EntryNormal, term: 1, index: 1, data: new Uint8Array(1) }];
  storage.append(entries);
  keeper.snapshotIfNeeded(entries);
  await keeper.idle;
  assert.deepEqual(done, ["committed twice", "saved"]);
});

test("a few large entries are enough for a snapshot on disk, also where the log is far ahead of what is applied: the next start has to hold them", async () => {
  const saved: number[] = [];
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 10_000, snapshotBytes: 256_000, snapshotCatchupEntries: 10 },
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) }, backend: { commit: async () => undefined } },
    snapshotFiles: { save: async ({ metadata }: Snapshot) => void saved.push(metadata!.index) },
  };
  const data = new Uint8Array(1000);
  const entries = Array.from({ length: 800 }, (_, i) => ({ type: EntryType.EntryNormal, term: 1, index: i + 1, data }));
  const apply = async (from: number, to: number): Promise<void> => {
    const storage = new MemoryStorage();
    storage.applySnapshot({ data, metadata: { confState: host.confState, index: from, term: 1 } });
    storage.append(entries);
    const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
    for (const entry of entries.slice(from, to)) {
      host.appliedIndex = entry.index;
      keeper.snapshotIfNeeded([entry]);
      await keeper.idle;
    }
  };
  await apply(0, 600);
  assert.deepEqual(saved, [257, 514]);
  // A start applies again what is behind the last snapshot.
  await apply(514, 800);
  assert.deepEqual(saved.slice(2), [771]);
});

test("a snapshot is not saved before the one before it is", async () => {
  const done: string[] = [];
  const save = async ({ metadata }: Snapshot): Promise<void> => {
    done.push(`begun ${metadata!.index}`);
    await new Promise((resolve) => setImmediate(resolve));
    done.push(`saved ${metadata!.index}`);
  };
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 0, snapshotCatchupEntries: 10 },
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) }, backend: { commit: async () => undefined } },
    snapshotFiles: { save },
  };
  const storage = new MemoryStorage();
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  for (const index of [1, 2]) {
    const entries = [{ type: EntryType.EntryNormal, term: 1, index, data: new Uint8Array(1) }];
    storage.append(entries);
    host.appliedIndex = index;
    keeper.snapshotIfNeeded(entries);
  }
  await keeper.idle;
  assert.deepEqual(done, ["begun 1", "saved 1", "begun 2", "saved 2"]);
});

test("snapshots that could not be saved do not stand in the way of later ones", async () => {
  const saved: number[] = [];
  const save = async ({ metadata }: Snapshot): Promise<void> => {
    if (metadata!.index <= 2) throw new FileError("open", "snap", "ENOSPC");
    saved.push(metadata!.index);
  };
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 0, snapshotCatchupEntries: 10 },
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false },
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) }, backend: { commit: async () => undefined } },
    snapshotFiles: { save },
  };
  const storage = new MemoryStorage();
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  for (const index of [1, 2, 3]) {
    const entries = [{ type: EntryType.EntryNormal, term: 1, index, data: new Uint8Array(1) }];
    storage.append(entries);
    host.appliedIndex = index;
    keeper.snapshotIfNeeded(entries);
    await keeper.idle;
  }
  assert.deepEqual(saved, [3]);
});
