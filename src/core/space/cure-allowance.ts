/**
 * The updates that a refused resource may still make, so that its objects can be deleted. An object with finalizers is
 * first marked, and then each finalizer is removed; all of that is puts, which add history until a compaction.
 *
 * Two kinds of updates have separate allowances, so that a runaway writer of one cannot starve the other.
 */
import { isSmallUnreadableUpdate, isTerminating, type KeyUpdate } from "./key-update.ts";

/** Each member grants this share of the reserve to each kind, however much of the reserve is in use. */
const ASSURED_SHARE = 1 / 32;
/** Beyond that, counting starts again: it only serves to stop a writer of a few keys. */
const COUNTED_KEYS_MAX = 10_000;

export interface ReserveState {
  readonly reserveBytes: number;
  /** The data beyond the quota; negative below it. */
  readonly usedBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
}

class Allowance {
  readonly #reserveShare: number;
  readonly #updatesPerKey: number;
  /** These two count the updates whose history is not compacted yet. */
  readonly #updates = new Map<string, number>();
  #spentBytes = 0;
  #lastRevision = 0;

  constructor(limits: { reserveShare: number; updatesPerKey: number }) {
    this.#reserveShare = limits.reserveShare;
    this.#updatesPerKey = limits.updatesPerKey;
  }

  take({ key, value }: KeyUpdate, { reserveBytes, usedBytes, revision, compactRevision }: ReserveState): boolean {
    if (compactRevision >= this.#lastRevision) this.#spentBytes = 0;
    if (this.#spentBytes === 0 || this.#updates.size >= COUNTED_KEYS_MAX) this.#updates.clear();
    const bytes = key.length + value.length;
    const updates = this.#updates.get(key) ?? 0;
    const hasRoom =
      usedBytes + bytes < this.#reserveShare * reserveBytes || this.#spentBytes < ASSURED_SHARE * reserveBytes;
    if (!hasRoom || updates >= this.#updatesPerKey) return false;
    this.#updates.set(key, updates + 1);
    this.#spentBytes += bytes;
    this.#lastRevision = revision + 1;
    return true;
  }
}

export class CureAllowance {
  readonly #terminating = new Allowance({ reserveShare: 1 / 2, updatesPerKey: 8 });
  readonly #shrinking = new Allowance({ reserveShare: 1 / 4, updatesPerKey: 4 });

  /** Whether the update is admitted; it is then counted. */
  take(update: KeyUpdate, reserve: ReserveState): boolean {
    if (isTerminating(update)) return this.#terminating.take(update, reserve);
    const mayCure = update.growthBytes < 0 || isSmallUnreadableUpdate(update);
    return mayCure && this.#shrinking.take(update, reserve);
  }
}
