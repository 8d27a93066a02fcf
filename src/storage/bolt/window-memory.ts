/**
 * Memory that walks are done with, for the next ones. A compaction begins a walk each second, and V8 collects the whole heap after every 64 MB of fresh
 * memory: with a million keys that takes a second of both cores. It is held weakly, so a member that walks no more gives it back with its next collection.
 */
import { readMemory } from "../../io/read-memory.ts";

export class WindowMemory {
  #spare: WeakRef<Uint8Array[]> | undefined;

  /** At least so many bytes; contents undefined. */
  take(length: number): Uint8Array {
    const spare = this.#spare?.deref() ?? [];
    const at = spare.findLastIndex((bytes) => bytes.length >= length);
    if (at >= 0) return spare.splice(at, 1)[0]!;
    // One that is too short makes room, so that there are never more than were in use at once.
    spare.pop();
    return readMemory(length);
  }

  /** Nobody reads into it or looks at it any more. */
  giveBack(bytes: Uint8Array): void {
    const spare = this.#spare?.deref();
    if (spare === undefined) this.#spare = new WeakRef([bytes]);
    else spare.push(bytes);
  }
}
