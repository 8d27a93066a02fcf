/**
 * Reads the facts about a stopped member's WAL, from the segments that a start needs. A torn last write does not count
 * as damage.
 */

import { withClosing } from "../../base/io/closing.ts";
import type { FileError, FileSystem } from "../../base/io/file-system.ts";
import { isUnreadable } from "../../base/io/uncached.ts";
import { Metadata } from "../../base/proto/generated/etcdserver.ts";
import type { ConfState } from "../../base/proto/generated/raft.ts";
import { crc32c } from "../../etcd/disk/crc32c.ts";
import type { DataDir } from "../../etcd/disk/data-dir.ts";
import { decodeSnapshotFile, snapshotFileName } from "../../etcd/disk/snap/format/snapshot-file.ts";
import { RecordType } from "../../etcd/disk/wal/format/record.ts";
import type { WalSnapshot } from "../../etcd/disk/wal/format/record-data.ts";
import { readSegments } from "../../etcd/disk/wal/segment-reader.ts";
import { checkStoppedLog, type IntactLog } from "../../etcd/disk/wal/wal-check.ts";
import { problemText } from "../../etcd/disk/wal/wal-problem.ts";
import { reading, walExists } from "../../etcd/disk/wal/wal-reader.ts";
import type { LogPosition } from "../../etcd/state/apply/log-outline.ts";
import { RESTORE_TERM } from "../../etcd/state/apply/log-outline.ts";
import { changesIn, rolesAfter, rolesOf } from "../../etcd/state/membership/logged-roles.ts";
import type { LogFacts, Owner } from "../rules/facts.ts";

const NO_LOG: LogFacts = {
  state: "absent",
  problem: undefined,
  owner: undefined,
  snapshot: { index: 0, term: 0 },
  lastIndex: 0,
  commit: 0,
  end: "",
  roles: new Map(),
  joinedIndex: Number.POSITIVE_INFINITY,
  isRestored: false,
  isTermMarked: false,
  hasHole: false,
};

/** `options.expected` is a hint: the position that is probably the WAL's newest snapshot record. */
export async function surveyLog(
  { fileSystem, dirs }: { readonly fileSystem: FileSystem; readonly dirs: DataDir },
  options: { readonly isThorough: boolean; readonly expected: LogPosition | undefined },
): Promise<LogFacts & { readonly read?: IntactLog }> {
  if (!(await walExists(fileSystem, dirs.wal))) return NO_LOG;
  const log = await checkStoppedLog(fileSystem, dirs.wal, options).catch(ifUnreadable);
  if (log instanceof Error || !log.ok) {
    const owner = await ownerOfAnySegment(fileSystem, dirs.wal);
    if (log instanceof Error) return { ...NO_LOG, owner, state: "unreadable", problem: log.message };
    const hasHole = log.problem.isHole === true;
    return { ...NO_LOG, owner, state: "damaged", problem: problemText(log.problem), hasHole };
  }
  const { hardState, metadata } = log.contents;
  const { changes, lastIndex } = log.contents.log;
  const { index, term } = log.start;
  const confState = await confStateOfSnapshot(fileSystem, dirs.snap, log.start);
  const owner = ownerOf(metadata);
  const first = rolesOf(confState);
  const joining = changesIn(changes).find(({ nodeId }) => nodeId === owner.memberId);
  return {
    state: "intact",
    problem: undefined,
    owner,
    snapshot: { index, term },
    lastIndex,
    commit: hardState?.commit ?? 0,
    end: `${log.end.path} at byte ${log.end.offset}`,
    roles: rolesAfter(first, changes),
    joinedIndex: first.has(owner.memberId) ? index : (joining?.index ?? Number.POSITIVE_INFINITY),
    isRestored: index > 0 && term === RESTORE_TERM && hardState?.term === RESTORE_TERM,
    isTermMarked: log.isTermMarked,
    hasHole: false,
    read: { ...log, start: { index, term, confState } },
  };
}

/**
 * Returns the Raft configuration (ConfState) of a snapshot. etcd 3.4 stores it only in the `.snap` file, not in the
 * WAL. Returns undefined if neither has it.
 */
export async function confStateOfSnapshot(
  fileSystem: FileSystem,
  directory: string,
  { index, term, confState }: WalSnapshot,
): Promise<ConfState | undefined> {
  const path = `${directory}/${snapshotFileName(term, index)}`;
  const found = confState === undefined ? await fileSystem.stat(path) : undefined;
  if (found === undefined) return confState;
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    const bytes = new Uint8Array(found.size);
    await file.read(bytes, 0);
    return decodeSnapshotFile(bytes, crc32c)?.metadata?.confState;
  });
}

export function ownerOf(metadata: Uint8Array): Owner {
  const { nodeID: memberId, clusterID: clusterId } = Metadata.decode(metadata);
  return { memberId, clusterId };
}

async function ownerOfAnySegment(fileSystem: FileSystem, directory: string): Promise<Owner | undefined> {
  let owner: Owner | undefined;
  const record = (type: number, bytes: Uint8Array, start: number, end: number) => {
    if (type !== RecordType.Metadata) return undefined;
    owner = ownerOf(bytes.subarray(start, end));
    return { kind: "short", reason: "the head is enough" } as const;
  };
  for (const name of (await fileSystem.list(directory)).filter((each) => each.endsWith(".wal")).reverse()) {
    const paths = [`${directory}/${name}`];
    await reading(fileSystem, paths, (segments) => readSegments(segments, crc32c, { record })).catch(ifUnreadable);
    if (owner !== undefined) break;
  }
  return owner;
}

function ifUnreadable(error: unknown): FileError {
  if (!isUnreadable(error)) throw error;
  return error;
}
