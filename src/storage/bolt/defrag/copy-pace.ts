/**
 * Whether writers have to wait for a defragmentation. All that they write is to be copied too, so the copy ends only if
 * it is the faster one (ADR 0004). Work is counted in bytes.
 */

/** Handling a key takes as long as copying so many bytes. */
const BYTES_PER_KEY = 256;
/** How many times as fast as the writers the copy is to be. */
const LEAD = 2;
/** Nobody waits while the copy owes less. */
const OWED_BYTES_FREE = 32 << 20;
/** More is forgiven: one deletion of a million keys is not to slow all writers that follow. */
const OWED_BYTES_MAX = 2 * OWED_BYTES_FREE;
/** After a commit, however slow the copy is. */
const WAIT_MS_MAX = 200;

export class CopyPace {
  #owedBytes = 0;
  #committedMs = 0;

  committed(keys: number, bytes: number, nowMs: number): void {
    this.#owedBytes = Math.min(OWED_BYTES_MAX, this.#owedBytes + LEAD * (keys * BYTES_PER_KEY + bytes));
    this.#committedMs = nowMs;
  }

  copied(keys: number, bytes: number): void {
    this.#owedBytes = Math.max(0, this.#owedBytes - keys * BYTES_PER_KEY - bytes);
  }

  /** The copy must not rest, or writers will soon have to wait. */
  get isOwing(): boolean {
    return this.#owedBytes > OWED_BYTES_FREE / 4;
  }

  isOutpaced(nowMs: number): boolean {
    return this.#owedBytes > OWED_BYTES_FREE && nowMs - this.#committedMs < WAIT_MS_MAX;
  }
}
