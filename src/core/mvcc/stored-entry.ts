/**
 * Key and value of a bucket's entry, where they lie. A walk moves one of these over millions of entries: two views for
 * each took a tenth of a restart.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";

export class StoredEntry {
  keyMemory: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  valueMemory: Uint8Array = EMPTY_BYTES;
  valueStart = 0;
  valueEnd = 0;

  /** Copies nothing. */
  static of(key: Uint8Array, value: Uint8Array): StoredEntry {
    const entry = new StoredEntry();
    entry.keyMemory = key;
    entry.keyEnd = key.length;
    entry.valueMemory = value;
    entry.valueEnd = value.length;
    return entry;
  }

  /** To an entry whose value follows its key, as in a leaf. */
  moveTo(memory: Uint8Array, keyStart: number, valueStart: number, valueEnd: number): void {
    this.keyMemory = memory;
    this.keyStart = keyStart;
    this.keyEnd = valueStart;
    this.valueMemory = memory;
    this.valueStart = valueStart;
    this.valueEnd = valueEnd;
  }

  /** A view. */
  get key(): Uint8Array {
    return this.keyMemory.subarray(this.keyStart, this.keyEnd);
  }

  /** A view. */
  get value(): Uint8Array {
    return this.valueMemory.subarray(this.valueStart, this.valueEnd);
  }
}
