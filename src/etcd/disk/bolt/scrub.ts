/** Scrubbing: reads a database sequentially from the disk, and verifies every page in use. */
import type { ByteRange } from "../../../base/errors/damage-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { FileReader } from "../../../base/io/file-system.ts";
import { isUnreadable, uncached } from "../../../base/io/uncached.ts";
import type { Pager } from "./cache/pager.ts";
import { BoltDamagedError } from "./errors.ts";
import { type PageReads, watchedReads } from "./failed-reads.ts";
import { decodeMeta } from "./format/meta.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";
import { StreamCheck } from "./stream-check.ts";

const CHUNK_BYTES = 256 * 1024;

export interface ScrubStep {
  /** The file offset to start at: 0, or the value that the previous step returned. */
  readonly from: number;
  /** Called after each chunk that was read. */
  pause(bytes: number): Promise<void>;
  /** Returns true to stop the step early, so that a transaction is not pinned for long. */
  isOver(): boolean;
}

/**
 * Runs one scrub step. Resolves to the offset for the next step, which may read a later transaction, or to undefined at
 * the end of the file or if the file has no checksums. Rejects with FileError, or with a BoltDamagedError that the
 * file's verifier has recorded.
 */
export async function scrubDatabase(reader: BoltPinnedReader, step: ScrubStep): Promise<number | undefined> {
  const check = await StreamCheck.of(reader);
  if (check === undefined) return undefined;
  const { pager } = reader.file;
  const disk = uncached(pager.file);
  return await withClosing(disk, async () => {
    const memory = new Uint8Array(CHUNK_BYTES);
    if (step.from === 0) await requireMetaPage(pager, disk);
    for (let at = step.from; at < reader.sizeBytes;) {
      const chunk = memory.subarray(0, reader.sizeBytes - at);
      await readOrZero(disk, chunk, at);
      for (const id of check.add(chunk, at)) reread(pager, disk, id);
      at += chunk.length;
      await step.pause(chunk.length);
      if (step.isOver() && check.isBetweenNodes) return at;
    }
    return undefined;
  });
}

/**
 * Fills the buffer with zeros on EIO, since the unreadable block may be a free page. Each used page in the buffer then
 * fails its checksum and is reread individually.
 */
async function readOrZero(disk: PageReads, into: Uint8Array, position: number): Promise<void> {
  try {
    into.fill(0, await disk.read(into, position));
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    into.fill(0);
  }
}

function reread({ verifier }: Pager, disk: FileReader, id: number): void {
  let failed: ByteRange | undefined;
  const reads = watchedReads(disk, (range) => {
    failed = range;
  });
  try {
    verifier.reread(id, reads);
  } catch (error) {
    throw failed === undefined ? error : verifier.unreadable(failed);
  }
}

/** Throws unless at least one meta page is valid. One is enough, because a commit may be writing the other. */
async function requireMetaPage({ verifier, pageSize }: Pager, disk: FileReader): Promise<void> {
  const page = new Uint8Array(pageSize);
  let failed: ByteRange | undefined;
  const reads = watchedReads(disk, (range) => {
    failed = range;
  });
  for (const slot of [0, 1, 0, 1]) {
    await readOrZero(reads, page, slot * pageSize);
    if (decodeMeta(page).ok) return;
  }
  if (failed !== undefined) throw verifier.unreadable(failed);
  throw verifier.record(new BoltDamagedError(disk.path, -1, 0, "neither meta page is valid"));
}
