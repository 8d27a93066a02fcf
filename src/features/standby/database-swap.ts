/**
 * Replaces a running standby's database through the code that installs a snapshot from a Raft leader. A crash therefore
 * leaves either the old database or the new one, and continuous backup continues its existing sequence of backups in
 * the archive, with a gap.
 */

import { sleep } from "../../base/io/clock.ts";
import { withClosing } from "../../base/io/closing.ts";
import { ignoreFileError } from "../../base/io/discard.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { IncrementalSync } from "../../base/io/incremental-sync.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { BoltBackend } from "../../etcd/disk/bolt/backend.ts";
import { OfflineBolt } from "../../etcd/disk/bolt/offline.ts";
import { makeDurableDirectory } from "../../etcd/disk/data-dir.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import type { Member } from "../../etcd/member/member.ts";
import { openDatabaseCopy } from "../../etcd/member/snapshot/database-copy.ts";
import { MessageType, newMessage } from "../../etcd/raft/types.ts";
import { AlarmStore } from "../../etcd/state/alarm/alarm-store.ts";
import { saveConfState, saveConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import {
  loadMembership,
  saveDowngradeInfo,
  saveMember,
  trimMembership,
} from "../../etcd/state/membership/membership-store.ts";
import { encodeV2Membership } from "../../etcd/state/membership/v2-snapshot.ts";
import { type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { writeScheduledCompact } from "../../etcd/state/mvcc/compaction-marks.ts";
import { revisionKey } from "../../etcd/state/mvcc/revision-key.ts";
import { asidePath } from "../../recovery/markers/set-aside.ts";
import type { CopyLog } from "./copy-log.ts";
import { retireCopy } from "./lost-keys.ts";

/**
 * The new database's consistent index is this far past the end of the Raft log, because logins may append entries while
 * the database is written.
 */
const INDEX_MARGIN = 100_000;
const CACHE_BYTES = 8 << 20;
const POLL_MS = 10;
const KEPT_NAME = "previous-copy.db";

export interface SwapParts {
  readonly member: Member;
  readonly fileSystem: FileSystem;
  readonly log: CopyLog;
}

interface SwapOptions {
  /** If set, the new database is bumped to this revision, and all earlier revisions are compacted. */
  readonly bumpedRevision?: number;
  /** Validates the new database before it is installed. If this rejects, the old database stays. */
  readonly check?: ((database: BackendReader) => Promise<void>) | undefined;
}

/** Installs the database in `chunks`, which must not include a snapshot's trailing checksum. */
export async function swapDatabase(
  parts: SwapParts,
  chunks: AsyncIterable<Uint8Array>,
  { bumpedRevision, check }: SwapOptions,
): Promise<void> {
  const { member, fileSystem, log } = parts;
  const { clock, logger, node, memberId, confState, state: before } = member;
  const { databases } = member.snapshotFiles;
  const index = node.lastIndex + INDEX_MARGIN;
  const term = node.basicStatus().hardState.term + 1;
  let data: Uint8Array | undefined;
  await databases.receive(index, chunks, async (path) => {
    const backend = await BoltBackend.open(
      { fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES },
      entryCheck(path),
    );
    await withClosing(backend, async () => {
      await check?.(backend);
      trimMembership(backend);
      saveMember(backend, before.cluster.member(memberId)!);
      saveDowngradeInfo(backend, { enabled: false, targetVersion: "" });
      const alarms = new AlarmStore(backend);
      for (const { memberID, alarm } of alarms.get(AlarmType.NONE)) alarms.deactivate(memberID, alarm);
      if (bumpedRevision !== undefined) {
        backend.put(Bucket.Key, revisionKey(bumpedRevision, 0), new Uint8Array(0));
        writeScheduledCompact(backend, bumpedRevision);
      }
      saveConsistentIndex(backend, index, term);
      saveConfState(backend, confState);
      backend.endBatch();
      data = encodeV2Membership(loadMembership(backend));
    });
  });
  await log.whenIdle(async () => {
    if (node.lastIndex >= index || node.basicStatus().hardState.term >= term) {
      await databases.remove(index);
      throw new Error("this member's log has moved on while the database was written");
    }
    const snapshot = { data: data!, metadata: { index, term, confState } };
    member.raft.driver.step({ ...newMessage(MessageType.MsgSnap, memberId), from: memberId, term, snapshot });
    node.forgetLeader();
  });
  while (node.basicStatus().applied < index && !member.isStopping) await sleep(clock, POLL_MS);
  if (!member.isStopping) member.raft.driver.campaign();
  await log.whenIdle(() => undefined);
}

/** Writes a database to a temporary file, calls `read` on it, and removes the file. */
export async function readDatabase<T>(
  { member, fileSystem }: SwapParts,
  chunks: AsyncIterable<Uint8Array>,
  read: (reader: BackendReader) => T,
): Promise<T> {
  const { databases } = member.snapshotFiles;
  const index = member.node.lastIndex + INDEX_MARGIN;
  let result: T | undefined;
  await databases.receive(index, chunks, async (path) => {
    const options = { fileSystem, clock: member.clock, path, lock: false, cacheBytes: CACHE_BYTES };
    const bolt = await OfflineBolt.open({ ...options, visit: entryCheck(path) });
    result = await withClosing(bolt, async () => read(bolt.reader));
  });
  await databases.remove(index);
  return result!;
}

/** Yields the member's own database in chunks, as input for {@link swapDatabase}. */
export async function* ownDatabase({ state: { backend } }: Pick<Member, "state">): AsyncGenerator<Uint8Array> {
  const snapshot = await backend.snapshot();
  try {
    yield* snapshot.chunks(entryCheck(backend.path));
  } finally {
    snapshot.close();
  }
}

/**
 * Returns the net disk space that {@link keepDatabase} will consume. That function also briefly needs space for the
 * whole database.
 */
export async function keptBytes({ member, fileSystem }: SwapParts): Promise<number> {
  const replaced = await fileSystem.stat(asidePath(member.config.dataDir, KEPT_NAME));
  return Math.max(0, member.state.backend.sizeBytes - (replaced?.size ?? 0));
}

/**
 * Saves the member's own database as a snapshot file in `set-aside`, replacing the previous one, and resolves to its
 * path. This is a safeguard: a source that was wiped and refilled can look like one that has only compacted. Keys
 * that only the previous file has are saved first (`lost-keys.ts`).
 */
export async function keepDatabase({ member, fileSystem }: SwapParts): Promise<string> {
  const folder = asidePath(member.config.dataDir);
  const path = `${folder}/${KEPT_NAME}`;
  await makeDurableDirectory(fileSystem, folder);
  await retireCopy({ member, fileSystem }, path);
  const copy = await openDatabaseCopy(member);
  try {
    await writeChunks(fileSystem, `${path}.tmp`, copy.chunks);
    await fileSystem.rename(`${path}.tmp`, path);
    await fileSystem.syncDirectory(folder);
    return path;
  } catch (error) {
    await fileSystem.remove(`${path}.tmp`).catch(ignoreFileError);
    throw error;
  } finally {
    copy.close();
  }
}

async function writeChunks(fileSystem: FileSystem, path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const file = await fileSystem.open(path, "truncate");
  await withClosing(file, async () => {
    const syncs = new IncrementalSync(() => file.datasync());
    await withClosing(syncs, async () => {
      let at = 0;
      for await (const chunk of chunks) {
        await file.writev([chunk], at);
        at += chunk.length;
        await syncs.wrote(chunk.length);
      }
    });
    await file.datasync();
  });
}
