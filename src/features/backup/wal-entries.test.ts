import assert from "node:assert/strict";
import { test } from "node:test";
import { withClosing } from "../../base/io/closing.ts";
import { SILENT_LOGGER as log } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { ConfState, Entry } from "../../base/proto/generated/raft.ts";
import { Wal } from "../../etcd/disk/wal/wal.ts";
import { readCommittedEntries } from "./wal-entries.ts";

const confState = ConfState.create({ voters: [1n] });

function save(wal: Wal, { term, commit }: { term: number; commit: number }, indexes: number[]): Promise<void> {
  return wal.save(
    { term, commit, vote: 0n },
    indexes.map((index) => Entry.create({ term, index })),
  );
}

/** Writes entries 1 to 4 of term 1, two of them committed, and then `more`. Returns `index@term` from index 2 on. */
function committedAfter(more: (wal: Wal) => Promise<void>): Promise<string> {
  return withTemporaryDirectory(async (parent) => {
    const fileSystem = new NodeFileSystem();
    const directory = `${parent}/wal`;
    const wal = await Wal.create(
      { fileSystem, clock: new NodeClock(), log, directory, segmentBytes: 1 << 16 },
      new Uint8Array(1),
    );
    await withClosing(wal, () => save(wal, { term: 1, commit: 2 }, [1, 2, 3, 4]).then(() => more(wal)));
    const entries = await readCommittedEntries(fileSystem, directory, { firstIndex: 2, bytesMax: 1000 });
    return entries.map(({ index, term }) => `${index}@${term}`).join(" ");
  });
}

test("replaced entries and the uncommitted tail are left out", async () => {
  assert.equal(await committedAfter((wal) => save(wal, { term: 2, commit: 3 }, [3, 4])), "2@1 3@2");
});

test("a member's own snapshot proves that its entries are committed", async () => {
  assert.equal(await committedAfter((wal) => wal.saveSnapshot({ index: 3, term: 1, confState })), "2@1 3@1");
});

test("a commit index after a leader's snapshot does not commit the entries that it skipped", async () => {
  for (const index of [4, 9]) {
    const install = (wal: Wal) =>
      wal
        .saveSnapshot({ index, term: 2, confState })
        .then(() => save(wal, { term: 2, commit: index + 1 }, [index + 1]));
    assert.equal(await committedAfter(install), "2@1");
  }
});
