/**
 * Decides when a step of a transaction must yield: when its keys reach a total weight (one per key, and more for large
 * values: `KeyEntry.weight`), or it has waited too long for the disk.
 */
import { type Backend, WAIT_MS_MAX } from "../mvcc/backend.ts";

export class StepBudget {
  /** The weight of the keys processed in this step. The caller adds to it. */
  weight = 0;
  readonly #backend: Backend;
  readonly #keysPerStep: number;
  /** The backend's total disk wait time at the start of the step. */
  #waitedMs: number;

  /** Starts the first step. */
  constructor(backend: Backend, keysPerStep: number) {
    this.#backend = backend;
    this.#keysPerStep = keysPerStep;
    this.#waitedMs = backend.waitedMs;
  }

  get isSpent(): boolean {
    return this.weight >= this.#keysPerStep || this.#backend.waitedMs - this.#waitedMs > WAIT_MS_MAX;
  }

  /** Starts the next step. */
  restart(): void {
    this.weight = 0;
    this.#waitedMs = this.#backend.waitedMs;
  }
}
