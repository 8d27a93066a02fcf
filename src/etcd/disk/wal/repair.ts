/**
 * Truncates a torn write at the end of the WAL (etcd server/storage/wal/repair.go). A copy of the original segment is
 * kept as `<name>.broken`.
 *
 * DIVERGES: on a full disk the copy is skipped, whereas etcd fails to start. On such a disk, the torn write is
 * typically one that ran out of space (ADR 0032).
 */

import { withClosing } from "../../../base/io/closing.ts";
import { type File, type FileSystem, isOutOfSpace } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { crc32c } from "../crc32c.ts";
import { warnAboutDroppedRecords } from "./after-hole.ts";
import { parseSegmentFileName } from "./format/file-name.ts";
import { type RecordVisitor, readSegments } from "./segment-reader.ts";
import type { WalProblem } from "./wal-problem.ts";
import { isAllZero } from "./zeros.ts";

export type RepairResult =
  | { readonly ok: true; readonly path: string; readonly truncatedAt: number | undefined }
  | { readonly ok: false; readonly problem: WalProblem };

const COPY_CHUNK_BYTES = 1 << 20;
const NO_VISITOR: RecordVisitor = { record: () => undefined };

/**
 * Truncates the last segment at a torn write or, with `cutsHole`, at a hole (zeros followed by later writes). Any other
 * damage is returned as a problem and left unchanged. Rejects with FileError.
 */
export async function repairWal(
  fileSystem: FileSystem,
  directory: string,
  log: Logger,
  { cutsHole = false }: { readonly cutsHole?: boolean } = {},
): Promise<RepairResult> {
  const name = (await fileSystem.list(directory)).findLast((each) => parseSegmentFileName(each) !== undefined);
  if (name === undefined)
    return { ok: false, problem: { kind: "noFiles", path: directory, offset: undefined, reason: "no segment file" } };
  const path = `${directory}/${name}`;
  const file = await fileSystem.open(path, "write");
  return await withClosing(file, async () => {
    if (!(await file.lock()))
      return { ok: false, problem: { kind: "locked", path, offset: undefined, reason: "locked by another process" } };
    log.info("repairing", { path });
    const end = await readSegments([{ file, path }], crc32c, NO_VISITOR);
    const { problem } = end;
    if (problem === undefined) return { ok: true, path, truncatedAt: undefined };
    const isEnd = problem.kind === "torn" || (cutsHole && problem.isHole === true);
    if (!isEnd || problem.offset === undefined) return { ok: false, problem };
    warnAboutDroppedRecords(log, end);
    const copy = `${path}.broken`;
    try {
      await keepCopy(fileSystem, file, copy);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      await fileSystem.remove(copy);
      log.warn("no space to keep a copy of the torn WAL segment", { path: copy });
    }
    await file.truncate(problem.offset);
    await file.datasync();
    await fileSystem.syncDirectory(directory);
    log.info("repaired", { path, "truncated-at": problem.offset, reason: problem.reason, error: "unexpected EOF" });
    return { ok: true, path, truncatedAt: problem.offset };
  });
}

async function keepCopy(fileSystem: FileSystem, from: File, path: string): Promise<void> {
  const size = await from.size();
  const copy = await fileSystem.open(path, "truncate");
  await withClosing(copy, async () => {
    await copy.truncate(size);
    const chunk = new Uint8Array(Math.min(COPY_CHUNK_BYTES, size));
    for (let at = 0; at < size; at += chunk.length) {
      const bytes = chunk.subarray(0, await from.read(chunk, at));
      // Skip preallocated space that was never written, so that the copy is sparse.
      if (!isAllZero(bytes)) await copy.writev([bytes], at);
    }
    await copy.datasync();
  });
}
