/**
 * Measures the lag of a standby: the time since its source cluster was last seen at a revision that the standby's copy
 * has reached.
 */

/**
 * Below this lag the copy counts as current. The standby's backup then uses the time at which the standby applied a
 * write as the time of that write on the source.
 */
export const CURRENT_MS = 3000;

export class CopyLag {
  /**
   * The last revision that the copy reached with a lag of at least {@link CURRENT_MS}, for example after the process
   * was paused.
   */
  lateUntilRevision = 0;
  /** The source's revision, as last seen. */
  sourceRevision = 0;
  #currentMs: number;
  /**
   * Revisions read from the source that the copy has not reached yet, oldest first, each with the time at which the
   * read was sent.
   */
  readonly #ahead: { readonly revision: number; sentMs: number }[] = [];

  constructor(currentMs: number) {
    this.#currentMs = currentMs;
  }

  /**
   * Records the source's revision from a read sent at `sentMs`. Call it only after verifying that the source has not
   * been wiped or restored since the copy was made.
   */
  saw(revision: number, sentMs: number): void {
    this.sourceRevision = revision;
    const last = this.#ahead.at(-1);
    if (last?.revision === revision) last.sentMs = sentMs;
    else this.#ahead.push({ revision, sentMs });
  }

  ms(copyRevision: number, nowMs: number): number {
    while (this.#ahead.length > 0 && this.#ahead[0]!.revision <= copyRevision) {
      const { revision, sentMs } = this.#ahead.shift()!;
      if (nowMs - this.#currentMs >= CURRENT_MS) this.lateUntilRevision = revision;
      this.#currentMs = sentMs;
    }
    return nowMs - this.#currentMs;
  }
}
