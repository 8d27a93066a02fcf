/**
 * The IDs of the streams that we most recently reset or refused. Frames for them may still be in flight, and are
 * ignored (RFC 9113 section 5.1).
 */
const REMEMBERED = 256;

export class ResetStreams {
  /** A ring buffer that grows on demand, because most connections reset no stream. */
  readonly #ids: number[] = [];
  #next = 0;

  add(streamId: number): void {
    this.#ids[this.#next] = streamId;
    this.#next = (this.#next + 1) % REMEMBERED;
  }

  has(streamId: number): boolean {
    return this.#ids.includes(streamId);
  }
}
