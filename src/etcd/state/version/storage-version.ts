/**
 * The storage version of a backend: key `storageVersion` in bucket `meta`, such as "3.7.0". The key exists since 3.6. A
 * file without it has version 3.5 if it records a raft term. Its version is unknown until a 3.5 server has applied an
 * entry.
 *
 * The storage version follows the cluster version. Within MONITOR_VERSION_INTERVAL_MS of a change (or immediately when
 * notified), each member migrates its own file, one minor version at a time. 3.6 added the key and 3.7 changed nothing.
 * A downgrade below 3.6 removes the key.
 * Source of behaviour: etcd server/storage/schema/schema.go, migration.go, version.go; etcdserver/version/monitor.go.
 */
import { utf8, utf8Text } from "../../../base/bytes.ts";
import {
  minorVersion,
  parseVersion,
  type Version,
  versionLessThan,
  versionsEqual,
  versionText,
} from "../../../base/text/semver.ts";
import { type Backend, type BackendReader, Bucket } from "../mvcc/backend.ts";
import { MIN_CLUSTER_VERSION, SERVER_MINOR_VERSION, V3_5, V3_6 } from "./server-version.ts";

const STORAGE_VERSION = utf8("storageVersion");
const TERM = utf8("term");

export type MigrationResult = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/** Reads the `storageVersion` key. Returns undefined if it is absent or malformed. */
export function loadStorageVersion(reader: BackendReader): Version | undefined {
  const value = reader.get(Bucket.Meta, STORAGE_VERSION);
  return value === undefined ? undefined : parseVersion(utf8Text(value));
}

export function saveStorageVersion(backend: Backend, to: Version): void {
  backend.put(Bucket.Meta, STORAGE_VERSION.slice(), utf8(versionText(minorVersion(to))));
}

/**
 * Returns the file's storage version: the `storageVersion` key, or 3.5 if the file only records a term. Undefined if it
 * has neither.
 */
export function detectStorageVersion(reader: BackendReader): Version | undefined {
  const stored = loadStorageVersion(reader);
  if (stored !== undefined) return stored;
  const term = reader.get(Bucket.Meta, TERM);
  return term?.some((byte) => byte !== 0) ? V3_5 : undefined;
}

/** Checks at startup that this server can open the file. A file with an unknown version is accepted. */
export function validateStorageVersion(reader: BackendReader): MigrationResult {
  const current = detectStorageVersion(reader);
  return current === undefined ? { ok: true } : checkPlan(minorVersion(current), SERVER_MINOR_VERSION);
}

/** Returns the version to migrate the file to, given the cluster version, or undefined if no migration is needed. */
export function storageVersionToSet(
  clusterVersion: Version | undefined,
  current: Version | undefined,
): Version | undefined {
  if (clusterVersion === undefined || versionsEqual(clusterVersion, MIN_CLUSTER_VERSION)) return undefined;
  const target = minorVersion(clusterVersion);
  return current !== undefined && versionsEqual(minorVersion(current), target) ? undefined : target;
}

/**
 * Migrates the file to `target`. `walMinimum` is the lowest etcd version that can read the entries still in the WAL
 * (undefined: any). A downgrade below it fails until a snapshot has released those entries.
 */
export function migrateStorage(backend: Backend, target: Version, walMinimum: Version | undefined): MigrationResult {
  const current = detectStorageVersion(backend);
  if (current === undefined) {
    return { ok: false, reason: "cannot detect storage schema version: missing term information" };
  }
  const from = minorVersion(current);
  const to = minorVersion(target);
  const plan = checkPlan(from, to);
  if (!plan.ok) return { ok: false, reason: `cannot create migration plan: ${plan.reason}` };
  if (versionLessThan(to, from) && walMinimum !== undefined && versionLessThan(to, walMinimum)) {
    const versions = `the target version (${versionText(to)}) is lower than the version (${versionText(walMinimum)})`;
    return {
      ok: false,
      reason: `cannot downgrade storage, WAL contains newer entries, as ${versions} detected from WAL logs`,
    };
  }
  if (versionsEqual(from, to)) return { ok: true };
  if (versionLessThan(to, V3_6)) backend.delete(Bucket.Meta, STORAGE_VERSION.slice());
  else saveStorageVersion(backend, to);
  return { ok: true };
}

/**
 * Checks that every migration step between the two versions is supported. The known steps are 3.5 to 3.6 and 3.6 to
 * 3.7.
 */
function checkPlan(from: Version, to: Version): MigrationResult {
  if (from.major !== to.major) return { ok: false, reason: "changing major storage version is not supported" };
  const step = from.minor < to.minor ? 1 : -1;
  for (let minor = from.minor; minor !== to.minor; minor += step) {
    // A step's schema changes are defined by the higher of its two versions.
    const changed = step > 0 ? minor + 1 : minor;
    if (from.major !== 3 || changed < 6 || changed > 7) {
      return { ok: false, reason: `version "${from.major}.${changed}.0" is not supported` };
    }
  }
  return { ok: true };
}
