/**
 * Waits for a writable stream's "drain" event. All writers of a stream share one promise, because with small chunks
 * thousands may be waiting. With a listener each, waking them would take quadratic time, and Node would warn of a leak.
 */
import type { Writable } from "node:stream";
import { ClientGoneError } from "./http-exchange.ts";

export class Drained {
  readonly #stream: Writable;
  #wait: Promise<void> | undefined;

  constructor(stream: Writable) {
    this.#stream = stream;
  }

  /** Call this after a write has returned false. Rejects with ClientGoneError if the stream closes before it drains. */
  wait(): Promise<void> {
    this.#wait ??= new Promise((resolve, reject) => {
      const settle = (): void => {
        this.#wait = undefined;
        this.#stream.off("drain", settle);
        this.#stream.off("close", settle);
        if (this.#stream.destroyed) reject(new ClientGoneError("the client went away"));
        else resolve();
      };
      this.#stream.on("drain", settle);
      this.#stream.on("close", settle);
    });
    return this.#wait;
  }
}
