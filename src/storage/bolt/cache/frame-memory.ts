/**
 * Memory for single pages, in frames of one size.
 *
 * Two array buffers, touched frame by frame, so that resident memory follows use. Fresh external memory beyond 64 MB
 * makes V8 collect the whole heap (8 to 16 ms, and 80 ms of CPU at a start). The first buffer stays far below that,
 * also when several members start in a process, and is all that a small database needs. The second is reserved at once,
 * so that this happens once: when a frame of it is used, or before a larger database is opened, while the heap is still
 * small.
 */

const FIRST_BYTES = 8 << 20;

/** Where a page lies. `at` and `length` in bytes. */
export interface PageMemory {
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  readonly at: number;
  readonly length: number;
}

type Arena = Pick<PageMemory, "bytes" | "words">;

function reserve(length: number): Arena {
  const bytes = new Uint8Array(length);
  return { bytes, words: new Uint32Array(bytes.buffer) };
}

export class FrameMemory {
  readonly count: number;
  readonly #pageSize: number;
  readonly #firstCount: number;
  readonly #first: Arena;
  #rest: Arena | undefined;

  constructor(count: number, pageSize: number) {
    this.count = count;
    this.#pageSize = pageSize;
    this.#firstCount = Math.min(count, FIRST_BYTES / pageSize);
    this.#first = reserve(this.#firstCount * pageSize);
  }

  /** So many frames are likely to be used. */
  expect(count: number): void {
    if (Math.min(count, this.count) > this.#firstCount) this.#second();
  }

  #second(): Arena {
    this.#rest ??= reserve((this.count - this.#firstCount) * this.#pageSize);
    return this.#rest;
  }

  /** The memory of a frame from 0 to `count - 1`; contents undefined. */
  frame(index: number): PageMemory {
    const length = this.#pageSize;
    let { bytes, words } = this.#first;
    let at = index * length;
    if (index >= this.#firstCount) {
      ({ bytes, words } = this.#second());
      at -= this.#firstCount * length;
    }
    return { bytes, words, at, length };
  }
}
