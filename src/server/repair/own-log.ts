/** Reads a member's WAL for a repair, without changing or locking it. */
import { RecordType } from "../../codec/wal/record.ts";
import type { WalSnapshot } from "../../codec/wal/record-data.ts";
import { loadMembers, loadRemovedIds } from "../../core/membership/membership-store.ts";
import { databaseRefusal, type OwnLog } from "../../core/repair/database-fit.ts";
import { Metadata } from "../../proto/generated/etcdserver.ts";
import { crc32c } from "../../storage/crc32c.ts";
import { newestSnapshotEntry } from "../../storage/wal/newest-snapshot.ts";
import { readSegments } from "../../storage/wal/segment-reader.ts";
import { problemText } from "../../storage/wal/wal-problem.ts";
import { reading, readWal, selectSegments, validSnapshotEntries } from "../../storage/wal/wal-reader.ts";
import type { KnownSnapshot } from "../bootstrap/bootstrap.ts";
import { confStateOfSnapshot } from "../bootstrap/correct-members.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { OpenDatabase } from "../member-state.ts";
import { RepairRefusal } from "./repair-environment.ts";
import { loadRepairRecord } from "./repair-record.ts";

type Location = Pick<MemberEnvironment, "fileSystem" | "dirs">;

const LOG_START: WalSnapshot = { index: 0, term: 0, confState: undefined };

/** The log from the newest snapshot record that is not after `index`. Rejects with RepairRefusal or FileError. */
export async function readOwnLog({ fileSystem, dirs }: Location, index: number): Promise<OwnLog> {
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
  const read = await readWal(fileSystem, dirs.wal, start);
  if (!read.ok) throw new RepairRefusal(problemText(read.problem));
  const { metadata, entries, hardState } = read.contents;
  const { nodeID: memberId, clusterID: clusterId } = Metadata.decode(metadata);
  return {
    memberId,
    clusterId,
    start: { ...start, confState: await confStateOfSnapshot(fileSystem, dirs.snap, start) },
    snapshots: snapshots.filter((snapshot) => snapshot.index > start.index),
    entries,
    commit: hardState?.commit ?? 0,
  };
}

/** Where a start reads the log from: the newest snapshot, unless a repair has left a database from before it. */
export async function replayStart(
  environment: Location & Pick<MemberEnvironment, "logger">,
  newest: KnownSnapshot,
  { backend, consistent }: OpenDatabase,
): Promise<KnownSnapshot> {
  if (consistent.index >= newest.index || (await loadRepairRecord(environment)).replayTo !== newest.index)
    return newest;
  const log = await readOwnLog(environment, consistent.index).catch((error: unknown) => {
    if (!(error instanceof RepairRefusal)) throw error;
    return undefined;
  });
  const facts = { ...consistent, members: [...loadMembers(backend).values()], removedIds: loadRemovedIds(backend) };
  if (log === undefined || databaseRefusal(log, facts, "outdated") !== undefined) return newest;
  environment.logger.info("replaying the WAL onto the repaired database", {
    "database-index": consistent.index,
    "commit-index": log.commit,
  });
  return { ...log.start, tail: undefined };
}

/** Whose log this is, from the head of any segment; undefined if none is readable. */
export async function logOwner({
  fileSystem,
  dirs,
}: Location): Promise<{ readonly memberId: bigint; readonly clusterId: bigint } | undefined> {
  if ((await fileSystem.stat(dirs.wal)) === undefined) return undefined;
  let metadata: Metadata | undefined;
  const record = (type: number, bytes: Uint8Array, start: number, end: number) => {
    if (type !== RecordType.Metadata) return undefined;
    metadata = Metadata.decode(bytes.subarray(start, end));
    return { kind: "short", reason: "the head is enough" } as const;
  };
  for (const name of (await fileSystem.list(dirs.wal)).filter((each) => each.endsWith(".wal")).reverse()) {
    await reading(fileSystem, [`${dirs.wal}/${name}`], (segments) => readSegments(segments, crc32c, { record }));
    if (metadata !== undefined) return { memberId: metadata.nodeID, clusterId: metadata.clusterID };
  }
  return undefined;
}
