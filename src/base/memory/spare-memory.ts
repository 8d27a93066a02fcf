/**
 * Memory that long work is done with, for the next such work. V8 collects the whole heap after every 64 MB of fresh
 * memory outside of it. The memory is held weakly: when nobody needs it any more, the next collection takes it.
 */
export class SpareMemory {
  readonly #make: (length: number) => Uint8Array;
  #spare: WeakRef<Uint8Array[]> | undefined;

  constructor(make: (length: number) => Uint8Array = (length) => new Uint8Array(length)) {
    this.#make = make;
    this.#spare = undefined;
  }

  /** At least so many bytes; contents undefined. */
  take(length: number): Uint8Array {
    const spare = this.#spare?.deref() ?? [];
    const at = spare.findLastIndex((bytes) => bytes.length >= length);
    if (at >= 0) return spare.splice(at, 1)[0]!;
    // One that is too short makes room, so that there are never more than were in use at once.
    spare.pop();
    return this.#make(length);
  }

  /** Nobody reads into it or looks at it any more. */
  giveBack(bytes: Uint8Array): void {
    const spare = this.#spare?.deref();
    if (spare === undefined) this.#spare = new WeakRef([bytes]);
    else spare.push(bytes);
  }
}

/**
 * Memory that V8 does not count towards its next collection, since it could be shared. Only for work that gives all of
 * it back: what is dropped stays until something else causes a collection.
 */
export function uncountedMemory(length: number): Uint8Array {
  return new Uint8Array(new SharedArrayBuffer(length));
}
