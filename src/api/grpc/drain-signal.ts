/** Waits until a call takes more, or is gone. A drain that comes before somebody waits counts too. */
import { whenCancelled } from "../../base/cancellation.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";

export class DrainSignal {
  readonly #call: ServerCall;
  #isFull: boolean;
  #wake: (() => void) | undefined;

  constructor(call: ServerCall) {
    this.#call = call;
    this.#isFull = false;
    this.#wake = undefined;
    const wake = (): void => {
      this.#isFull = false;
      const waiting = this.#wake;
      this.#wake = undefined;
      waiting?.();
    };
    setCallbacks(call, { onDrain: wake });
    whenCancelled(call, wake);
  }

  /** What `send`, `beginMessage` or `continueMessage` returned. */
  sent(takesMore: boolean): void {
    this.#isFull = !takesMore;
  }

  /** Resolves at once while the call takes more. */
  wait(): Promise<void> {
    if (!this.#isFull || this.#call.cancelled) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
