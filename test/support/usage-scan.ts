/** A naive reference for `ResourceUsage`: computes the same counts from a scan of the `key` bucket. */
import assert from "node:assert/strict";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { KeyValueReader } from "../../src/etcd/state/mvcc/key-value.ts";
import { isTombstoneKey } from "../../src/etcd/state/mvcc/revision-key.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";

/** Call it between compactions. Prefixes that the store does not track are expected in its `other`. */
export function assertUsageEqualsScan({ backend, usage }: Store): void {
  const tracked = new Set(usage.resources().map(({ prefix }) => prefix));
  const sums = new Map<
    string | undefined,
    Record<"liveKeys" | "liveBytes" | "storedEntries" | "storedBytes", number>
  >();
  const sumOf = (key: string) => {
    const own = key.slice(0, usage.layout.prefixLength(key));
    const prefix = tracked.has(own) ? own : undefined;
    if (!sums.has(prefix)) sums.set(prefix, { liveKeys: 0, liveBytes: 0, storedEntries: 0, storedBytes: 0 });
    return sums.get(prefix)!;
  };
  const live = new Map<string, number>();
  const kv = new KeyValueReader();
  backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (revision, value) => {
    assert.ok(kv.parse(value));
    sumOf(kv.key).storedEntries++;
    sumOf(kv.key).storedBytes += value.length;
    if (isTombstoneKey(revision)) live.delete(kv.key);
    else live.set(kv.key, value.length);
  });
  for (const [key, bytes] of live) {
    sumOf(key).liveKeys++;
    sumOf(key).liveBytes += bytes;
  }
  const counted = usage.resources().map(({ prefix, liveKeys, liveBytes, storedEntries, storedBytes }) => {
    return [prefix, { liveKeys, liveBytes, storedEntries, storedBytes }] as const;
  });
  assert.deepEqual(new Map(counted), sums);
  const liveUnder = (prefix: string): number =>
    [...live].reduce((sum, [key, bytes]) => sum + (key.startsWith(prefix) ? bytes : 0), 0);
  assert.equal(usage.liveBytes, liveUnder(""));
  assert.equal(
    usage.storedBytes,
    [...sums.values()].reduce((sum, { storedBytes }) => sum + storedBytes, 0),
  );
  for (const { prefix, liveBytes } of usage.watched) assert.equal(liveBytes, liveUnder(prefix), prefix);
}
