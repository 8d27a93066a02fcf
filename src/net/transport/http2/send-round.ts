/**
 * The streams of one connection that have something to send, served in turn, one frame each: a big reply does not
 * starve small ones.
 */
import { filledArray } from "../../../base/collections/filled-array.ts";
import type { Http2Stream } from "./http2-stream.ts";

export class SendRound {
  #ring: (Http2Stream | undefined)[];
  #head: number;
  #count: number;

  constructor() {
    this.#ring = filledArray(8, undefined);
    this.#head = 0;
    this.#count = 0;
  }

  get empty(): boolean {
    return this.#count === 0;
  }

  /** Adds a stream at the end unless it is in the round already. */
  add(stream: Http2Stream): void {
    if (stream.scheduled) return;
    stream.scheduled = true;
    if (this.#count === this.#ring.length) this.#makeRoom();
    this.#ring[(this.#head + this.#count) & (this.#ring.length - 1)] = stream;
    this.#count++;
  }

  /** Takes the stream whose turn it is; the round must not be empty. */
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
   * Closed streams leave first. While the peer gives no window nobody's turn comes, and each call that was given up
   * would stay here with its request.
   */
  #makeRoom(): void {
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
