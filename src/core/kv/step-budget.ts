/**
 * When a step of a transaction has done enough: by the weight of its keys (`KeyEntry.weight`), or by how long it has
 * waited for the disk.
 */
import { type Backend, WAIT_MS_MAX } from "../mvcc/backend.ts";

export class StepBudget {
  /** Of this step so far. Its owner adds to it. */
  weight: number;
  readonly #backend: Backend;
  readonly #keysPerStep: number;
  /** What the disk had been waited for when the step began. */
  #waitedMs: number;

  /** The first step begins now. */
  constructor(backend: Backend, keysPerStep: number) {
    this.weight = 0;
    this.#backend = backend;
    this.#keysPerStep = keysPerStep;
    this.#waitedMs = backend.waitedMs;
  }

  get isSpent(): boolean {
    return this.weight >= this.#keysPerStep || this.#backend.waitedMs - this.#waitedMs > WAIT_MS_MAX;
  }

  /** The next step begins. */
  restart(): void {
    this.weight = 0;
    this.#waitedMs = this.#backend.waitedMs;
  }
}
