/**
 * A prefix before every key and every end of a range, as requests of the protocol have them (etcd client/v3/namespace).
 */
import { KeyPrefix } from "../../client/kv/key-range.ts";

export class KeyNamespace extends KeyPrefix {
  /** An empty end stays empty: one key. */
  end(end: Uint8Array): Uint8Array {
    return end.length === 0 ? end : this.upperBound(end);
  }
}
