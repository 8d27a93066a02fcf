/**
 * Runs the steps of one {@link StagedWrite}, a write transaction that spans several turns: a large deletion, a large
 * transaction or a lease revocation.
 */

import { assert } from "../../../base/assert.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import { StagedWrite, type Steps } from "./staged-write.ts";
import type { Store } from "./store.ts";
import type { WatchEvent } from "./watch-event.ts";

export class StagedRun<Result> {
  readonly #write: StagedWrite;
  readonly #steps: Steps<Result>;
  #lastStep: IteratorResult<void, Result> | undefined;

  constructor(store: Store, work: (write: StagedWrite) => Steps<Result>) {
    this.#write = new StagedWrite(store);
    this.#steps = work(this.#write);
  }

  /** Runs one step. Returns true after the last step. */
  step(): boolean {
    this.#lastStep = this.#steps.next();
    return this.#lastStep.done === true;
  }

  /** Returns the changes made since the last call. See {@link StagedWrite.takeNewEvents}. */
  takeNewEvents(): readonly WatchEvent[] {
    return this.#write.takeNewEvents();
  }

  /** Calls {@link StagedWrite.finish}, and returns its events with the result of the steps. */
  finish(): { readonly result: Result; readonly events: Sequence<WatchEvent> } {
    assert(this.#lastStep?.done === true, "all steps were taken");
    return { result: this.#lastStep.value, events: this.#write.finish() };
  }
}
