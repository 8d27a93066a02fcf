/** Keeps the result of one range of a transaction until the whole response is sent. */

import type { KeyReader } from "../mvcc/backend.ts";
import type { Steps } from "../mvcc/staged-write.ts";
import type { Store } from "../mvcc/store.ts";
import { ChunkSizer } from "./chunk-sizer.ts";
import type { EncodedChunks } from "./encoded-chunks.ts";
import type { LargeRange } from "./large-range.ts";
import { NO_HEADER } from "./large-response.ts";
import { UnreadList } from "./unread-list.ts";

/** Chunks of a range result are sized so that encoding one waits about this long for the disk. */
const CHUNK_WAIT_MS = 2;

export function resultPace(chunkBytesMax: number): ChunkSizer {
  return new ChunkSizer(chunkBytesMax, CHUNK_WAIT_MS);
}

interface KeepOptions {
  readonly reader: KeyReader;
  readonly encoded: EncodedChunks;
  readonly pace: ChunkSizer;
  readonly bytesMax: number;
}

/**
 * Adds the encoded result of a prepared range to `encoded` if it has at most `bytesMax`, and otherwise the metadata
 * with which it can be read later. Takes ownership of `range`.
 */
export function* keepResult(
  store: Store,
  range: LargeRange,
  { reader, encoded, pace, bytesMax }: KeepOptions,
): Steps<void> {
  if (range.bodyBytes > bytesMax) {
    encoded.add(new UnreadList(store, range, range.bodyBytes));
    return;
  }
  while (!range.isWritten) {
    const { waitedMs } = store.backend;
    const chunk = range.nextChunk(reader, NO_HEADER, pace.bytes)!;
    pace.took(chunk.length, store.backend.waitedMs - waitedMs);
    encoded.add(chunk);
    if (!range.isWritten) yield;
  }
  range.close();
}
