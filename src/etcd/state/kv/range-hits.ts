/**
 * The "hits" of a range: the keys that it found in the index, with the metadata needed to sort and filter them. Values
 * are loaded here only to sort by value.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { KeyBlock } from "../mvcc/key-block.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { keyValueSize, putIndexedKey, putLease, putRevisions } from "../mvcc/key-value.ts";

export class RangeHit {
  /**
   * The key is kept as a reference into the index (`key-block.ts`), because most responses never need it as a string.
   */
  readonly #block: KeyBlock;
  readonly #slot: number;
  #key: string | undefined;
  readonly main: number;
  readonly sub: number;
  readonly created: number;
  readonly version: number;
  /** The stored KeyValue's size, or -1 for an older version, whose size the index does not know. */
  readonly storedBytes: number;
  /** The value. Set only when sorting by value. */
  value: Uint8Array = EMPTY_BYTES;
  /** The stored KeyValue, if it has already been read. */
  stored: Uint8Array | undefined;

  constructor(entry: KeyEntry, found: FoundRevision) {
    this.#block = entry.block;
    this.#slot = entry.slot;
    this.main = found.main;
    this.sub = found.sub;
    this.created = found.created;
    this.version = found.version;
    this.storedBytes = entry.storedBytesOf(found);
  }

  get key(): string {
    return (this.#key ??= this.#block.key(this.#slot));
  }

  get keyLength(): number {
    return this.#block.keyLength(this.#slot);
  }

  /** Encodes the KeyValue without its value. */
  encodeKeyOnly(lease: bigint): Uint8Array {
    const { created, main, version } = this;
    const kv = new Uint8Array(keyValueSize(this.keyLength, created, main, version, 0, lease));
    const at = putRevisions(kv, putLease(kv, kv.length, lease), created, main, version);
    putIndexedKey(kv, at, this.#block, this.#slot);
    return kv;
  }
}

export class RangeHits implements HitSink {
  hits: RangeHit[] = [];

  add(entry: KeyEntry, found: FoundRevision): void {
    this.hits.push(new RangeHit(entry, found));
  }
}
