/**
 * `etcdutl hashkv`: computes the hash that Maintenance.HashKV would return on a member with this database file (etcd
 * server/storage/mvcc/hash.go).
 *
 * DIVERGES: the file is only read. etcd's etcdutl opens it for writing, which invalidates the SHA-256 at the end of a
 * saved snapshot.
 */

import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { inTurns, yieldTurn } from "../../base/io/clock.ts";
import { withClosing } from "../../base/io/closing.ts";
import { OfflineBolt } from "../../etcd/disk/bolt/offline.ts";
import type { BoltPinnedReader } from "../../etcd/disk/bolt/pinned-reader.ts";
import { crc32c } from "../../etcd/disk/crc32c.ts";
import { requireFile, type ToolEnvironment, withLockWait, withOpenErrors } from "../../etcd/disk/tool-environment.ts";
import { type Backend, type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../etcd/state/mvcc/compaction-marks.ts";
import { type KeyValueHash, KeyValueHasher } from "../../etcd/state/mvcc/hash.ts";
import type { LeaseHooks } from "../../etcd/state/mvcc/lease-hooks.ts";
import { mainOf } from "../../etcd/state/mvcc/revision-key.ts";
import { StoreRestore } from "../../etcd/state/mvcc/store-restore.ts";
import { StoredEntry } from "../../etcd/state/mvcc/stored-entry.ts";
import { withUnpacked } from "../../recovery/offline/snapshot/unpack.ts";

const STEP_KEYS = 5000;

export interface HashOptions {
  readonly path: string;
  /** The revision to hash up to; 0 for the latest. */
  readonly revision: number;
  readonly lockTimeoutMs: number;
}

/** Hashes the key-value history in a database or snapshot file. Throws ToolError. */
export async function hashKeyValues(environment: ToolEnvironment, options: HashOptions): Promise<KeyValueHash> {
  const { fileSystem, clock } = environment;
  const { path, revision } = options;
  await requireFile(fileSystem, path);
  environment.ensureHeapForKeys?.(path);
  return await withUnpacked(environment, path, async (plainPath) => {
    const bolt = await withOpenErrors(
      withLockWait(clock, options.lockTimeoutMs, () => OfflineBolt.open({ fileSystem, clock, path: plainPath })),
    );
    return await withClosing(bolt, () => hashDatabase(environment, bolt.reader, revision));
  });
}

async function hashDatabase(
  environment: ToolEnvironment,
  reader: BoltPinnedReader,
  revision: number,
): Promise<KeyValueHash> {
  try {
    const { scheduled = 0, finished = -1 } = readCompactionMarks(reader);
    // If the store was never compacted, every entry is hashed and the key index need not be built.
    if (scheduled <= 0 && finished <= 0) return await hashAll(reader, revision, finished);
    return await hashWithIndex(environment, reader, revision);
  } catch (error) {
    if (error instanceof EtcdError) throw new ToolError(error.message.replace(/^etcdserver: /, ""), undefined, error);
    throw error;
  }
}

async function hashAll(reader: BoltPinnedReader, revision: number, compactRevision: number): Promise<KeyValueHash> {
  const hasher = new KeyValueHasher(crc32c);
  let latest = 1;
  await reader.scanSlices(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => {
    latest = mainOf(key);
    if (revision !== 0 && latest > revision) return;
    hasher.add(key);
    hasher.add(value);
  });
  if (revision > latest) throw etcdError("FutureRev");
  return { hash: hasher.sum(), compactRevision, revision: revision === 0 ? latest : revision };
}

async function hashWithIndex(
  environment: ToolEnvironment,
  reader: BoltPinnedReader,
  revision: number,
): Promise<KeyValueHash> {
  const { clock } = environment;
  const restore = new StoreRestore({ backend: new DiscardingBackend(reader), leases: new NoopLeaseHooks(), crc32c });
  await reader.scanSlices(Bucket.Key, EMPTY_BYTES, undefined, (key, value) => {
    if (!restore.add(StoredEntry.of(key, value)))
      throw new ToolError("the key bucket holds an entry that is damaged or out of order");
  });
  const { store } = await inTurns(clock, restore.finish(STEP_KEYS));
  const job = store.startHash(revision);
  try {
    while (!job.prepare(STEP_KEYS)) await yieldTurn(clock);
    await reader.scanSlices(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
    return job.result;
  } finally {
    job.close();
  }
}

/**
 * A backend that reads from the file and discards writes. The only write would come from resuming an interrupted
 * compaction, which stores the compaction's revision, and the file already has that revision.
 */
class DiscardingBackend implements Backend {
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  readonly dataBytes: number;
  readonly waitedMs = 0;
  readonly #reader: BoltPinnedReader;

  constructor(reader: BoltPinnedReader) {
    this.sizeBytes = reader.sizeBytes;
    this.sizeInUseBytes = reader.sizeBytes;
    this.dataBytes = reader.sizeBytes;
    this.#reader = reader;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(bucket, key);
  }

  scan(...args: Parameters<BackendReader["scan"]>): boolean {
    return this.#reader.scan(...args);
  }

  put(): void {}

  append(): void {}

  delete(): void {}

  endBatch(): void {}

  commit(): Promise<void> {
    return Promise.resolve();
  }

  pin(): Promise<never> {
    assert(false, "the file is only read");
  }
}

/** Lease hooks that report every lease as existing, because leases do not affect the hash. */
class NoopLeaseHooks implements LeaseHooks {
  has(): boolean {
    return true;
  }

  leaseOf(): bigint {
    return 0n;
  }

  hasKeysIn(): boolean {
    return false;
  }

  attach(): boolean {
    return true;
  }

  detach(): void {}

  detachPending(): void {}

  commitDetached(): void {}

  forget(): void {}
}
