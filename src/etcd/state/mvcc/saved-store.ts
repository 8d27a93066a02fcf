/**
 * Saves and loads the state that `store-restore.ts` would otherwise rebuild from all backend entries at the next start
 * (ADR 0064): the revision, the key and byte counts per key prefix (`resource-usage.ts`), the key index and the keys'
 * leases.
 *
 * A store can be saved only while its index matches its backend. That is not so during a multi-step (staged) write or a
 * compaction, which both change the index before the backend.
 */
import { type ChunkSteps, RecordReader, type RecordWriter } from "../../../base/chunked-records.ts";
import { ResourceUsage, type SavedUsage } from "../usage/resource-usage.ts";
import { readIndex, writeIndex } from "./index-records.ts";
import { Store, type StoreParts, type StoreState } from "./store.ts";
import type { OrphanedKey, RestoredStore } from "./store-restore.ts";

const LEASE_BYTES = 8;

/** Thrown when the saved index cannot be written or used. The message gives the reason. */
export class UnusableIndexError extends Error {
  override readonly name = "UnusableIndexError";
}

/** Writes everything except the leases. Throws UnusableIndexError, possibly after the last record was written. */
export function* writeStore(store: Store, out: RecordWriter): ChunkSteps {
  const { usage } = store;
  if (store.compaction !== undefined) throw new UnusableIndexError("a compaction is unfinished");
  if (!usage.layout.isRestorable) throw new UnusableIndexError("the prefixes of the API servers have changed");
  if (out.isFull) yield;
  out.number(store.revision);
  out.number(store.compactRevision + 1);
  out.text(JSON.stringify(usage.save()));
  const { revisions, mainMax } = yield* writeIndex(store.index, out);
  if (mainMax > store.revision) throw new UnusableIndexError("a write is unfinished");
  const entries = usage.resources().reduce((sum, { storedEntries }) => sum + storedEntries, 0);
  if (revisions !== entries)
    throw new UnusableIndexError(`the index has ${revisions} revisions, and the database ${entries}`);
}

/**
 * Writes each key in `attached` with its lease, in key order. These records must start a new chunk of the saved file,
 * and must come last.
 */
export function* writeLeases(attached: Iterable<readonly [string, bigint]>, out: RecordWriter): ChunkSteps {
  for (const [key, lease] of attached) {
    if (out.isFull) yield;
    out.text(key);
    const at = out.extend(LEASE_BYTES);
    out.view.setBigInt64(at, lease, true);
  }
}

export class SavedStore {
  readonly #state: StoreState;
  /**
   * Buffered key-to-lease records. They cannot be attached yet, because the leases are in the backend, which is not
   * open.
   */
  readonly #leaseChunks: Uint8Array[] = [];

  private constructor(state: StoreState) {
    this.#state = state;
  }

  /** Reads the records of {@link writeStore}. Throws UnusableIndexError. */
  static *read(input: RecordReader, watchedPrefixes: readonly string[]): ChunkSteps<SavedStore> {
    if (input.isEmpty) yield;
    const revision = input.number();
    const compactRevision = input.number() - 1;
    const usage = new ResourceUsage(watchedPrefixes);
    if (!usage.load(JSON.parse(input.text()) as SavedUsage))
      throw new UnusableIndexError("--prefix-quota names another prefix");
    return new SavedStore({ index: yield* readIndex(input), revision, compactRevision, usage });
  }

  /** Buffers a copy of one chunk written by {@link writeLeases}. */
  addLeases(chunk: Uint8Array): void {
    this.#leaseChunks.push(new Uint8Array(chunk));
  }

  /** Attaches the keys to their leases and builds the store, like `StoreRestore.finish()`. */
  *finish(parts: StoreParts, keysPerSlice: number): Generator<void, RestoredStore, void> {
    const orphans: OrphanedKey[] = [];
    const input = new RecordReader();
    for (let keys = 0; this.#leaseChunks.length > 0;) {
      for (input.feed(this.#leaseChunks.shift()!); !input.isEmpty;) {
        const key = input.text();
        const lease = input.view.getBigInt64(input.skip(LEASE_BYTES), true);
        if (!parts.leases.attach(lease, key)) orphans.push({ key, lease });
        if (++keys % keysPerSlice === 0) yield;
      }
    }
    return { store: new Store(parts, this.#state), resumed: undefined, orphans };
  }
}
