/**
 * Reads a stretch of a history's log while members merge it. A merged segment is stored before its parts are removed,
 * and ends no earlier than they do. So a listing from the position of a vanished segment finds its replacement.
 */
import { prefetched } from "../store/object-store.ts";
import { type Archive, orObjectError, type Segment, type StoredSegment, VanishedError } from "./archive.ts";
import type { ObjectError } from "./envelope.ts";
import { comparePositions, type Position } from "./object-names.ts";

/** Writers overlap only briefly and a merged segment has fewer parts, so the rest need not be listed. */
const BEYOND_MAX = 1000;

export interface LogQuery {
  readonly history: string;
  readonly from: Position;
  /** The last entry of interest. Later objects may be yielded too. */
  readonly untilIndex: number;
  /** Whether to download an object. It is asked ahead of the consumer. */
  readonly isWanted: (stored: StoredSegment) => boolean;
}

export interface LogObject {
  readonly stored: StoredSegment;
  /** Downloads the object, unless it was wanted and is there already. Empty if it has vanished. */
  read(): Promise<readonly Segment[] | ObjectError>;
}

/** Yields each object once, by position. Their ranges may overlap. */
export async function* readLog(archive: Archive, query: LogQuery): AsyncGenerator<LogObject> {
  let { from } = query;
  const yieldedAtFrom = new Set<string>();
  const download = (stored: StoredSegment) => orObjectError(archive.readSegments(stored));
  const fetch = async ({ stored, isWanted }: Listed) => ({
    stored,
    ahead: isWanted ? await download(stored) : undefined,
  });
  for (let mustList = true; mustList; ) {
    mustList = false;
    let hasVanished = false;
    for await (const { stored, ahead } of prefetched(listed(archive, { ...query, from }), fetch)) {
      if (yieldedAtFrom.has(stored.key)) continue;
      if (comparePositions(stored, from) > 0) yieldedAtFrom.clear();
      yieldedAtFrom.add(stored.key);
      from = stored;
      const read: LogObject["read"] = async () => {
        const segments = ahead ?? (await download(stored));
        if (!(segments instanceof VanishedError)) return segments;
        hasVanished = true;
        return [];
      };
      yield { stored, read };
      // The listing of a directory ends early if its remaining files are merged meanwhile.
      mustList = hasVanished || stored.index < query.untilIndex;
      if (hasVanished) break;
    }
  }
}

interface Listed {
  readonly stored: StoredSegment;
  readonly isWanted: boolean;
  /** To download. */
  readonly bytes: number;
}

async function* listed(archive: Archive, query: LogQuery): AsyncGenerator<Listed> {
  let beyond = 0;
  for await (const stored of archive.segments(query.history, query.from)) {
    if (stored.index > query.untilIndex && ++beyond > BEYOND_MAX) return;
    const isWanted = query.isWanted(stored);
    yield { stored, isWanted, bytes: isWanted ? stored.bytes : 0 };
  }
}
