/**
 * `etcdutl migrate`: converts the database of a stopped member to the storage version of another etcd release.
 * Source of behaviour: etcd etcdutl/migrate_command.go, server/storage/schema.
 */

import { utf8 } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { changing, inlineCommand } from "../../base/text/printed-command.ts";
import {
  minorVersionText,
  parseVersion,
  type Version,
  versionLessThan,
  versionsEqual,
  versionText,
} from "../../base/text/semver.ts";
import type { BoltBackend } from "../../etcd/disk/bolt/backend.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { entryBatches } from "../../etcd/disk/wal/outlined-entries.ts";
import { problemText } from "../../etcd/disk/wal/wal-problem.ts";
import { outlineWal, validSnapshotEntries } from "../../etcd/disk/wal/wal-reader.ts";
import { loadClusterVersion } from "../../etcd/state/membership/membership-store.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { isServerTooOld } from "../../etcd/state/version/downgrade.ts";
import { entriesMinimumVersion } from "../../etcd/state/version/entry-version.ts";
import { V3_5, V3_6 } from "../../etcd/state/version/server-version.ts";
import { detectStorageVersion, migrateStorage, saveStorageVersion } from "../../etcd/state/version/storage-version.ts";
import { ExitCode } from "../cobra/program.ts";

/** Parses a target version `X.Y`. Throws ToolError. */
export function migrationTarget(text: string): Version {
  if (text.split(".").length !== 2) {
    throw new ToolError(`wrong target version format, expected "X.Y", got ${goQuote(text)}`, ExitCode.BadArgs);
  }
  for (const part of text.split(".")) {
    if (/^\d+$/.test(part) && Number.isSafeInteger(Number(part))) continue;
    const why = `strconv.ParseInt: parsing ${goQuote(part)}: ${/^\d+$/.test(part) ? "value out of range" : "invalid syntax"}`;
    throw new ToolError(`failed to parse target version: ${why}`, ExitCode.BadArgs);
  }
  const target = parseVersion(`${text}.0`);
  if (target === undefined) {
    throw new ToolError(`failed to parse target version: ${text}.0 is not in dotted-tri format`, ExitCode.BadArgs);
  }
  if (versionLessThan(target, V3_5)) {
    throw new ToolError(`target version "${minorVersionText(target)}" not supported. Minimal "3.5"`, ExitCode.BadArgs);
  }
  return target;
}

/** Migrates the open database; the caller commits and closes it. Throws ToolError. */
export async function migrate(
  environment: ToolEnvironment,
  backend: BoltBackend,
  options: { readonly dataDir: string; readonly target: Version; readonly force: boolean },
): Promise<void> {
  const { logger } = environment;
  const { target } = options;
  const current = detectStorageVersion(backend);
  if (current === undefined) {
    logger.error("failed to detect storage version. Please make sure you are using data dir from etcd v3.5 and older", {
      caller: "etcdutl/migrate_command.go",
    });
    throw new ToolError("cannot detect storage schema version: missing term information");
  }
  if (versionsEqual(current, target)) {
    logger.info("storage version up-to-date", {
      caller: "etcdutl/migrate_command.go",
      "storage-version": minorVersionText(current),
    });
    return;
  }
  const walMinimum = await walMinimumVersion(environment, options.dataDir);
  const result = migrateStorage(backend, target, walMinimum);
  if (result.ok) {
    for (const step of stepsBetween(current, target))
      logger.info("updated storage version", { caller: "schema/migration.go", "new-storage-version": step });
    return;
  }
  if (!options.force) throw new ToolError(result.reason);
  logger.info("normal migrate failed, trying with force", {
    caller: "etcdutl/migrate_command.go",
    error: result.reason,
  });
  if (versionLessThan(target, V3_6)) {
    backend.delete(Bucket.Meta, utf8("storageVersion"));
    logger.warn("forcefully cleared storage version", { caller: "etcdutl/migrate_command.go" });
  } else {
    saveStorageVersion(backend, target);
    logger.warn("forcefully set storage version", {
      caller: "etcdutl/migrate_command.go",
      "storage-version": minorVersionText(target),
    });
  }
}

/**
 * Returns an error if the target release still would not start after the migration, because the cluster version is
 * higher. DIVERGES: etcdutl reports success.
 */
export function startRefusal(backend: BoltBackend, target: Version): ToolError | undefined {
  const cluster = loadClusterVersion(backend);
  if (cluster === undefined || !isServerTooOld(target, cluster)) return undefined;
  const [from, to] = [minorVersionText(cluster), minorVersionText(target)];
  const previous = minorVersionText({ ...cluster, minor: cluster.minor - 1 });
  const enable = inlineCommand(changing`etcdctl downgrade enable ${previous}`);
  return new ToolError(
    `the storage version is ${to}, but etcd ${to} will not start on this data: the cluster version is ${from}`,
  ).withHint(
    `start the members with ${from} again and run ${enable}. Replace them once ` +
      `\`etcdctl endpoint status\` shows the storage version ${previous} for all.` +
      (previous === to ? "" : " A cluster goes back one minor version at a time."),
  );
}

/** Returns the lowest etcd version that can read the WAL entries after the newest snapshot. */
async function walMinimumVersion(environment: ToolEnvironment, dataDir: string): Promise<Version | undefined> {
  const { fileSystem, logger } = environment;
  const failed = (why: string): ToolError => {
    logger.error("Failed to finalize config", { caller: "etcdutl/migrate_command.go", error: why });
    return new ToolError(why);
  };
  const walDir = joinPath(dataDir, "member", "wal");
  const snapshots = await validSnapshotEntries(fileSystem, walDir);
  if (!snapshots.ok) throw failed(`failed to get the lastest snapshot: ${problemText(snapshots.problem)}`);
  const newest = snapshots.snapshots.at(-1) ?? { index: 0, term: 0 };
  const read = await outlineWal(fileSystem, walDir, { index: newest.index, term: newest.term });
  if (!read.ok) throw failed(`failed to read wal: ${problemText(read.problem)}`);
  let minimum: Version | undefined;
  for await (const entries of entryBatches(fileSystem, read.contents.log))
    minimum = entriesMinimumVersion(entries, minimum);
  return minimum;
}

/** The versions that a migration passes through: one minor version at a time. */
function stepsBetween(from: Version, to: Version): string[] {
  const steps: string[] = [];
  const step = from.minor < to.minor ? 1 : -1;
  for (let minor = from.minor; minor !== to.minor; minor += step)
    steps.push(versionText({ ...to, minor: minor + step }));
  return steps;
}
