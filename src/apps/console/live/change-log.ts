/**
 * The recent changes of all keys, without their values. The console's process keeps them, so that they outlast a page's
 * request. Wherever changes may be missing, the log has a gap.
 */
import type { Change, ChangeGap } from "../protocol.ts";

export interface ChangeLogLimits {
  readonly entriesMax: number;
  /** The total length of the keys. */
  readonly charactersMax: number;
}

export class ChangeLog {
  readonly #limits: ChangeLogLimits;
  #entries: (Change | ChangeGap)[] = [];
  #characters = 0;

  constructor(limits: ChangeLogLimits = { entriesMax: 100_000, charactersMax: 16 << 20 }) {
    this.#limits = limits;
  }

  /** The entries, oldest first. */
  get entries(): readonly (Change | ChangeGap)[] {
    return this.#entries;
  }

  /** Appends an entry. Above a limit, the older half of the log becomes a gap. */
  add(entry: Change | ChangeGap): void {
    this.#entries.push(entry);
    this.#characters += lengthOf(entry);
    if (this.#entries.length <= this.#limits.entriesMax && this.#characters <= this.#limits.charactersMax) return;
    this.#entries = [{ gap: "dropped" }, ...this.#entries.slice(Math.ceil(this.#entries.length / 2))];
    this.#characters = this.#entries.reduce((sum, each) => sum + lengthOf(each), 0);
  }
}

function lengthOf(entry: Change | ChangeGap): number {
  return "key" in entry ? entry.key.length : 0;
}

/** The most revisions that a watch reads from the cluster's history when it resumes. Their values are read too. */
export const CATCH_UP_REVISIONS_MAX = 10_000;

/**
 * Returns the revision after which a watch resumes, given the last one that it has `seen` and the cluster's `current`
 * one. The result differs from `seen` if the watch is too far behind, or if a restore took the cluster back.
 */
export function resumeRevision({ seen, current }: Record<"seen" | "current", number>): number {
  return Math.min(current, Math.max(seen, current - CATCH_UP_REVISIONS_MAX));
}
