/** A prefix before every key and every end of a range, as requests of the protocol have them (etcd client/v3/namespace). */
import { prefixRangeEnd } from "../../base/bytes.ts";
import { KeyPrefix } from "../../client/key-range.ts";

export class KeyNamespace extends KeyPrefix {
  /** An empty end stays empty: one key. That of all keys ("\0") becomes the end of the prefix. */
  end(end: Uint8Array): Uint8Array {
    if (end.length === 0) return end;
    return end.length === 1 && end[0] === 0 ? prefixRangeEnd(this.bytes) : this.key(end);
  }
}
