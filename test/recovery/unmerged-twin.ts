/** The objects of a MemoryStore, which also remember the archive as it would be without merging. */
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { isMerged, parseSegmentKey } from "../../src/recovery/backup/archive/object-names.ts";
import { MemoryStore } from "./memory-store.ts";

export function isMergedKey(key: string): boolean {
  const name = parseSegmentKey(key.split("/")[1] ?? "", key);
  return name !== undefined && isMerged(name);
}

export class UnmergedTwin extends Map<string, Uint8Array> {
  readonly #written: Map<string, Uint8Array> = new Map();
  /** The archive without merging. No object is ever removed from it; retention shows only in its markers. */
  readonly archive: Archive = new Archive(new MemoryStore(this.#written));

  override set(key: string, bytes: Uint8Array): this {
    if (!isMergedKey(key)) this.#written.set(key, bytes);
    return super.set(key, bytes);
  }
}
