/**
 * Reads WAL entries through an outline (their locations, from `ContentsCollector`), one span (run of entries) at a
 * time.
 */

import { withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import type { LogOutline } from "../../state/apply/log-outline.ts";
import type { Span } from "./log-index.ts";
import { readSpan } from "./span-reader.ts";

/** A `LogOutline` together with the locations of its entries on disk. */
export interface WalOutline extends LogOutline {
  readonly spans: readonly Readonly<Span>[];
}

/** The entries after `afterIndex`, up to and including `lastIndex`. The default is all entries of the outline. */
export type EntryRange = Partial<Pick<LogOutline, "afterIndex" | "lastIndex">>;

/** The spans that hold the entries of the range. */
export function spansOf(log: WalOutline, range: EntryRange): Readonly<Span>[] {
  const { afterIndex, lastIndex } = clipped(log, range);
  if (afterIndex >= lastIndex) return [];
  return log.spans.filter((span) => span.lastIndex > afterIndex && span.firstIndex <= lastIndex);
}

function clipped(log: WalOutline, { afterIndex = 0, lastIndex = log.lastIndex }: EntryRange): Required<EntryRange> {
  return { afterIndex: Math.max(afterIndex, log.afterIndex), lastIndex: Math.min(lastIndex, log.lastIndex) };
}

/** The entries of the range, in batches of about a megabyte. Rejects with FileError or WalDamagedError. */
export async function* entryBatches(
  fileSystem: FileSystem,
  log: WalOutline,
  range: EntryRange = {},
): AsyncGenerator<Entry[], void, void> {
  const { afterIndex, lastIndex } = clipped(log, range);
  for (const span of spansOf(log, range)) {
    const file = await fileSystem.open(span.path, "read");
    const entries = await withClosing(file, () => readSpan(file, span));
    yield entries.filter(({ index }) => index > afterIndex && index <= lastIndex);
  }
}

/** Loads all entries of the range into memory, so the caller must know that the range is small. */
export async function readEntries(fileSystem: FileSystem, log: WalOutline, range: EntryRange = {}): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const batch of entryBatches(fileSystem, log, range)) entries.push(...batch);
  return entries;
}
