/** Runs store operations to completion on a memory backend. */
import { EMPTY_BYTES, latin1Bytes } from "../../src/base/bytes.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { CompactionStep } from "../../src/etcd/state/mvcc/compaction.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";

export function putKey(store: Store, key: string, value: string): void {
  store.beginWrite();
  store.put(key, latin1Bytes(key), latin1Bytes(value), 0n);
  store.endWrite();
  store.backend.endBatch();
}

/** Does nothing if the revision is compacted already. */
export function compactAll(store: Store, revision: number): void {
  if (revision <= Math.max(0, store.compactRevision)) return;
  const job = store.scheduleCompaction(revision);
  while (job.step() !== CompactionStep.Entries);
  store.backend.scan(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
  job.deleteBatch(true);
}
