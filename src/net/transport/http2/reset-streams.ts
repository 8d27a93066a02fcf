/**
 * The last streams that we reset or refused. Frames for them may still be on their way and are ignored (RFC 9113
 * section 5.1).
 */
const REMEMBERED = 256;

export class ResetStreams {
  /** Most connections reset none, so the list grows up to its size. */
  readonly #ids: number[];
  #next: number;

  constructor() {
    this.#ids = [];
    this.#next = 0;
  }

  add(streamId: number): void {
    this.#ids[this.#next] = streamId;
    this.#next = (this.#next + 1) % REMEMBERED;
  }

  has(streamId: number): boolean {
    return this.#ids.includes(streamId);
  }
}
