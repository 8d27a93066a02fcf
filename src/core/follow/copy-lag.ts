/** How old a standby's copy is: the time since the source last had a revision that the copy has too. */

/** Within this lag, the backup takes the time of an entry for the time of the source's write. */
export const CURRENT_MS = 3000;

export class CopyLag {
  /** The copy has reached this revision after a longer lag, as after a pause of the process. */
  lateUntilRevision = 0;
  /** The source's revision, as last seen. */
  sourceRevision = 0;
  #currentMs: number;
  /** Reads of the source that the copy has not reached, oldest first, with the time at which each was sent. */
  readonly #ahead: { readonly revision: number; askedMs: number }[] = [];

  constructor(currentMs: number) {
    this.#currentMs = currentMs;
  }

  /** Only for a source that is known to continue the copy. */
  saw(revision: number, askedMs: number): void {
    this.sourceRevision = revision;
    const last = this.#ahead.at(-1);
    if (last?.revision === revision) last.askedMs = askedMs;
    else this.#ahead.push({ revision, askedMs });
  }

  ms(copyRevision: number, nowMs: number): number {
    while (this.#ahead.length > 0 && this.#ahead[0]!.revision <= copyRevision) {
      const { revision, askedMs } = this.#ahead.shift()!;
      if (nowMs - this.#currentMs >= CURRENT_MS) this.lateUntilRevision = revision;
      this.#currentMs = askedMs;
    }
    return nowMs - this.#currentMs;
  }
}
