/**
 * Keeps a summary of the state as of each recent publication, the Raft entry that every member proposes when it starts.
 * All members take their samples at the same entries, so they can be compared while writes go on (ADR 0067).
 */
import type { StateSummary } from "../state/corruption/state-summary.ts";

/** Enough for all members of a cluster to start at once, twice. */
const SAMPLES_MAX = 16;

export interface StateSample {
  readonly index: number;
  readonly summary: StateSummary;
  /** The summary's `keyHash`, once a member has requested it. */
  keyHash: Promise<number> | undefined;
}

export class StateSamples {
  readonly #samples: StateSample[] = [];

  get newest(): StateSample | undefined {
    return this.#samples.at(-1);
  }

  add(index: number, summary: StateSummary): void {
    this.#samples.push({ index, summary, keyHash: undefined });
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  }

  at(index: number): StateSample | undefined {
    return this.#samples.find((sample) => sample.index === index);
  }

  /** Returns the key hash of any sample that has the same keys, so that an idle member scans its database once. */
  knownKeyHash({ revision, compactRevision }: StateSummary): Promise<number> | undefined {
    return this.#samples.find(
      ({ summary, keyHash }) =>
        keyHash !== undefined && summary.revision === revision && summary.compactRevision === compactRevision,
    )?.keyHash;
  }
}
