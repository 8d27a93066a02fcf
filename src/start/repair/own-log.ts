/** Reads a member's WAL for a repair, without changing or locking it. */

import type { WalSnapshot } from "../../etcd/disk/wal/format/record-data.ts";
import { newestSnapshotEntry } from "../../etcd/disk/wal/newest-snapshot.ts";
import type { WalOutline } from "../../etcd/disk/wal/outlined-entries.ts";
import { problemText } from "../../etcd/disk/wal/wal-problem.ts";
import { outlineWal, selectSegments, validSnapshotEntries } from "../../etcd/disk/wal/wal-reader.ts";
import type { MemberEnvironment } from "../../etcd/member/member-environment.ts";
import { confStateOfSnapshot, ownerOf } from "../../recovery/survey/log-survey.ts";
import { RepairRefusal } from "./repair-environment.ts";
import type { OwnLog } from "./rules/database-fit.ts";

type Location = Pick<MemberEnvironment, "fileSystem" | "dirs">;

const LOG_START: WalSnapshot = { index: 0, term: 0, confState: undefined };

/** Reads the WAL from the newest snapshot record at or before `index`. Rejects with RepairRefusal or FileError. */
export async function readOwnLog(
  { fileSystem, dirs }: Location,
  index: number,
): Promise<OwnLog & { readonly outline: WalOutline }> {
  const tooShort = new RepairRefusal(`the WAL no longer reaches back to index ${index}`);
  if (!(await selectSegments(fileSystem, dirs.wal, index)).ok) throw tooShort;
  const newest = await newestSnapshotEntry(fileSystem, dirs.wal, LOG_START);
  if (!newest.ok) throw new RepairRefusal(problemText(newest.problem));
  let snapshots = [newest.snapshot ?? LOG_START];
  if (snapshots[0]!.index > index) {
    const all = await validSnapshotEntries(fileSystem, dirs.wal);
    if (!all.ok) throw new RepairRefusal(problemText(all.problem));
    snapshots = all.snapshots.sort((a, b) => a.index - b.index);
  }
  const start = snapshots.findLast((snapshot) => snapshot.index <= index);
  if (start === undefined) throw tooShort;
  const read = await outlineWal(fileSystem, dirs.wal, start);
  if (!read.ok) throw new RepairRefusal(problemText(read.problem));
  const { metadata, log, hardState } = read.contents;
  return {
    ...ownerOf(metadata),
    start: { ...start, confState: await confStateOfSnapshot(fileSystem, dirs.snap, start) },
    snapshots: snapshots.filter((snapshot) => snapshot.index > start.index),
    outline: log,
    commit: hardState?.commit ?? 0,
  };
}
