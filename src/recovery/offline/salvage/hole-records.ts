/**
 * Fills a hole (`salvaged-database.ts`) in the `key` bucket from leaf pages elsewhere in the file, which may have been
 * freed.
 *
 * A revision's record never changes, and new records are only appended. So any intact leaf holds records that were
 * really written, and between its first and last record it lacks only those that a compaction removed.
 */
import { equalBytes } from "../../../base/bytes.ts";
import type { NodePage } from "../../../etcd/disk/bolt/format/node-page.ts";
import type { Hole, Leaf } from "../../../etcd/disk/bolt/salvage-reader.ts";
import { isTombstoneKey, mainOf, subOf } from "../../../etcd/state/mvcc/revision-key.ts";
import type { RevisionRange } from "./loss-report.ts";

const FIRST_WRITTEN_REVISION = 2;

/** The results of filling the holes: the revisions that remain lost, and evidence of compaction. */
export interface Findings {
  readonly lost: RevisionRange[];
  /** A lower bound on the revision that the database was compacted to. */
  compactRevision: number;
}

interface Cursor {
  readonly page: NodePage;
  at: number;
}

/** Returns the range of revisions that a hole may have contained. */
export function revisionsOf({ from, to }: Hole): RevisionRange {
  return {
    from: from === undefined ? FIRST_WRITTEN_REVISION : mainOf(from),
    to: to === undefined ? Number.POSITIVE_INFINITY : mainOf(to) - (subOf(to) === 0 ? 1 : 0),
  };
}

/**
 * Yields the hole's records that `leaves` contain, in key order. Lost revisions and evidence of compaction are added to
 * `findings`.
 */
export function* holeRecords(
  hole: Hole,
  leaves: readonly Leaf[],
  findings: Findings,
): Generator<[key: Uint8Array, value: Uint8Array], void, void> {
  const isBefore = (key: Uint8Array): boolean => hole.from !== undefined && Buffer.compare(key, hole.from) < 0;
  const isAfter = (key: Uint8Array): boolean => hole.to !== undefined && Buffer.compare(key, hole.to) >= 0;
  const waiting = leaves.filter(({ first, last }) => !isBefore(last) && !isAfter(first));
  waiting.sort((a, b) => Buffer.compare(b.first, a.first));
  let previous: Uint8Array | undefined;
  const noteGap = (next: Uint8Array | undefined): void => {
    if (previous !== undefined && next !== undefined && follows(previous, next)) return;
    const { from, to } = revisionsOf({ from: hole.from, to: next });
    const start = previous === undefined ? from : Math.min(mainOf(previous) + 1, to);
    if (start <= to && !(previous === undefined && next !== undefined && hole.from && equalBytes(hole.from, next)))
      findings.lost.push({ from: start, to });
  };
  let open: Cursor[] = [];
  while (open.length > 0 || waiting.length > 0) {
    const keys = [...open.map(({ page, at }) => page.key(at)), ...waiting.slice(-1).map(({ first }) => first)];
    const key = keys.sort(Buffer.compare)[0]!;
    const isJoined = open.length > 0;
    if (isJoined && previous !== undefined && !follows(previous, key))
      findings.compactRevision = Math.max(findings.compactRevision, mainOf(key));
    if (isAfter(key)) return;
    while (waiting.length > 0 && equalBytes(waiting.at(-1)!.first, key))
      open.push({ page: waiting.pop()!.read(), at: 0 });
    const holders = open.filter(({ page, at }) => page.compareKey(at, key) === 0);
    const [value, ...copies] = holders.map((cursor) => cursor.page.value(cursor.at++));
    const isCompacted = holders.length < open.length;
    open = open.filter(({ page, at }) => at < page.count);
    if (isBefore(key)) continue;
    if (!isJoined) noteGap(key);
    previous = key;
    if (isCompacted) findings.compactRevision = Math.max(findings.compactRevision, mainOf(key));
    if (copies.some((copy) => !equalBytes(copy, value!))) findings.lost.push({ from: mainOf(key), to: mainOf(key) });
    // Keep a tombstone even if a compaction removed it, because an older leaf may still hold the value that it deleted.
    else if (!isCompacted || isTombstoneKey(key)) yield [key, value!];
  }
  noteGap(hole.to);
}

function follows(previous: Uint8Array, next: Uint8Array): boolean {
  const step = mainOf(next) - mainOf(previous);
  return step === 0 ? subOf(next) === subOf(previous) + 1 : step === 1 && subOf(next) === 0;
}
