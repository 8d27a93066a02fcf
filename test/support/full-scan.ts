/**
 * A naive reference for the saved index and the bulk restore: builds the store from the backend's entries one by one.
 */
import assert from "node:assert/strict";
import { EMPTY_BYTES } from "../../src/base/bytes.ts";
import { crc32c } from "../../src/base/crc32c.ts";
import { Lessor } from "../../src/etcd/state/lease/lessor.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { FoundRevision } from "../../src/etcd/state/mvcc/key-entry.ts";
import { FROM_KEY } from "../../src/etcd/state/mvcc/ordered-keys.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";
import { StoreRestore } from "../../src/etcd/state/mvcc/store-restore.ts";
import { StoredEntry } from "../../src/etcd/state/mvcc/stored-entry.ts";
import { assertUsageEqualsScan } from "./usage-scan.ts";
import { wholeJob } from "./whole-job.ts";

export interface LeasedStore {
  readonly store: Store;
  readonly lessor: Lessor;
}

/** The backend must have no unfinished compaction, which a restore would schedule again. */
export function fullScan({ backend, usage }: Store, bulkKeysMin?: number): LeasedStore {
  const lessor = new Lessor({ backend, minTtlSeconds: 1 });
  wholeJob(lessor.load(1000));
  const watchedPrefixes = usage.watched.map(({ prefix }) => prefix);
  const restore = new StoreRestore({ backend, leases: lessor, crc32c, watchedPrefixes }, bulkKeysMin);
  backend.scan(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => assert.ok(restore.add(StoredEntry.of(key, value))));
  return { store: wholeJob(restore.finish(1000)).store, lessor };
}

export function assertEqualsFullScan(restored: LeasedStore): void {
  assert.equal(restored.store.index.check(), undefined);
  assert.deepEqual(contentsOf(restored), contentsOf(fullScan(restored.store)));
  assertUsageEqualsScan(restored.store);
}

function contentsOf({ store, lessor }: LeasedStore): unknown {
  const { index, revision, compactRevision } = store;
  const keys: unknown[] = [];
  index.scan("", FROM_KEY, Number.POSITIVE_INFINITY, (entry) => {
    const history = entry.revisions().map((each) => {
      const found = new FoundRevision();
      return [each.main, each.sub, each.version, entry.find(each.main, found), found.created].join();
    });
    keys.push([entry.key, history, entry.isLive && entry.newestBytes, lessor.leaseOf(entry.key)]);
  });
  const first = Math.max(1, compactRevision);
  const counts = [0, 0.3, 0.7, 1].map((part) =>
    index.count("", FROM_KEY, Math.floor(first + part * (revision - first))),
  );
  const leases = new Map(wholeJob(lessor.list(1000)).map(({ id, keys }) => [id, [...(keys ?? [])]]));
  return { revision, compactRevision, size: index.size, liveKeys: index.liveKeys, keys, counts, leases };
}
