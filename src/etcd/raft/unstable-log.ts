/**
 * The tail of the Raft log that is not yet known to be in stable storage: an optional snapshot and the entries after
 * it. A part is "in progress" once it has been passed to the application for writing.
 *
 *        offset          offsetInProgress
 *          |  in progress  |  not yet in a Ready |
 *   -------+---------------+---------------------+   index
 *
 * Invariants: entries[i].index === offset + i; offset <= offsetInProgress <= offset + entries.length. `offset` may be
 * below the last stable index, in which case the next write replaces the stable tail. Returned arrays are copies, but
 * their entries are shared. Keeps the behaviour of log_unstable.go (etcd-io/raft v3.7.0).
 */
import { assert } from "../../base/assert.ts";
import type { RaftLogger } from "./raft-logger.ts";
import { type Entry, type Snapshot, snapshotIndex, snapshotTerm } from "./types.ts";

/** Returned for an index or term that the unstable log does not have. */
export const UNKNOWN = -1;

export class UnstableLog {
  snapshot: Snapshot | undefined;
  entries: Entry[] = [];
  /** Index of entries[0], or of the next entry when there is none. */
  offset: number;
  snapshotInProgress = false;
  /** Entries below this index are being written. */
  offsetInProgress: number;
  readonly #logger: RaftLogger;

  constructor(offset: number, logger: RaftLogger) {
    this.offset = offset;
    this.offsetInProgress = offset;
    this.#logger = logger;
  }

  /** The first index after the snapshot, or {@link UNKNOWN} if there is no snapshot. */
  firstIndex(): number {
    return this.snapshot === undefined ? UNKNOWN : snapshotIndex(this.snapshot) + 1;
  }

  /** Last index of the entries or else of the snapshot, or {@link UNKNOWN}. */
  lastIndex(): number {
    if (this.entries.length !== 0) return this.offset + this.entries.length - 1;
    return this.snapshot === undefined ? UNKNOWN : snapshotIndex(this.snapshot);
  }

  /** Term of the entry (or snapshot) at an index, or {@link UNKNOWN}. */
  term(index: number): number {
    if (index < this.offset) {
      if (this.snapshot !== undefined && snapshotIndex(this.snapshot) === index) return snapshotTerm(this.snapshot);
      return UNKNOWN;
    }
    const position = index - this.offset;
    return position < this.entries.length ? this.entries[position]!.term : UNKNOWN;
  }

  hasNextEntries(): boolean {
    return this.offset + this.entries.length > this.offsetInProgress;
  }

  /** Returns the entries that have not been passed to the application for writing. */
  nextEntries(): Entry[] {
    return this.entries.slice(this.offsetInProgress - this.offset);
  }

  /** Returns the snapshot, unless it is already being written. */
  nextSnapshot(): Snapshot | undefined {
    return this.snapshotInProgress ? undefined : this.snapshot;
  }

  /** Marks all entries and the snapshot as being written. */
  acceptInProgress(): void {
    if (this.entries.length > 0) this.offsetInProgress = this.offset + this.entries.length;
    if (this.snapshot !== undefined) this.snapshotInProgress = true;
  }

  /**
   * Drops the entries up to `index`, because they are stable. Does nothing unless the entry at `index` still has
   * `term`, since it may have been replaced during the write. The caller guarantees that no write in progress can
   * overwrite these entries.
   */
  stableTo(index: number, term: number): void {
    const ourTerm = this.term(index);
    if (ourTerm === UNKNOWN) {
      this.#logger.info(`entry at index ${index} missing from unstable log; ignoring`);
      return;
    }
    if (index < this.offset) {
      this.#logger.info(`entry at index ${index} matched unstable snapshot; ignoring`);
      return;
    }
    if (ourTerm !== term) {
      this.#logger.info(
        `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${ourTerm}) in unstable log; ignoring`,
      );
      return;
    }
    const count = index + 1 - this.offset;
    this.entries = count === this.entries.length ? [] : this.entries.slice(count);
    this.offset = index + 1;
    if (this.offsetInProgress < this.offset) this.offsetInProgress = this.offset;
  }

  /** Drops the snapshot if it has the given index, because it is stable. */
  stableSnapshotTo(index: number): void {
    if (this.snapshot !== undefined && snapshotIndex(this.snapshot) === index) {
      this.snapshot = undefined;
      this.snapshotInProgress = false;
    }
  }

  /** Discards all entries, and makes `snapshot` the unstable snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshotIndex(snapshot) + 1;
    this.offsetInProgress = this.offset;
    this.entries = [];
    this.snapshot = snapshot;
    this.snapshotInProgress = false;
  }

  /**
   * Appends the consecutive entries from `entries[from]` on, after truncating the existing entries at those indexes or
   * later.
   */
  truncateAndAppend(entries: readonly Entry[], from = 0): void {
    const first = entries[from]!.index;
    if (first === this.offset + this.entries.length) {
      for (let i = from; i < entries.length; i++) this.entries.push(entries[i]!);
      return;
    }
    if (first <= this.offset) {
      this.#logger.info(`replace the unstable entries from index ${first}`);
      this.entries = entries.slice(from);
      this.offset = first;
      this.offsetInProgress = first;
      return;
    }
    this.#logger.info(`truncate the unstable entries before index ${first}`);
    assert(first < this.offset + this.entries.length, "unstable log: entries are missing before the new ones");
    this.entries.length = first - this.offset;
    for (let i = from; i < entries.length; i++) this.entries.push(entries[i]!);
    if (this.offsetInProgress > first) this.offsetInProgress = first;
  }
}
