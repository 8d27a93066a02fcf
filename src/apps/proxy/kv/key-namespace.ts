/** Adds a namespace prefix to the keys and range ends of protocol requests (etcd client/v3/namespace). */
import { KeyPrefix } from "../../../client/kv/key-range.ts";

export class KeyNamespace extends KeyPrefix {
  /** Adds the prefix to a range end. An empty range end, which selects a single key, stays empty. */
  end(end: Uint8Array): Uint8Array {
    return end.length === 0 ? end : this.upperBound(end);
  }
}
