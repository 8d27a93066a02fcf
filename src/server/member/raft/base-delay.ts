/**
 * How long a write takes that has no large ones ahead of it: the round trip between members, and their syncs. One write
 * is timed at a time.
 */
export class BaseDelay {
  #ms: number | undefined;
  #timed: { readonly suffix: number; readonly sinceMs: number; readonly isLarge: boolean } | undefined;

  /** 0 until a write has ended. */
  get ms(): number {
    return this.#ms ?? 0;
  }

  /** A write is proposed while no large one is in flight. */
  proposed(suffix: number, nowMs: number, isLarge: boolean): void {
    this.#timed ??= { suffix, sinceMs: nowMs, isLarge };
  }

  /** Requests may have ended. */
  advance(nowMs: number, pending: { has(suffix: number): boolean }): void {
    const timed = this.#timed;
    if (timed === undefined || pending.has(timed.suffix)) return;
    this.#timed = undefined;
    const tookMs = Math.max(1, nowMs - timed.sinceMs);
    // One stall says little, and a large write may only have been slow because it is large.
    this.#ms = Math.min(tookMs, (this.#ms ?? tookMs) * (timed.isLarge ? 1 : 2));
  }
}
