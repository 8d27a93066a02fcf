/**
 * `etcdutl snapshot status`: checks the whole file as bbolt does, then counts and hashes what is in it: CRC32C over
 * each bucket's name and its keys and values. Source of behaviour: etcd etcdutl/snapshot/v3_snapshot.go (Status).
 */
import { EMPTY_BYTES, utf8 } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { versionText } from "../../base/text/semver.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { KeyValueHasher } from "../../core/mvcc/hash.ts";
import { KeyMap } from "../../core/mvcc/key-map.ts";
import { KeyValueReader } from "../../core/mvcc/key-value.ts";
import { isRevisionKey, isTombstoneKey, mainOf } from "../../core/mvcc/revision-key.ts";
import { loadStorageVersion } from "../../core/version/storage-version.ts";
import { withClosing } from "../../io/closing.ts";
import { BoltChecksumError } from "../../storage/bolt/errors.ts";
import { OfflineBolt } from "../../storage/bolt/offline.ts";
import { crc32c } from "../../storage/crc32c.ts";
import { requireFile, type ToolEnvironment, withLockWait, withOpenErrors } from "../tool-environment.ts";
import { requireSnapshotHash, verifySnapshot } from "./snapshot-copy.ts";
import { withUnpacked } from "./unpack.ts";

export interface SnapshotStatus {
  readonly hash: number;
  /** Main revision of the last entry; 0 in an empty file. */
  readonly revision: number;
  /** Keys that live at it. */
  readonly totalKey: number;
  readonly totalSizeBytes: number;
  /** Storage version; empty in files of etcd before 3.6. */
  readonly version: string;
}

export interface StatusOptions {
  readonly skipHashCheck?: boolean;
  /** The checksum is sent last, so a stream without one may have been cut. A file may be a member's database. */
  readonly isStream?: boolean;
}

/** Throws ToolError for a file that is none or damaged. Waits for a lock as long as it takes, as the original does. */
export async function snapshotStatus(
  environment: ToolEnvironment,
  path: string,
  { skipHashCheck = false, isStream = false }: StatusOptions = {},
): Promise<SnapshotStatus> {
  await requireFile(environment.fileSystem, path);
  environment.makeRoomForKeys?.(path);
  return await withUnpacked(environment, path, async (plainPath) => {
    const status = await databaseStatus(environment, plainPath).catch(async (error: unknown) => {
      // A wrong SHA-256 says more: the file was damaged after it was saved.
      if (!skipHashCheck && error instanceof ToolError && error.cause instanceof BoltChecksumError)
        await verifySnapshot(environment.fileSystem, plainPath);
      throw error;
    });
    // DIVERGES: etcdutl passes a backup here that its restore refuses.
    if (!skipHashCheck) await (isStream ? requireSnapshotHash : verifySnapshot)(environment.fileSystem, plainPath);
    return status;
  });
}

async function databaseStatus({ fileSystem, clock }: ToolEnvironment, path: string): Promise<SnapshotStatus> {
  const bolt = await withOpenErrors(withLockWait(clock, 0, () => OfflineBolt.open({ fileSystem, clock, path })));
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

/** Counts the keys that live after the last entry. Entries come in order of revision. */
export class LiveKeys {
  revision: number;
  /** A Set would end at 2^24 keys, and compare long ones one by one. */
  readonly #keys: KeyMap<true>;
  readonly #kv: KeyValueReader;

  constructor() {
    this.revision = 0;
    this.#keys = new KeyMap();
    this.#kv = new KeyValueReader();
  }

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
