/**
 * Replays the Raft entries of segments onto a base from the same backup archive. It verifies the anchors, revisions and
 * key-value hashes that the uploading members recorded.
 */

import { humanBytes } from "../../../base/text/human-bytes.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { ReplayedDatabase, type ReplayOptions } from "../../../etcd/member/bootstrap/replayed-database.ts";
import { writeChunks } from "../../offline/replay/snapshot-checksum.ts";
import { type Archive, type Segment, type StoredSegment, VanishedError } from "../archive/archive.ts";
import { anchorAfter, anchorsDiffer } from "../archive/entries.ts";
import { type BaseManifest, ObjectError } from "../archive/envelope.ts";
import { readLog } from "../archive/log-reader.ts";
import { logFolder, type Point } from "../archive/object-names.ts";
import { pointText } from "../moment.ts";

export interface ProgressOptions {
  /** Called frequently with a one-line progress message. */
  readonly onProgress?: ((text: string) => void) | undefined;
}

export interface LogRange extends ProgressOptions {
  readonly history: string;
  readonly base: BaseManifest;
  readonly untilIndex: number;
  readonly untilRevision?: number | undefined;
  /** Called if a key-value hash differs from the recorded one. Without this callback, the mismatch is an error. */
  readonly onWrongHash?: (problem: ObjectError) => void;
}

/** Downloads a base to `path` and opens it. The caller closes the database and removes the file. */
export async function openBase(
  environment: ToolEnvironment,
  archive: Archive,
  base: BaseManifest,
  path: string,
  options: ReplayOptions & ProgressOptions,
): Promise<ReplayedDatabase> {
  const onBytes = (read: number): void =>
    options.onProgress?.(`reading the base: ${humanBytes(read)} of ${humanBytes(base.bytes)}`);
  await writeChunks(environment.fileSystem, path, archive.readBase(base, onBytes));
  const database = await ReplayedDatabase.open(environment, path, options);
  const { index, revision } = database;
  if (index === base.index && revision === base.revision) return database;
  await database.close();
  throw new ObjectError(
    base.key,
    `it does not describe its snapshot, which is at index ${index}, revision ${revision}`,
  );
}

/** Applies the range's entries to the database. Rejects with ObjectError if the end of the range cannot be reached. */
export async function replayLog(archive: Archive, database: ReplayedDatabase, range: LogRange): Promise<void> {
  const { history, base, untilIndex, untilRevision = Number.POSITIVE_INFINITY } = range;
  const isDone = (): boolean => database.index >= untilIndex || database.revision >= untilRevision;
  if (isDone()) return;
  let reached: Point & { readonly anchor: string } = base;
  let damage: ObjectError | undefined;
  const isWanted = ({ afterIndex, index }: StoredSegment): boolean => afterIndex < Math.min(index, untilIndex);
  const from = { index: base.index + 1, timeMs: 0 };
  for await (const { stored, read } of readLog(archive, { history, from, untilIndex, isWanted })) {
    // Skip segments that do not continue the database. If one is damaged or missing, a segment that another member
    // uploaded and that is later in key order may cover it.
    if (stored.index <= database.index || stored.afterIndex > database.index) continue;
    const segments = await read();
    if (segments instanceof ObjectError) {
      damage = segments;
      continue;
    }
    for (const segment of segments) {
      if (segment.index <= database.index || segment.afterIndex > database.index) continue;
      await applySegment(archive, database, segment, reached.anchor, range);
      if (isDone()) return;
      reached = segment;
    }
    damage = undefined;
    range.onProgress?.(`replaying: ${database.index - base.index} of ${untilIndex - base.index} entries`);
  }
  if (await archive.hasExpired(history, base)) throw new VanishedError(base.key, "expired while it was being read");
  damage ??= new ObjectError(logFolder(history), `missing log segment with entry ${database.index + 1}`);
  damage.message += `\n  nearest before: ${pointText(reached)}`;
  throw damage;
}

async function applySegment(
  archive: Archive,
  database: ReplayedDatabase,
  segment: Segment,
  anchor: string,
  range: LogRange,
): Promise<void> {
  const { key, header, afterIndex } = segment;
  const { entries, hashes } = await archive.decodeSegment(segment);
  if (anchorsDiffer(anchor, anchorAfter(header.previousAnchor, entries.slice(0, database.index - afterIndex))))
    throw new ObjectError(key, `foreign object: it continues a different log at entry ${database.index}`);
  database.setMinLeaseTtl(header.minLeaseTtlSeconds);
  for (const { index, revision, isLate } of header.marks) {
    const end = Math.min(index, range.untilIndex);
    await database.apply(entries.slice(database.index - afterIndex, end - afterIndex), range.untilRevision);
    if (database.index === index && (isLate ? database.revision < revision : database.revision !== revision))
      throw new ObjectError(
        key,
        `replay gives revision ${database.revision} at entry ${index}, but the member had ${revision}`,
      );
  }
  for (const { revision, compactRevision, hash } of hashes) {
    const own = database.store.hashes.get(revision);
    if (own?.compactRevision !== compactRevision || own.isAmbiguous === true || own.hash === hash) continue;
    const problem = new ObjectError(
      key,
      `replay gives key hash ${own.hash} at revision ${revision}, but the member had ${hash}`,
    );
    if (range.onWrongHash === undefined) throw problem;
    range.onWrongHash(problem);
  }
}
