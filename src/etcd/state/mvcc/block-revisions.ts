/**
 * The revisions of the keys in one block of the index (etcd server/storage/mvcc/key_index.go), and the number of those
 * keys that exist. A key is addressed by its slot (`key-block.ts`), and its history is one ascending list. After put,
 * put, delete, put:
 *
 *   main.sub   2.0   3.0   4.0         6.0
 *   created    2     2     0           6
 *   version    1     2     TOMBSTONE   1
 *              `-- older revisions --' newest
 *
 * Most keys of a large store have only a newest revision, which takes one row of a table.
 */
import { assert } from "../../../base/assert.ts";
import { NumberRows } from "../../../base/collections/number-rows.ts";
import { BLOCK_KEYS_MAX } from "./key-block.ts";
import type { BlockValues } from "./key-table.ts";
import { OlderRevisions } from "./older-revisions.ts";
import { CREATED, MAIN, NEWEST_COLUMNS, OLDER_COUNT, STORED_BYTES, SUB, VERSION } from "./revision-columns.ts";
import { Fate, type RevisionFates } from "./revision-fates.ts";

/** A special version that marks the revision as a deletion. */
export const TOMBSTONE = -1;
/** A special newest version that marks a key whose revisions have all been compacted away. */
const FULLY_COMPACTED = -2;
/**
 * Maximum number of dropped revisions that a compaction records per key (`revision-fates.ts`). It bounds the time to
 * compact a key with millions of revisions.
 */
const RECORDED_REVISIONS_MAX = 128;

/** One revision of a key. */
export interface KeyRevision {
  main: number;
  sub: number;
  /** The main revision of the put that created the key. */
  created: number;
  version: number;
}

export class BlockRevisions implements BlockValues<BlockRevisions> {
  readonly #newest: NumberRows;
  #older: OlderRevisions | undefined;
  #live = 0;
  /** No key in this block was created or deleted after this revision. */
  #changedAt = 0;
  /**
   * Caches the last key count at a past revision, because all pages of a list request the same one. The initial value
   * is valid: no key exists at revision 0.
   */
  #pastCount = 0;
  #pastRevision = 0;

  constructor(capacity: number) {
    this.#newest = new NumberRows({ columns: NEWEST_COLUMNS, capacity, rowsMax: BLOCK_KEYS_MAX });
  }

  get heldBytes(): number {
    return this.#newest.heldBytes + (this.#older?.heldBytes ?? 0);
  }

  // --- Counts ---

  /** Number of keys that currently exist. */
  get live(): number {
    return this.#live;
  }

  /** Whether the same keys existed at `revision` as exist currently. */
  isUnchangedSince(revision: number): boolean {
    return this.#changedAt <= revision;
  }

  /** Whether {@link countAt} can return the count without visiting each key. */
  knowsCountAt(revision: number): boolean {
    return this.isUnchangedSince(revision) || this.#pastRevision === revision;
  }

  /** Number of keys that existed at `revision`, which must not be compacted. */
  countAt(revision: number): number {
    if (this.isUnchangedSince(revision)) return this.#live;
    if (this.#pastRevision !== revision) {
      this.#pastRevision = revision;
      this.#pastCount = 0;
      for (let slot = 0; slot < this.#newest.length; slot++) if (this.existsAt(slot, revision)) this.#pastCount++;
    }
    return this.#pastCount;
  }

  // --- Reads of one key; `KeyEntry` documents them ---

  modMain(slot: number): number {
    return this.#newest.get(slot, MAIN);
  }

  modSub(slot: number): number {
    return this.#newest.get(slot, SUB);
  }

  created(slot: number): number {
    return this.#newest.get(slot, CREATED);
  }

  version(slot: number): number {
    return this.#newest.get(slot, VERSION);
  }

  newestBytes(slot: number): number {
    return this.#newest.get(slot, STORED_BYTES);
  }

  isLive(slot: number): boolean {
    return this.version(slot) >= 0;
  }

  isFullyCompacted(slot: number): boolean {
    return this.version(slot) === FULLY_COMPACTED;
  }

  hasHistory(slot: number): boolean {
    return !this.isLive(slot) || this.#olderCount(slot) > 0;
  }

  existsAt(slot: number, revision: number): boolean {
    if (this.modMain(slot) <= revision) return this.isLive(slot);
    return this.#isPut(slot, this.#lastAtOrBefore(slot, revision));
  }

  find(slot: number, revision: number, found: KeyRevision): boolean {
    const newest = this.#newest;
    found.main = newest.get(slot, MAIN);
    if (found.main > revision) return this.#findOlder(slot, revision, found);
    found.sub = newest.get(slot, SUB);
    found.created = newest.get(slot, CREATED);
    found.version = newest.get(slot, VERSION);
    return found.version >= 0;
  }

  #findOlder(slot: number, revision: number, found: KeyRevision): boolean {
    const i = this.#lastAtOrBefore(slot, revision);
    if (i < 0) return false;
    const older = this.#older!;
    found.main = older.get(slot, i, MAIN);
    found.sub = older.get(slot, i, SUB);
    found.created = older.get(slot, i, CREATED);
    found.version = older.get(slot, i, VERSION);
    return found.version >= 0;
  }

  /** The key's revisions, oldest first, including tombstones. */
  revisions(slot: number): Omit<KeyRevision, "created">[] {
    const length = this.#olderCount(slot) + 1;
    return Array.from({ length }, (_, i) => ({
      main: this.#get(slot, i, MAIN),
      sub: this.#get(slot, i, SUB),
      version: this.#get(slot, i, VERSION),
    }));
  }

  revisionCount(slot: number): number {
    return this.#olderCount(slot) + 1;
  }

  /** Fills `found` with the i-th of a key's revisions, oldest first. */
  revisionAt(slot: number, i: number, found: KeyRevision): void {
    found.main = this.#get(slot, i, MAIN);
    found.sub = this.#get(slot, i, SUB);
    found.created = this.#get(slot, i, CREATED);
    found.version = this.#get(slot, i, VERSION);
  }

  retains(slot: number, main: number, sub: number): boolean {
    for (let i = this.#lastAtOrBefore(slot, main); i >= 0 && this.#get(slot, i, MAIN) === main; i--)
      if (this.#get(slot, i, SUB) === sub) return !this.isFullyCompacted(slot);
    return false;
  }

  keepsAt(slot: number, revision: number, main: number, sub: number): boolean {
    const i = this.#compactionPoint(slot, revision);
    return this.#isPut(slot, i) && this.#get(slot, i, MAIN) === main && this.#get(slot, i, SUB) === sub;
  }

  // --- Writes ---

  /** Fills the next slot with the first known revision of a key. */
  push({ main, sub, created, version }: Readonly<KeyRevision>, storedBytes: number): void {
    const slot = this.#newest.extend(1);
    this.#setNewest(slot, main, sub, created, version);
    this.#newest.set(slot, STORED_BYTES, storedBytes);
    if (version !== TOMBSTONE) this.#changeLive(1, main);
  }

  pushFrom(source: BlockRevisions, sourceSlot: number): void {
    const slot = this.#newest.extend(1);
    this.#newest.copyRow(slot, source.#newest, sourceSlot);
    this.#newest.set(slot, OLDER_COUNT, 0);
    if (source.#olderCount(sourceSlot) > 0)
      (this.#older ??= new OlderRevisions(this.#newest)).adopt(slot, source.#older!, sourceSlot);
    this.#changeLive(this.isLive(slot) ? 1 : 0, source.#changedAt);
  }

  put(slot: number, main: number, sub: number, storedBytes: number): void {
    if (this.isLive(slot)) {
      this.#append(slot, main, sub, this.created(slot), this.version(slot) + 1);
    } else {
      this.#append(slot, main, sub, main, 1);
      this.#changeLive(1, main);
    }
    this.#newest.set(slot, STORED_BYTES, storedBytes);
  }

  /** Records the deletion of a key, which must exist. */
  tombstone(slot: number, main: number, sub: number): void {
    this.#append(slot, main, sub, 0, TOMBSTONE);
    this.#changeLive(-1, main);
  }

  /**
   * Drops the key's revisions that no read at or after `revision` can see. Returns true if a revision at or before
   * `revision` remains: a put, or a tombstone exactly at `revision`. If the key has no revision left at all
   * ({@link isFullyCompacted}), the caller removes the key. The kept put and the newest dropped revisions are recorded
   * in `fates`, which saves the backend scan from looking them up.
   */
  compact(slot: number, revision: number, fates?: RevisionFates): boolean {
    const i = this.#compactionPoint(slot, revision);
    if (i < 0) return false;
    const stays = this.#isPut(slot, i) || this.#get(slot, i, MAIN) === revision;
    const dropped = stays ? i : i + 1;
    if (fates !== undefined) {
      for (let j = Math.max(0, dropped - RECORDED_REVISIONS_MAX); j < dropped; j++)
        fates.note(this.#get(slot, j, MAIN), this.#get(slot, j, SUB), Fate.Dropped);
      if (this.#isPut(slot, i)) fates.note(this.#get(slot, i, MAIN), this.#get(slot, i, SUB), Fate.KeptPut);
    }
    const older = this.#olderCount(slot);
    if (dropped > 0) this.#older?.dropFirst(slot, Math.min(dropped, older));
    if (dropped > older) this.#newest.set(slot, VERSION, FULLY_COMPACTED);
    return stays;
  }

  /** Frees memory after the block's keys were compacted. */
  trim(): void {
    if (this.#older?.isEmpty === true) this.#older = undefined;
    this.#older?.trim();
  }

  #append(slot: number, main: number, sub: number, created: number, version: number): void {
    const last = this.modMain(slot);
    assert(main > last || (main === last && sub > this.modSub(slot)), "revisions of a key must grow");
    assert(!this.isFullyCompacted(slot), "a key that changes is in the index");
    (this.#older ??= new OlderRevisions(this.#newest)).push(slot);
    this.#setNewest(slot, main, sub, created, version);
  }

  #setNewest(slot: number, main: number, sub: number, created: number, version: number): void {
    this.#newest.set(slot, MAIN, main);
    this.#newest.set(slot, SUB, sub);
    this.#newest.set(slot, CREATED, created);
    this.#newest.set(slot, VERSION, version);
  }

  #changeLive(by: number, revision: number): void {
    this.#live += by;
    if (this.#changedAt < revision) this.#changedAt = revision;
  }

  // --- A key's history as one list: index i counts from the oldest revision, and -1 means none ---

  #olderCount(slot: number): number {
    return this.#newest.get(slot, OLDER_COUNT);
  }

  #get(slot: number, i: number, column: number): number {
    return i === this.#olderCount(slot) ? this.#newest.get(slot, column) : this.#older!.get(slot, i, column);
  }

  #isPut(slot: number, i: number): boolean {
    return i >= 0 && this.#get(slot, i, VERSION) >= 0;
  }

  #lastAtOrBefore(slot: number, revision: number): number {
    let low = 0;
    let high = this.#olderCount(slot);
    if (this.modMain(slot) <= revision) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#older!.get(slot, middle, MAIN) <= revision) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /**
   * The history index before which a compaction drops everything: that of the first tombstone at `revision`, or else
   * that of the last change at or before `revision`.
   */
  #compactionPoint(slot: number, revision: number): number {
    let point = this.#lastAtOrBefore(slot, revision);
    for (let i = point - 1; i >= 0 && this.#get(slot, i, MAIN) === revision; i--) if (!this.#isPut(slot, i)) point = i;
    return point;
  }
}
