/**
 * Connections with output to flush at the end of the current event-loop callback. One commit may respond on hundreds of
 * connections, and a single microtask flushes them all.
 */
import { queueMicrotask } from "../../base/io/clock.ts";

export interface Flushable {
  /** Writes the buffered output to the socket. */
  flush(): void;
}

export class FlushQueue {
  #waiting: Flushable[] = [];
  readonly #run: () => void;

  constructor() {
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
