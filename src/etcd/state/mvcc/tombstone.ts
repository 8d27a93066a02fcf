/**
 * The deletion of one key, serving as both its watch event and its backend entry. It holds no bytes, and encodes them
 * on demand. One request may delete millions of keys, and keeping three encodings of each took more memory than
 * everything else together (bench/stalls.ts).
 */

import { assert } from "../../../base/assert.ts";
import type { ResourceUsage } from "../usage/resource-usage.ts";
import type { LazyEntry } from "./backend.ts";
import type { KeyBlock } from "./key-block.ts";
import type { KeyEntry } from "./key-entry.ts";
import type { KeyIndex } from "./key-index.ts";
import { encodeDeletion, tombstoneSize, writeTombstone } from "./key-value.ts";
import type { LeaseHooks } from "./lease-hooks.ts";
import { markTombstone, TOMBSTONE_KEY_BYTES, writeRevisionKey } from "./revision-key.ts";
import type { WatchEvent } from "./watch-event.ts";

export class Tombstone implements WatchEvent, LazyEntry {
  /** The block of the key index (`key-block.ts`) that holds, or once held, the key. */
  readonly block: KeyBlock;
  readonly slot: number;
  readonly modRevision: number;
  readonly subRevision: number;
  readonly valueBytes: number;
  #key: string | undefined;

  /** Pass `key` if the string is already at hand. */
  constructor({ block, slot }: Pick<KeyEntry, "block" | "slot">, main: number, sub: number, key?: string) {
    this.block = block;
    this.slot = slot;
    this.modRevision = main;
    this.subRevision = sub;
    this.valueBytes = tombstoneSize(block.keyLength(slot));
    this.#key = key;
  }

  get key(): string {
    return (this.#key ??= this.block.key(this.slot));
  }

  get isDelete(): boolean {
    return true;
  }

  get isCreate(): boolean {
    return false;
  }

  get kv(): Uint8Array {
    return encodeDeletion(this.key, this.modRevision);
  }

  get keyBytes(): number {
    return TOMBSTONE_KEY_BYTES;
  }

  writeKey(into: Uint8Array, at: number): void {
    writeRevisionKey(into, at, this.modRevision, this.subRevision);
    markTombstone(into, at);
  }

  writeValue(into: Uint8Array, at: number): void {
    writeTombstone(into, at, this.key);
  }

  /**
   * Records the deletion in the index and the per-prefix usage counts (`resource-usage.ts`). `entry` is the key's index
   * entry.
   */
  record({ index, usage }: { readonly index: KeyIndex; readonly usage: ResourceUsage }, entry: KeyEntry): void {
    usage.tombstone(this.key, this.valueBytes, entry.newestBytes);
    assert(index.tombstone(entry, this.modRevision, this.subRevision), "a live key takes a tombstone");
  }

  /** Detaches the key from its lease. Lease attachments are not versioned, so readers see this immediately. */
  release(leases: LeaseHooks): void {
    const lease = leases.leaseOf(this.key);
    if (lease !== 0n) leases.detach(lease, this.key);
  }
}
