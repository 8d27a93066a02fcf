/**
 * Samples the store's revision over time, to find the revisions that are older than a retention period. Revisions have
 * no timestamps.
 */

const SAMPLES_PER_RETENTION = 100;

export class RevisionAges {
  readonly #retentionMs: number;
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];
  /** A revision that was current at least one retention period ago; 0 until that much time has been sampled. */
  expiredRevision = 0;

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs;
  }

  sample(nowMs: number, revision: number): void {
    const samples = this.#samples;
    const last = samples.at(-1);
    if (last === undefined || nowMs - last.atMs >= this.#retentionMs / SAMPLES_PER_RETENTION)
      samples.push({ atMs: nowMs, revision });
    while (samples.length > 0 && nowMs - samples[0]!.atMs >= this.#retentionMs)
      this.expiredRevision = samples.shift()!.revision;
  }
}
