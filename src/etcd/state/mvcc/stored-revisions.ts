/** Parses the entries of the `key` bucket in order, and detects corrupt ones. */
import { KeyValueReader } from "./key-value.ts";
import { isRevisionKey, mainOf, subOf } from "./revision-key.ts";
import type { StoredEntry } from "./stored-entry.ts";

export class StoredRevisions {
  /** The parsed KeyValue of the last entry added. */
  readonly kv: KeyValueReader = new KeyValueReader();
  main = 1;
  sub = -1;

  /**
   * Returns false if the entry's key is not a revision, its value is not a KeyValue, or it is out of order. An entry at
   * revision 0 is skipped, as in etcd.
   */
  add({ keyMemory, keyStart, keyEnd, valueMemory, valueStart, valueEnd }: StoredEntry): boolean {
    if (!isRevisionKey(keyMemory, keyStart, keyEnd)) return false;
    const main = mainOf(keyMemory, keyStart);
    if (main === 0) return true;
    const sub = subOf(keyMemory, keyStart);
    if (main < this.main || (main === this.main && sub <= this.sub)) return false;
    const { kv } = this;
    if (!kv.parse(valueMemory, valueStart, valueEnd)) return false;
    if (!Number.isSafeInteger(kv.createRevision) || !Number.isSafeInteger(kv.version)) return false;
    this.main = main;
    this.sub = sub;
    return true;
  }
}
