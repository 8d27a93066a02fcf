/**
 * The revisions of one key (etcd server/storage/mvcc/key_index.go). A life of a key from creation to tombstone is a
 * generation.
 *
 * put(1.0) put(2.0) tombstone(3.0) put(4.0) tombstone(5.0) put(6.0):
 *
 *   closed:   [1.0 2.0 3.0t] [4.0 5.0t]
 *   current:  created 6, version 1, newest 6.0, older: none
 *
 * A key that was put once is one object without arrays: this is the form of nearly all keys of a large store. After a
 * tombstone the entry is dead (version DEAD) until it is put again. Invariants: revisions ascend; every closed
 * generation ends in its tombstone, unless it is a {@link GenerationPart}; an entry without any generation is removed
 * from the index by its owner.
 */
import { assert } from "../../../src/base/assert.ts";
import {
  dropFirst,
  firstOf,
  Generation,
  GenerationPart,
  hasRevision,
  lastAtOrBefore,
  tombstoneMain,
  withRevision,
} from "./generation.ts";

/** Reading and copying this many bytes takes about as long as deleting a key. */
export const BYTES_PER_WEIGHT = 2048;

const DEAD = -1;
/**
 * The size of a generation part: a million revisions. V8 aborts when an array outgrows 112 million numbers, which a
 * database of 4 GB can reach.
 */
const PART_NUMBERS = 2 ** 21;

/** A key's state at a revision; filled by {@link KeyEntry.find}, and reused by callers. */
export class FoundRevision {
  main = 0;
  sub = 0;
  created = 0;
  version = 0;
}

export class KeyEntry {
  /** One character per byte. */
  readonly key: string;
  /** The newest revision, tombstones included. */
  modMain: number;
  modSub: number;
  /** Main revision of the first put of the current generation. */
  created: number;
  /** Puts in the current generation, DEAD after a tombstone. */
  version: number;
  /** Length of the stored bytes of the newest revision: sizes of long lists are known without reading them. */
  newestBytes: number;
  /** Current generation without its newest revision: main and sub in turn. */
  #older: number[] | undefined;
  #closed: Generation[] | undefined;

  /** Creates an entry whose only known revision is this put. */
  constructor(key: string, main: number, sub: number, created: number, version: number, newestBytes: number) {
    this.key = key;
    this.modMain = main;
    this.modSub = sub;
    this.created = created;
    this.version = version;
    this.newestBytes = newestBytes;
    this.#older = undefined;
    this.#closed = undefined;
  }

  /** The entry's cost, counted in keys, for sliced work that may read values: 1, or more for a large value. */
  get weight(): number {
    return 1 + Math.floor(this.newestBytes / BYTES_PER_WEIGHT);
  }

  /**
   * Creates an entry whose only known revision is a tombstone, as after a compaction at the tombstone and a restart.
   */
  static ofTombstone(key: string, main: number, sub: number): KeyEntry {
    const entry = new KeyEntry(key, main, sub, 0, DEAD, 0);
    entry.#closed = [new Generation(0, 1, [main, sub])];
    return entry;
  }

  /** The key exists after its newest revision. */
  get isLive(): boolean {
    return this.version !== DEAD;
  }

  /** Whether the entry has a tombstone, or more than one revision. */
  get hasHistory(): boolean {
    return this.#older !== undefined || this.#closed !== undefined;
  }

  /** True when compaction left nothing; the owner then forgets the entry. */
  get isEmpty(): boolean {
    return this.version === DEAD && this.#closed === undefined;
  }

  put(main: number, sub: number, newestBytes: number): void {
    assert(main > this.modMain || (main === this.modMain && sub > this.modSub), "revisions of a key must grow");
    if (this.version === DEAD) {
      this.created = main;
      this.version = 1;
    } else {
      this.#older = this.#olderWithNewest();
      this.version++;
      if (this.#older.length >= PART_NUMBERS)
        this.#close(new GenerationPart(this.created, this.version, withRevision(this.#older, main, sub)));
    }
    this.newestBytes = newestBytes;
    this.modMain = main;
    this.modSub = sub;
  }

  /** Ends the current generation; false (and no change) when the key does not exist. */
  tombstone(main: number, sub: number): boolean {
    if (this.version === DEAD) return false;
    assert(main > this.modMain || (main === this.modMain && sub > this.modSub), "revisions of a key must grow");
    const revisions = withRevision(this.#olderWithNewest(), main, sub);
    this.#close(new Generation(this.created, this.version + 1, revisions));
    this.modMain = main;
    this.modSub = sub;
    this.created = 0;
    this.version = DEAD;
    return true;
  }

  #close(generation: Generation): void {
    if (this.#closed === undefined) this.#closed = [generation];
    else this.#closed.push(generation);
    this.#older = undefined;
  }

  /** What `#older` becomes when the newest revision is followed by another. */
  #olderWithNewest(): number[] {
    const { modMain, modSub } = this;
    return this.#older === undefined ? [modMain, modSub] : withRevision(this.#older, modMain, modSub);
  }

  /** Fills `found` with the state at a revision; false when the key did not exist then (or its state was compacted). */
  find(atRevision: number, found: FoundRevision): boolean {
    if (this.version !== DEAD) {
      if (this.modMain <= atRevision) {
        found.main = this.modMain;
        found.sub = this.modSub;
        found.created = this.created;
        found.version = this.version;
        return true;
      }
      const older = this.#older;
      if (older !== undefined && older[0]! <= atRevision) {
        const i = lastAtOrBefore(older, atRevision);
        found.main = older[2 * i]!;
        found.sub = older[2 * i + 1]!;
        found.created = this.created;
        found.version = this.version - (older.length / 2 - i);
        return true;
      }
    }
    const generation = this.#closedAt(atRevision);
    if (generation === undefined) return false;
    const { created, version, revisions } = generation;
    const i = lastAtOrBefore(revisions, atRevision);
    found.main = revisions[2 * i]!;
    found.sub = revisions[2 * i + 1]!;
    found.created = created;
    found.version = version - (revisions.length / 2 - i - 1);
    return true;
  }

  /** True when the key existed at a revision: `find` without the details. */
  existsAt(atRevision: number): boolean {
    if (this.version !== DEAD) {
      if (this.modMain <= atRevision) return true;
      if (this.#older !== undefined && this.#older[0]! <= atRevision) return true;
    }
    return this.#closedAt(atRevision) !== undefined;
  }

  /**
   * The closed generation in which the key existed at a revision. The key of a lock may have a hundred thousand
   * generations.
   */
  #closedAt(atRevision: number): Generation | undefined {
    const closed = this.#closed;
    if (closed === undefined) return undefined;
    const last = closed[firstOf(closed, ({ revisions }) => revisions[0]! > atRevision) - 1];
    return last !== undefined && tombstoneMain(last) > atRevision ? last : undefined;
  }

  /**
   * Forgets what no read at or above a revision can see. True when one revision at or below it stays: the newest one of
   * its generation, which may be a tombstone exactly at the revision.
   */
  compact(atRevision: number): boolean {
    const closed = this.#closed;
    if (closed !== undefined) {
      const drop = firstOf(closed, (generation) => generation.outlasts(atRevision));
      if (drop === closed.length) {
        this.#closed = undefined;
      } else {
        if (drop > 0) this.#closed = closed.slice(drop);
        const generation = closed[drop]!;
        const i = lastAtOrBefore(generation.revisions, atRevision);
        dropFirst(generation.revisions, i);
        return i >= 0;
      }
    }
    if (this.version === DEAD) return false;
    if (this.modMain <= atRevision) {
      this.#older = undefined;
      return true;
    }
    const older = this.#older;
    if (older === undefined) return false;
    const i = lastAtOrBefore(older, atRevision);
    dropFirst(older, i);
    return i >= 0;
  }

  /**
   * Whether the entry holds (main, sub). After {@link compact}, it holds one revision at or below the target, or two if
   * the key was deleted and put again in the transaction of exactly that revision (DIVERGES:
   * etcd keeps the tombstone only and cannot read the key any more; ADR 0011).
   */
  retains(main: number, sub: number): boolean {
    if (this.modMain === main && this.modSub === sub) return !this.isEmpty;
    if (this.#older !== undefined && hasRevision(this.#older, main, sub)) return true;
    if (this.#closed !== undefined) {
      for (const { revisions } of this.#closed) {
        if (revisions[0]! > main) break;
        if (hasRevision(revisions, main, sub)) return true;
      }
    }
    return false;
  }

  /**
   * True when a compaction at a revision would keep (main, sub) and it is no tombstone: etcd leaves tombstones out here
   * so that hashes equal those of versions that deleted them (key_index.go `keep`).
   */
  keepsAt(atRevision: number, main: number, sub: number): boolean {
    const closed = this.#closed;
    const generation = closed?.[firstOf(closed, (each) => each.outlasts(atRevision))];
    if (generation !== undefined) {
      const { revisions } = generation;
      const i = lastAtOrBefore(revisions, atRevision);
      return i >= 0 && 2 * i !== revisions.length - 2 && revisions[2 * i] === main && revisions[2 * i + 1] === sub;
    }
    if (this.version === DEAD) return false;
    if (this.modMain <= atRevision) return this.modMain === main && this.modSub === sub;
    const older = this.#older;
    if (older === undefined) return false;
    const i = lastAtOrBefore(older, atRevision);
    return i >= 0 && older[2 * i] === main && older[2 * i + 1] === sub;
  }
}
