/**
 * A bucket entry's key and value, as offsets into existing memory. A scan reuses one instance for millions of entries:
 * creating two views per entry took a tenth of the restart time.
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";

export class StoredEntry {
  keyMemory: Uint8Array = EMPTY_BYTES;
  keyStart = 0;
  keyEnd = 0;
  valueMemory: Uint8Array = EMPTY_BYTES;
  valueStart = 0;
  valueEnd = 0;

  /** Wraps a key and a value without copying them. */
  static of(key: Uint8Array, value: Uint8Array): StoredEntry {
    const entry = new StoredEntry();
    entry.keyMemory = key;
    entry.keyEnd = key.length;
    entry.valueMemory = value;
    entry.valueEnd = value.length;
    return entry;
  }

  /** Points this object at an entry whose value directly follows its key, as in a bbolt leaf page. */
  moveTo(memory: Uint8Array, keyStart: number, valueStart: number, valueEnd: number): void {
    this.keyMemory = memory;
    this.keyStart = keyStart;
    this.keyEnd = valueStart;
    this.valueMemory = memory;
    this.valueStart = valueStart;
    this.valueEnd = valueEnd;
  }

  /** The key, as a view into the entry's memory. */
  get key(): Uint8Array {
    return this.keyMemory.subarray(this.keyStart, this.keyEnd);
  }

  /** The value, as a view into the entry's memory. */
  get value(): Uint8Array {
    return this.valueMemory.subarray(this.valueStart, this.valueEnd);
  }
}
