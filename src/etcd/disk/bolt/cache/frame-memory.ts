/**
 * The page cache's memory for single pages, divided into frames of one page each.
 *
 * There are two array buffers, touched frame by frame, so that resident memory grows with use. Allocating more than 64
 * MB of external memory makes V8 run a full garbage collection (8 to 16 ms, and 80 ms of CPU at startup). The first
 * buffer stays far below that, even with several members in a process, and is all that a small database needs. The
 * second is allocated whole, so that this collection happens only once: when its first frame is used, or before a
 * larger database is opened, while the heap is still small.
 */

const FIRST_BYTES = 8 << 20;

/** The location of a page in memory. `at` and `length` are in bytes. */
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

  /** Allocates the second buffer now if `count` frames would need it. */
  expect(count: number): void {
    if (Math.min(count, this.count) > this.#firstCount) this.#second();
  }

  #second(): Arena {
    this.#rest ??= reserve((this.count - this.#firstCount) * this.#pageSize);
    return this.#rest;
  }

  /** Returns the memory of a frame, with arbitrary contents. `index` is from 0 to `count - 1`. */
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
