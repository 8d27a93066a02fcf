/** A page in the page cache, and the interface by which its owner is notified of its eviction. */
import { NodePage } from "../format/node-page.ts";
import type { PageMemory } from "./frame-memory.ts";

/**
 * The owner of cached pages (the pager). `dropSlot` reports an eviction. The owner ignores it if the page number has
 * been mapped to another slot since.
 */
export interface PageOwner {
  dropSlot(id: number, slot: number): void;
}

/** A node page held by the cache. */
export class CachedPage extends NodePage {
  readonly owner: PageOwner;
  /**
   * The index in the cache's slots, or -1 once dropped. A slot below the frame count is a fixed-size frame; a page in a
   * higher slot has its own buffer.
   */
  slot: number;
  /** The pin count. While it is positive, a commit uses this memory, which must not be evicted or reused. */
  pins = 0;
  /** The cache's number for the turn in which the page was last accessed. */
  turn: number;
  referenced = false;

  constructor(owner: PageOwner, id: number, memory: PageMemory, slot: number, turn: number) {
    super(id, memory.bytes, memory.words, memory.at, memory.length);
    this.owner = owner;
    this.slot = slot;
    this.turn = turn;
  }
}
