/** A page in the cache, and its owner, which is told when it is evicted. */
import { NodePage } from "../../../codec/bolt/node-page.ts";
import type { PageMemory } from "./frame-memory.ts";

/** Forgets evicted pages: the pager. A slot that it notes for another page by now stays. */
export interface PageOwner {
  dropSlot(id: number, slot: number): void;
}

/** A node page held by the cache. */
export class CachedPage extends NodePage {
  readonly owner: PageOwner;
  /** Index in the cache's slots: below the frame count a frame, else own memory. -1 when dropped. */
  slot: number;
  /** A commit relies on the memory: no eviction, no reuse. */
  pins: number;
  /** Mark of the turn that touched it last. */
  turn: number;
  referenced: boolean;

  constructor(owner: PageOwner, id: number, memory: PageMemory, slot: number, turn: number) {
    super(id, memory.bytes, memory.words, memory.at, memory.length);
    this.owner = owner;
    this.slot = slot;
    this.pins = 0;
    this.turn = turn;
    this.referenced = false;
  }
}
