/**
 * A handle to one key of the index. The index keeps no object per key: it makes a handle for each lookup or visit.
 *
 * A handle always shows the key's current state, and follows the key when it moves to another block. Once a compaction
 * has removed the key, only the key itself may be read.
 */
import { assert } from "../../base/assert.ts";
import type { BlockRevisions, KeyRevision } from "./block-revisions.ts";
import type { KeyBlock } from "./key-block.ts";
import type { KeyTable } from "./key-table.ts";

/** Reading and copying them takes about as long as deleting a key. */
export const BYTES_PER_WEIGHT = 2048;

/** Where a key stood at a revision; filled by {@link KeyEntry.find}, reused by callers. */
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

  /** For the index. `key`: if the caller has the string already. */
  constructor(table: KeyTable<BlockRevisions>, block: KeyBlock<BlockRevisions>, slot: number, key?: string) {
    this.#table = table;
    this.#block = block;
    this.#slot = slot;
    this.#key = key;
  }

  /** One character per byte. Makes a string; {@link block} and {@link slot} give the bytes without one. */
  get key(): string {
    return (this.#key ??= this.#block.key(this.#slot));
  }

  get block(): KeyBlock {
    return this.#block;
  }

  get slot(): number {
    return this.#slot;
  }

  /** For the index: the revisions of the key's current block. Call it before reading {@link slot}, which it updates. */
  locate(): BlockRevisions {
    if (this.#block.isRetired) this.#follow();
    return this.#block.values;
  }

  #follow(): void {
    assert(this.#table.seek(this.key), "the key of an entry in use is in the index");
    this.#block = this.#table.block;
    this.#slot = this.#table.slot;
  }

  /** The newest revision, tombstones included. */
  get modMain(): number {
    return this.locate().modMain(this.#slot);
  }

  get modSub(): number {
    return this.locate().modSub(this.#slot);
  }

  /** Of a live key: the main revision of the put that created it. */
  get created(): number {
    return this.locate().created(this.#slot);
  }

  /** Of a live key: the puts since its creation. */
  get version(): number {
    return this.locate().version(this.#slot);
  }

  /** Length of the stored bytes of the newest put: sizes of long lists are known without reading them. */
  get newestBytes(): number {
    return this.locate().newestBytes(this.#slot);
  }

  /**
   * For how many keys it counts where work is divided by keys, and may read their values: 1, or more for a large value.
   */
  get weight(): number {
    return 1 + Math.floor(this.newestBytes / BYTES_PER_WEIGHT);
  }

  /** The key exists after its newest revision. */
  get isLive(): boolean {
    return this.locate().isLive(this.#slot);
  }

  /** It knows a tombstone, or more than one revision. */
  get hasHistory(): boolean {
    return this.locate().hasHistory(this.#slot);
  }

  /** Oldest first, tombstones included. */
  revisions(): Omit<KeyRevision, "created">[] {
    return this.locate().revisions(this.#slot);
  }

  /** Fills `found` with the state at a revision. False if the key did not exist then, or that state was compacted. */
  find(atRevision: number, found: FoundRevision): boolean {
    return this.locate().find(this.#slot, atRevision, found);
  }

  /** Length of the stored bytes of a revision that was found; -1 unless it is the newest. */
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
   * True when (main, sub) is known here. After a compaction that is what stays of the revisions at or below its target:
   * one, or two when the key was deleted and put again in the transaction of exactly that revision (DIVERGES: etcd
   * keeps the tombstone only and cannot read the key any more; ADR 0011).
   */
  retains(main: number, sub: number): boolean {
    return this.locate().retains(this.#slot, main, sub);
  }

  /**
   * True when a compaction at a revision would keep (main, sub) and it is no tombstone: etcd leaves tombstones out here
   * so that hashes equal those of versions that deleted them (key_index.go `keep`).
   */
  keepsAt(atRevision: number, main: number, sub: number): boolean {
    return this.locate().keepsAt(this.#slot, atRevision, main, sub);
  }
}
