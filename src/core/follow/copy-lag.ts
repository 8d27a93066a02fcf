/** How old a follower's copy is: the time since the source last had a revision that the copy has too. */

export class CopyLag {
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
    while (this.#ahead.length > 0 && this.#ahead[0]!.revision <= copyRevision)
      this.#currentMs = this.#ahead.shift()!.askedMs;
    return nowMs - this.#currentMs;
  }
}
