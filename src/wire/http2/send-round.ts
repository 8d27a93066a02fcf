/**
 * A round-robin queue of a connection's streams that have data to send. Each sends one frame at a time, so that a large
 * response does not starve small ones.
 */
import { filledArray } from "../../base/collections/filled-array.ts";
import type { Http2Stream } from "./http2-stream.ts";

export class SendRound {
  #ring: (Http2Stream | undefined)[] = filledArray(8, undefined);
  #head = 0;
  #count = 0;

  get empty(): boolean {
    return this.#count === 0;
  }

  /** Appends a stream, unless it is already queued. */
  add(stream: Http2Stream): void {
    if (stream.scheduled) return;
    stream.scheduled = true;
    if (this.#count === this.#ring.length) this.#compactOrGrow();
    this.#ring[(this.#head + this.#count) & (this.#ring.length - 1)] = stream;
    this.#count++;
  }

  /** Removes and returns the next stream. The queue must not be empty. */
  take(): Http2Stream {
    const stream = this.#ring[this.#head]!;
    this.#ring[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#ring.length - 1);
    this.#count--;
    stream.scheduled = false;
    return stream;
  }

  clear(): void {
    while (this.#count > 0) this.take();
  }

  /**
   * Removes closed streams before growing the ring. While the connection's window is exhausted no stream is dequeued,
   * so every cancelled call would otherwise stay here and retain its request.
   */
  #compactOrGrow(): void {
    const open: Http2Stream[] = [];
    const size = this.#ring.length;
    while (this.#count > 0) {
      const stream = this.take();
      if (!stream.closed) open.push(stream);
    }
    if (open.length * 2 > size) this.#ring = filledArray(size * 2, undefined);
    for (const stream of open) this.add(stream);
  }
}
