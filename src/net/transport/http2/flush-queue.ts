/**
 * Connections that have something to send at the end of this turn: one commit answers hundreds of them, and one
 * microtask is enough for all.
 */
import { queueMicrotask } from "../../../io/clock.ts";

export interface Flushable {
  /** Sends what is gathered. */
  flush(): void;
}

export class FlushQueue {
  #waiting: Flushable[];
  readonly #run: () => void;

  constructor() {
    this.#waiting = [];
    this.#run = () => {
      const waiting = this.#waiting;
      this.#waiting = [];
      for (let i = 0; i < waiting.length; i++) waiting[i]!.flush();
    };
  }

  add(connection: Flushable): void {
    if (this.#waiting.push(connection) === 1) queueMicrotask(this.#run);
  }
}
