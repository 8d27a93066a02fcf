/**
 * `etcdutl snapshot status`: checks the whole file as bbolt does, then counts the keys and hashes the contents. The
 * hash is a CRC32C over each bucket's name, keys and values. Source of behaviour: etcd etcdutl/snapshot/v3_snapshot.go
 * (Status).
 */
import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { versionText } from "../../../base/text/semver.ts";
import { BoltChecksumError } from "../../../etcd/disk/bolt/errors.ts";
import { OfflineBolt } from "../../../etcd/disk/bolt/offline.ts";
import { crc32c } from "../../../etcd/disk/crc32c.ts";
import {
  requireFile,
  type ToolEnvironment,
  withLockWait,
  withOpenErrors,
} from "../../../etcd/disk/tool-environment.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { KeyValueHasher } from "../../../etcd/state/mvcc/hash.ts";
import { KeyMap } from "../../../etcd/state/mvcc/key-map.ts";
import { KeyValueReader } from "../../../etcd/state/mvcc/key-value.ts";
import { isRevisionKey, isTombstoneKey, mainOf } from "../../../etcd/state/mvcc/revision-key.ts";
import { loadStorageVersion } from "../../../etcd/state/version/storage-version.ts";
import { requireSnapshotHash, verifySnapshot } from "./snapshot-copy.ts";
import { withUnpacked } from "./unpack.ts";

export interface SnapshotStatus {
  readonly hash: number;
  /** The main revision of the last entry in the `key` bucket, or 0 if the bucket is empty. */
  readonly revision: number;
  /** The number of keys that exist at that revision. */
  readonly totalKey: number;
  readonly totalSizeBytes: number;
  /** The storage version. Empty for files from etcd before 3.6. */
  readonly version: string;
}

export interface StatusOptions {
  readonly skipHashCheck?: boolean;
  /**
   * True if the file came from a stream. The SHA-256 trailer is then required, because it is sent last and its absence
   * suggests truncation. An ordinary file without it may be a member's database.
   */
  readonly isStream?: boolean;
  /** How long to wait for the file lock. The default, 0, waits forever, as etcdutl does. */
  readonly lockTimeoutMs?: number;
}

/** Throws ToolError if the file is damaged or not a database. */
export async function snapshotStatus(
  environment: ToolEnvironment,
  path: string,
  { skipHashCheck = false, isStream = false, lockTimeoutMs = 0 }: StatusOptions = {},
): Promise<SnapshotStatus> {
  await requireFile(environment.fileSystem, path);
  environment.ensureHeapForKeys?.(path);
  return await withUnpacked(environment, path, async (plainPath) => {
    const status = await databaseStatus(environment, plainPath, lockTimeoutMs).catch(async (error: unknown) => {
      // Prefer to report a wrong SHA-256, which shows that the file was damaged after it was saved.
      if (!skipHashCheck && error instanceof ToolError && error.cause instanceof BoltChecksumError)
        await verifySnapshot(environment.fileSystem, plainPath);
      throw error;
    });
    // DIVERGES: etcdutl's status does not check the SHA-256, so it accepts backups that its restore rejects.
    if (!skipHashCheck) await (isStream ? requireSnapshotHash : verifySnapshot)(environment.fileSystem, plainPath);
    return status;
  });
}

async function databaseStatus(
  { fileSystem, clock }: ToolEnvironment,
  path: string,
  lockTimeoutMs: number,
): Promise<SnapshotStatus> {
  const bolt = await withOpenErrors(
    withLockWait(clock, lockTimeoutMs, () => OfflineBolt.open({ fileSystem, clock, path })),
  );
  return await withClosing(bolt, async () => {
    const { problems } = await bolt.check();
    if (problems.length > 0) {
      const head = `snapshot file integrity check failed. ${problems.length} errors found.`;
      throw new ToolError([head, ...problems].join("\n"));
    }
    const { reader } = bolt;
    const hash = new KeyValueHasher(crc32c, 0);
    const live = new LiveKeys();
    for (const bucket of reader.bucketNames) {
      hash.add(utf8(bucket));
      const isKeys = bucket === Bucket.Key;
      await reader.scanSlices(bucket, EMPTY_BYTES, undefined, (key, value) => {
        hash.add(key);
        hash.add(value);
        if (isKeys) live.add(key, value);
      });
    }
    const version = loadStorageVersion(reader);
    return {
      hash: hash.sum(),
      revision: live.revision,
      totalKey: live.count,
      totalSizeBytes: reader.sizeBytes,
      version: version === undefined ? "" : versionText(version),
    };
  });
}

/** Counts the keys that exist after the last entry. Entries must be added in revision order. */
export class LiveKeys {
  revision = 0;
  /** Not a Set, which is limited to 2^24 entries and searches very long strings linearly. */
  readonly #keys = new KeyMap<true>();
  readonly #kv = new KeyValueReader();

  get count(): number {
    return this.#keys.size;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    if (!isRevisionKey(key)) throw damagedEntry(`cannot parse revision key: ${JSON.stringify([...key])}`);
    this.revision = mainOf(key);
    if (!this.#kv.parse(value)) throw damagedEntry("cannot unmarshal value");
    if (isTombstoneKey(key)) this.#keys.delete(this.#kv.key);
    else this.#keys.set(this.#kv.key, true);
  }
}

function damagedEntry(why: string): ToolError {
  return new ToolError(`error during bucket key iteration, name: "key" err: ${why}`);
}
