/**
 * Drop-behind (ADR 0042): leaves that a list in the order of the file has read into a full cache go again right behind
 * it. So they displace nothing, and their objects do not live long enough for the garbage collector to copy them.
 * Probation would not do: the list itself reads each leaf many times.
 */
import type { CachedPage } from "./cached-page.ts";

/** More than one read brings. */
const LEAVES_MAX = 32;

export class PassingLeaves {
  readonly #leave: (leaf: CachedPage) => void;
  /** Oldest first. */
  readonly #leaves: CachedPage[] = [];

  /**
   * `leave` is called for a leaf when {@link LEAVES_MAX} were added after it, unless a commit has pinned it. It may
   * have left the cache already.
   */
  constructor(leave: (leaf: CachedPage) => void) {
    this.#leave = leave;
  }

  /** Branches stay in the cache. */
  add(page: CachedPage): void {
    if (!page.isLeaf || this.#leaves.push(page) <= LEAVES_MAX) return;
    const oldest = this.#leaves.shift()!;
    if (oldest.pins === 0) this.#leave(oldest);
  }
}
