/**
 * A pool of large buffers for long-running work. Reuse matters because V8 runs a full collection after every 64 MB of
 * new off-heap memory. The pool is held by a WeakRef, so the next collection frees the buffers that are not in use.
 */
export class SpareMemory {
  readonly #make: (length: number) => Uint8Array;
  #spare: WeakRef<Uint8Array[]> | undefined;

  constructor(make: (length: number) => Uint8Array = (length) => new Uint8Array(length)) {
    this.#make = make;
  }

  /** Returns a buffer of at least `length` bytes, with arbitrary contents. */
  take(length: number): Uint8Array {
    const spare = this.#spare?.deref() ?? [];
    const at = spare.findLastIndex((bytes) => bytes.length >= length);
    if (at >= 0) return spare.splice(at, 1)[0]!;
    // Discard one buffer that is too short, so that the pool never has more buffers than were in use at once.
    spare.pop();
    return this.#make(length);
  }

  /** Returns a buffer to the pool. There must be no pending I/O on it, and no further use of it. */
  giveBack(bytes: Uint8Array): void {
    const spare = this.#spare?.deref();
    if (spare === undefined) this.#spare = new WeakRef([bytes]);
    else spare.push(bytes);
  }
}

/**
 * Allocates a SharedArrayBuffer, which V8 does not count towards triggering a garbage collection. Use it only for work
 * that returns all its buffers to a pool, because a dropped buffer stays in memory until something else triggers a
 * collection.
 */
export function uncountedMemory(length: number): Uint8Array {
  return new Uint8Array(new SharedArrayBuffer(length));
}
