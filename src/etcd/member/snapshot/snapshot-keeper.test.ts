import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { FileError } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { MemoryStorage } from "../../raft/memory-storage.ts";
import { type ConfState, EntryType, type Snapshot } from "../../raft/types.ts";
import type { MemberHost } from "../member-host.ts";
import { SnapshotKeeper } from "./snapshot-keeper.ts";

/** Returns how many of 3000 applied entries are still in memory with the given settings. */
function keptEntries(members: Partial<ConfState>, snapshotCatchupEntries: number, bytes = 1): number {
  const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false, ...members };
  const storage = new MemoryStorage();
  const host = {
    appliedIndex: 0,
    clock: new HandClock(),
    config: { snapshotCount: 10_000, snapshotCatchupEntries, logMemoryEntries: 100 },
    confState,
    logger: SILENT_LOGGER,
    memberId: 1n,
    state: { cluster: { snapshotData: () => new Uint8Array(0) }, backend: {} },
  };
  const keeper = new SnapshotKeeper(host as unknown as MemberHost, storage);
  const data = new Uint8Array(bytes);
  for (let index = 1; index <= 3000; index++) {
    const entries = [{ type: EntryType.EntryNormal, term: 1, index, data }];
    storage.append(entries);
    host.appliedIndex = index;
    keeper.snapshotIfNeeded(entries);
  }
  return storage.lastIndex() - storage.firstIndex() + 1;
}

test("a few hundred applied entries stay in memory, or fewer with a lower --snapshot-catchup-entries", () => {
  for (const members of [{}, { voters: [1n, 2n, 3n] }]) {
    const kept = keptEntries(members, 5000);
    assert.ok(kept >= 100 && kept <= 201, `${kept}`);
    assert.ok(keptEntries(members, 10) <= 111);
  }
});

test("with large entries, at most 8 MiB plus one entry stay in memory", () => {
  const kept = keptEntries({ voters: [1n, 2n, 3n] }, 5000, 1 << 20);
  assert.ok(kept >= 3 && kept <= 9, `${kept}`);
});

test("a member keeps running if a snapshot fails because the disk is full or the directory is missing", async () => {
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

test("a snapshot is saved only after both meta pages of the database cover its index", async () => {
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

test("a few large applied entries trigger a snapshot to disk, even if the WAL is far ahead of the applied index", async () => {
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
  // A restart reads the entries after the last snapshot again.
  await apply(514, 800);
  assert.deepEqual(saved.slice(2), [771]);
});

test("a snapshot is saved only after the previous snapshot is saved", async () => {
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

test("snapshots that failed to save do not block later ones", async () => {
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
