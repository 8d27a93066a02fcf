/** Converts between bytes and the backend's lazy entries. */
import type { LazyEntry, SortedEntries } from "../../src/etcd/state/mvcc/backend.ts";

export type Pair = readonly [key: Uint8Array, value: Uint8Array];

export function lazyEntries(pairs: readonly Pair[]): SortedEntries {
  const entries = pairs.map(
    ([key, value]): LazyEntry => ({
      keyBytes: key.length,
      valueBytes: value.length,
      writeKey: (into, at) => into.set(key, at),
      writeValue: (into, at) => into.set(value, at),
    }),
  );
  return { entries, bytes: pairs.reduce((sum, [key, value]) => sum + key.length + value.length, 0) };
}

export function pairOf(entry: LazyEntry): Pair {
  const key = new Uint8Array(entry.keyBytes);
  const value = new Uint8Array(entry.valueBytes);
  entry.writeKey(key, 0);
  entry.writeValue(value, 0);
  return [key, value];
}
