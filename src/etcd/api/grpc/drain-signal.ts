/**
 * Back-pressure for a sender: waits until a call's send buffer drains or the call is cancelled. A drain that happens
 * before `wait()` is called is not missed.
 */
import { whenCancelled } from "../../../base/cancellation.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";

export class DrainSignal {
  readonly #call: ServerCall;
  #isFull = false;
  #wake: (() => void) | undefined;

  constructor(call: ServerCall) {
    this.#call = call;
    const wake = (): void => {
      this.#isFull = false;
      const waiting = this.#wake;
      this.#wake = undefined;
      waiting?.();
    };
    setCallbacks(call, { onDrain: wake });
    whenCancelled(call, wake);
  }

  /** Records the result of `send`, `beginMessage` or `continueMessage`. False means that the send buffer is full. */
  sent(canSendMore: boolean): void {
    this.#isFull = !canSendMore;
  }

  /** Resolves when the send buffer is not full, or the call is cancelled. */
  wait(): Promise<void> {
    if (!this.#isFull || this.#call.cancelled) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
