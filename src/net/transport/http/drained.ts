/**
 * Waiting for a client to read on. All who wait for one stream share the wait: of small pieces thousands may, and with
 * listeners of their own they would take quadratic time to wake, and Node would warn of a leak.
 */
import type { Writable } from "node:stream";
import { ClientGoneError } from "./http-exchange.ts";

export class Drained {
  readonly #stream: Writable;
  #wait: Promise<void> | undefined;

  constructor(stream: Writable) {
    this.#stream = stream;
    this.#wait = undefined;
  }

  /** After a write that found no room. Rejects with ClientGoneError when the stream closes before there is some. */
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
