/**
 * A handle to one key of the index. The index keeps no object per key: it creates a handle for each lookup or visit.
 *
 * A handle always shows the key's current state, and follows the key when it moves to another block of the index
 * (`key-block.ts`). Once a compaction has removed the key, only the handle's `key` may be read.
 */
import { assert } from "../../../base/assert.ts";
import type { BlockRevisions, KeyRevision } from "./block-revisions.ts";
import type { KeyBlock } from "./key-block.ts";
import type { KeyTable } from "./key-table.ts";

/** Reading and copying this many value bytes takes about as long as deleting one key. */
export const BYTES_PER_WEIGHT = 2048;

/** A key's state at some revision. {@link KeyEntry.find} fills it, and callers reuse the object. */
export class FoundRevision implements KeyRevision {
  main = 0;
  sub = 0;
  created = 0;
  version = 0;
}

export class KeyEntry {
  readonly #table: KeyTable<BlockRevisions>;
  #block: KeyBlock<BlockRevisions>;
  #slot: number;
  #key: string | undefined;

  /** Only the index creates entries. Pass `key` if the string is already at hand. */
  constructor(table: KeyTable<BlockRevisions>, block: KeyBlock<BlockRevisions>, slot: number, key?: string) {
    this.#table = table;
    this.#block = block;
    this.#slot = slot;
    this.#key = key;
  }

  /**
   * The key as a latin1 string, allocated on first use. {@link block} and {@link slot} give the bytes without
   * allocating.
   */
  get key(): string {
    return (this.#key ??= this.#block.key(this.#slot));
  }

  get block(): KeyBlock {
    return this.#block;
  }

  get slot(): number {
    return this.#slot;
  }

  /**
   * Returns the revisions of the block that currently holds the key, and updates {@link slot}. The index calls this
   * before reading the slot.
   */
  locate(): BlockRevisions {
    if (this.#block.isRetired) this.#follow();
    return this.#block.values;
  }

  #follow(): void {
    assert(this.#table.seek(this.key), "the key of an entry in use is in the index");
    this.#block = this.#table.block;
    this.#slot = this.#table.slot;
  }

  /** The main revision of the key's newest change, which may be a tombstone. */
  get modMain(): number {
    return this.locate().modMain(this.#slot);
  }

  get modSub(): number {
    return this.locate().modSub(this.#slot);
  }

  /** The key's create revision. Valid only for a live key. */
  get created(): number {
    return this.locate().created(this.#slot);
  }

  /** The number of puts since the key was created. Valid only for a live key. */
  get version(): number {
    return this.locate().version(this.#slot);
  }

  /** The stored size of the newest put. It lets a large range compute its response size without reading the values. */
  get newestBytes(): number {
    return this.locate().newestBytes(this.#slot);
  }

  /**
   * The key's cost when work is divided into steps by key count and may read values: 1, plus 1 per
   * {@link BYTES_PER_WEIGHT} stored bytes.
   */
  get weight(): number {
    return 1 + Math.floor(this.newestBytes / BYTES_PER_WEIGHT);
  }

  /** True if the key currently exists: its newest revision is not a tombstone. */
  get isLive(): boolean {
    return this.locate().isLive(this.#slot);
  }

  /** True if the key has a tombstone or more than one revision. */
  get hasHistory(): boolean {
    return this.locate().hasHistory(this.#slot);
  }

  /** The key's revisions, oldest first, including tombstones. */
  revisions(): Omit<KeyRevision, "created">[] {
    return this.locate().revisions(this.#slot);
  }

  /** Fills `found` with the state at a revision. False if the key did not exist then, or that state was compacted. */
  find(atRevision: number, found: FoundRevision): boolean {
    return this.locate().find(this.#slot, atRevision, found);
  }

  /** The stored size of a revision returned by `find`, or -1 if it is not the key's newest revision. */
  storedBytesOf({ main, sub }: FoundRevision): number {
    const revisions = this.locate();
    const slot = this.#slot;
    return revisions.modMain(slot) === main && revisions.modSub(slot) === sub ? revisions.newestBytes(slot) : -1;
  }

  /** True when the key existed at a revision: `find` without the details. */
  existsAt(atRevision: number): boolean {
    return this.locate().existsAt(this.#slot, atRevision);
  }

  /**
   * True if the index still has the revision (main, sub) of this key. A compaction leaves one revision at or below its
   * target, or two if the key was deleted and put again in the transaction at exactly the target revision.
   * DIVERGES: in that case etcd keeps only the tombstone, and can no longer read the key (ADR 0011).
   */
  retains(main: number, sub: number): boolean {
    return this.locate().retains(this.#slot, main, sub);
  }

  /**
   * True if (main, sub) is a put that a compaction at `atRevision` would keep. etcd excludes tombstones here, so that
   * hashes match those of releases that deleted them (key_index.go `keep`).
   */
  keepsAt(atRevision: number, main: number, sub: number): boolean {
    return this.locate().keepsAt(this.#slot, atRevision, main, sub);
  }
}
