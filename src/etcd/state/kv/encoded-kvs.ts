/**
 * The prev_kvs of a DeleteRangeResponse for very many keys, encoded while the keys are deleted: (1a length KeyValue)*.
 */
import { putBytes, sizeOfDelimited } from "../../../base/proto/writer.ts";
import { WAIT_MS_MAX } from "../mvcc/backend.ts";
import type { KeyEntry } from "../mvcc/key-entry.ts";
import type { EntrySlice } from "../mvcc/live-entries.ts";
import type { StagedWrite } from "../mvcc/staged-write.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import type { ResponseBudget } from "./response-limit.ts";

const PREV_KVS_TAG = 0x1a;

export class EncodedKvs extends EncodedChunks {
  readonly #responseBudget: ResponseBudget;

  constructor(responseBudget: ResponseBudget) {
    super();
    this.#responseBudget = responseBudget;
  }

  /**
   * Encodes the current KeyValue of each index entry, then yields the entries for deletion. Each slice is the entries
   * for one turn, and is split further if disk reads are slow.
   */
  *before({ store, reader }: StagedWrite, slices: Iterable<EntrySlice>): Generator<EntrySlice, void, void> {
    for (const slice of slices) {
      if (slice.length === 0) yield slice;
      for (let at = 0; at < slice.length;) {
        const entries: KeyEntry[] = [];
        const kvs: Uint8Array[] = [];
        const { waitedMs } = store.backend;
        for (; at < slice.length; at++) {
          if (store.backend.waitedMs - waitedMs > WAIT_MS_MAX) break;
          const entry = slice[at]!;
          entries.push(entry);
          kvs.push(store.storedAt(reader, entry.modMain, entry.modSub));
        }
        const size = sizeOf(kvs);
        if (this.#responseBudget.take(size)) this.add(encoded(kvs, size));
        else this.skip(size);
        yield entries;
      }
    }
  }
}

function sizeOf(kvs: readonly Uint8Array[]): number {
  let size = 0;
  for (const kv of kvs) size += 1 + sizeOfDelimited(kv.length);
  return size;
}

function encoded(kvs: readonly Uint8Array[], size: number): Uint8Array {
  const chunk = new Uint8Array(size);
  let at = size;
  for (let i = kvs.length - 1; i >= 0; i--) {
    at = putBytes(chunk, at, kvs[i]!);
    chunk[--at] = PREV_KVS_TAG;
  }
  return chunk;
}
