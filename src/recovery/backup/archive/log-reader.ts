/**
 * Reads part of the Raft log in a backup archive, while members may be merging its segments. A merged segment is stored
 * before its parts are removed, and sorts no earlier than they do. So if a segment vanishes, listing again from its
 * position finds the replacement.
 */
import { prefetched } from "../store/object-store.ts";
import { type Archive, orObjectError, type Segment, type StoredSegment, VanishedError } from "./archive.ts";
import type { ObjectError } from "./envelope.ts";
import { comparePositions, type Position } from "./object-names.ts";

/**
 * The listing stops after this many objects past `untilIndex`. Later objects cannot hold wanted entries: two members
 * upload the same entries only briefly, and a merged segment has fewer parts than this.
 */
const BEYOND_MAX = 1000;

export interface LogQuery {
  readonly history: string;
  readonly from: Position;
  /** The index of the last wanted entry. Objects after it may be yielded too. */
  readonly untilIndex: number;
  /** Returns true to prefetch an object. Called before the consumer reaches that object. */
  readonly isWanted: (stored: StoredSegment) => boolean;
}

export interface LogObject {
  readonly stored: StoredSegment;
  /**
   * Returns the object's segments, downloading it unless it was prefetched. Returns an empty array if the object has
   * vanished.
   */
  read(): Promise<readonly Segment[] | ObjectError>;
}

/** Yields each segment object once, ordered by position. The objects' index ranges may overlap. */
export async function* readLog(archive: Archive, query: LogQuery): AsyncGenerator<LogObject> {
  let { from } = query;
  const yieldedAtFrom = new Set<string>();
  const download = (stored: StoredSegment) => orObjectError(archive.readSegments(stored));
  const fetch = async ({ stored, isWanted }: Listed) => ({
    stored,
    ahead: isWanted ? await download(stored) : undefined,
  });
  for (let mustList = true; mustList;) {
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
      // List again if the end was not reached: a directory listing stops early if the remaining files are merged
      // meanwhile.
      mustList = hasVanished || stored.index < query.untilIndex;
      if (hasVanished) break;
    }
  }
}

interface Listed {
  readonly stored: StoredSegment;
  readonly isWanted: boolean;
  /** The number of bytes to prefetch. 0 if the object is not wanted. */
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
