/**
 * Allows a limited number of cleanup updates: puts that are needed to delete Kubernetes objects under a key prefix that
 * has filled the quota, and whose writes are otherwise rejected (`quota-guard.ts`). To delete an object that has
 * finalizers, Kubernetes first marks it as terminating, and then removes each finalizer. These are all puts, which add
 * history until the next compaction.
 *
 * Updates of terminating objects and updates that shrink an object have separate allowances, so that a runaway writer
 * of one kind cannot starve the other.
 */
import { isSmallUnreadableUpdate, isTerminating, type KeyUpdate } from "./key-update.ts";

/**
 * Each kind of update may always use this share of the reserve (`quota-guard.ts`) on each member, even if the reserve
 * is mostly used.
 */
const ASSURED_SHARE = 1 / 32;
/**
 * The per-key counters are reset beyond this many keys. They only need to stop a client that keeps rewriting a few
 * keys.
 */
const COUNTED_KEYS_MAX = 10_000;

export interface ReserveState {
  readonly reserveBytes: number;
  /** The bytes of data above the quota. Negative if the data is below the quota. */
  readonly usedBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
}

class Allowance {
  readonly #reserveShare: number;
  readonly #updatesPerKey: number;
  /** The number of admitted updates per key, among those whose history is not compacted yet. */
  readonly #updates = new Map<string, number>();
  /** The bytes of the admitted updates whose history is not compacted yet. */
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
    const hasSpace =
      usedBytes + bytes < this.#reserveShare * reserveBytes || this.#spentBytes < ASSURED_SHARE * reserveBytes;
    if (!hasSpace || updates >= this.#updatesPerKey) return false;
    this.#updates.set(key, updates + 1);
    this.#spentBytes += bytes;
    this.#lastRevision = revision + 1;
    return true;
  }
}

export class CleanupAllowance {
  readonly #terminating = new Allowance({ reserveShare: 1 / 2, updatesPerKey: 8 });
  readonly #shrinking = new Allowance({ reserveShare: 1 / 4, updatesPerKey: 4 });

  /** Returns true if the update is admitted, and charges it to the allowance. */
  take(update: KeyUpdate, reserve: ReserveState): boolean {
    if (isTerminating(update)) return this.#terminating.take(update, reserve);
    const mayBeCleanup = update.growthBytes < 0 || isSmallUnreadableUpdate(update);
    return mayBeCleanup && this.#shrinking.take(update, reserve);
  }
}
