/** Reads a database from its disk, front to back, and verifies every page in use. */
import type { ByteRange } from "../../base/errors/damage-error.ts";
import { decodeMeta } from "../../codec/bolt/meta.ts";
import { withClosing } from "../../io/closing.ts";
import type { FileReader } from "../../io/file-system.ts";
import { isUnreadable, uncached } from "../../io/uncached.ts";
import type { Pager } from "./cache/pager.ts";
import { BoltDamagedError } from "./errors.ts";
import { type PageReads, watchedReads } from "./failed-reads.ts";
import type { BoltPinnedReader } from "./pinned-reader.ts";
import { StreamCheck } from "./stream-check.ts";

const CHUNK_BYTES = 256 * 1024;

export interface ScrubStep {
  /** Where to begin: 0, or what the previous step returned. */
  readonly from: number;
  /** Called after each chunk that was read. */
  pause(bytes: number): Promise<void>;
  /** Ends the step early, so that a transaction is not pinned for long. */
  isOver(): boolean;
}

/**
 * Resolves to where the next step begins, which may read a later transaction; undefined at the end of the file, or if
 * it has no checksums. Rejects with FileError, or with BoltDamagedError, which the file's verifier has recorded.
 */
export async function scrubDatabase(reader: BoltPinnedReader, step: ScrubStep): Promise<number | undefined> {
  const check = await StreamCheck.of(reader);
  if (check === undefined) return undefined;
  const { pager } = reader.file;
  const disk = uncached(pager.file);
  return await withClosing(disk, async () => {
    const memory = new Uint8Array(CHUNK_BYTES);
    if (step.from === 0) await requireMetaPage(pager, disk);
    for (let at = step.from; at < reader.sizeBytes; ) {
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

/** An unreadable block may be a free page. Zeros make each page in use a suspect, which is then read by itself. */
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

/** One of the two is enough, and a commit may be writing the other. */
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
