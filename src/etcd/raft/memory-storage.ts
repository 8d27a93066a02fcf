/**
 * An in-memory Storage: the latest snapshot and the entries after it. etcd uses one as a cache of its WAL, so
 * `entries`, `term` and `append` run for every batch.
 *
 * Invariant: `#entries[0]` is a dummy entry with the index and term that precede the first entry; `#entries[i]` has
 * index `#entries[0].index + i`. Snapshots and entries are never mutated, so they can be returned without a copy.
 */
import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { limitedEnd } from "./entry-size.ts";
import { COMPACTED, type RaftError, SNAPSHOT_OUT_OF_DATE, UNAVAILABLE } from "./raft-error.ts";
import type { InitialState, Storage } from "./storage.ts";
import {
  type ConfState,
  type Entry,
  EntryType,
  emptyConfState,
  type HardState,
  type Snapshot,
  snapshotIndex,
  snapshotTerm,
} from "./types.ts";

function dummyEntry(index: number, term: number): Entry {
  return { type: EntryType.EntryNormal, term, index, data: EMPTY_BYTES };
}

/** Keeps a Raft log, hard state and snapshot in memory. The application must persist them itself. */
export class MemoryStorage implements Storage {
  #hardState: HardState | undefined;
  #snapshot: Snapshot = { data: EMPTY_BYTES, metadata: { confState: emptyConfState(), index: 0, term: 0 } };
  #entries: Entry[] = [dummyEntry(0, 0)];

  initialState(): InitialState {
    return { hardState: this.#hardState, confState: this.#snapshot.metadata?.confState ?? emptyConfState() };
  }

  setHardState(state: HardState): void {
    this.#hardState = state;
  }

  entries(lo: number, hi: number, maxSize: number): Entry[] | RaftError {
    const offset = this.#entries[0]!.index;
    if (lo <= offset) return COMPACTED;
    assert(hi <= this.lastIndex() + 1, "entries: upper bound lies beyond the last index");
    if (this.#entries.length === 1) return UNAVAILABLE;
    return this.#entries.slice(lo - offset, limitedEnd(this.#entries, lo - offset, hi - offset, maxSize));
  }

  term(index: number): number | RaftError {
    const offset = this.#entries[0]!.index;
    if (index < offset) return COMPACTED;
    if (index - offset >= this.#entries.length) return UNAVAILABLE;
    return this.#entries[index - offset]!.term;
  }

  lastIndex(): number {
    return this.#entries[0]!.index + this.#entries.length - 1;
  }

  /** Returns the number of entries in memory and the total size of their payloads. Visits every entry. */
  weigh(): { readonly entries: number; readonly dataBytes: number } {
    const dataBytes = this.#entries.reduce((sum, { data }) => sum + data.length, 0);
    return { entries: this.#entries.length - 1, dataBytes };
  }

  firstIndex(): number {
    return this.#entries[0]!.index + 1;
  }

  snapshot(): Snapshot {
    return this.#snapshot;
  }

  /**
   * Replaces the log and the snapshot with a received snapshot. Returns SnapshotOutOfDate unless it is newer than the
   * current one.
   */
  applySnapshot(snapshot: Snapshot): RaftError | undefined {
    const present = snapshotIndex(this.#snapshot);
    // A snapshot at index 0 only carries the bootstrap configuration, and can always be replaced.
    if (present !== 0 && present >= snapshotIndex(snapshot)) return SNAPSHOT_OUT_OF_DATE;
    this.#snapshot = snapshot;
    this.#entries = [dummyEntry(snapshotIndex(snapshot), snapshotTerm(snapshot))];
    return undefined;
  }

  /**
   * Records `data` as the snapshot at `index`. The entries remain until {@link compact} is called. Without `confState`,
   * the previous snapshot's configuration is kept, so pass it if a configuration change was applied since then.
   */
  createSnapshot(index: number, confState: ConfState | undefined, data: Uint8Array): Snapshot | RaftError {
    if (index <= snapshotIndex(this.#snapshot)) return SNAPSHOT_OUT_OF_DATE;
    assert(index <= this.lastIndex(), "createSnapshot: index lies beyond the last index");
    const term = this.#entries[index - this.#entries[0]!.index]!.term;
    const conf = confState ?? this.#snapshot.metadata?.confState ?? emptyConfState();
    this.#snapshot = { data, metadata: { confState: conf, index, term } };
    return this.#snapshot;
  }

  /** Discards the entries up to and including `index`, which must have been applied. */
  compact(index: number): RaftError | undefined {
    const offset = this.#entries[0]!.index;
    if (index <= offset) return COMPACTED;
    assert(index <= this.lastIndex(), "compact: index lies beyond the last index");
    // Splice in place. Copying the remaining entries to a new array every hundred entries caused a tenth of a put's
    // allocations.
    const { term } = this.#entries[index - offset]!;
    this.#entries.splice(0, index - offset);
    this.#entries[0] = dummyEntry(index, term);
    return undefined;
  }

  /** Appends consecutive entries. Existing entries at or after the first new index are discarded. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const first = this.firstIndex();
    const start = entries[0]!.index;
    if (start + entries.length - 1 < first) return;
    const skip = first > start ? first - start : 0;
    const offset = start + skip - this.#entries[0]!.index;
    assert(offset <= this.#entries.length, "append: entries are missing between the log and the new ones");
    if (offset < this.#entries.length) this.#entries.length = offset;
    for (let i = skip; i < entries.length; i++) this.#entries.push(entries[i]!);
  }
}
