/** Opens a snapshot file, a stopped data directory or a backup archive as a source, and leaves it unchanged. */
import { writeMemberDatabase } from "../../backup/recover/member-state.ts";
import { openStoppedMember } from "../../backup/recover/stopped-member.ts";
import { verifySnapshot } from "../../backup/snapshot/snapshot-copy.ts";
import { withUnpacked } from "../../backup/snapshot/unpack.ts";
import { isArchiveUrl } from "../../backup/store/archive-url.ts";
import { joinPath, type ToolEnvironment, ToolError } from "../../backup/tool-environment.ts";
import { withClosing } from "../../io/closing.ts";
import { withTemporaryDirectory } from "../../io/node/temporary-directory.ts";
import { BoltLockedError } from "../../storage/bolt/errors.ts";
import type { ArchiveOptions } from "./archive-source.ts";
import { DatabaseSource } from "./database-source.ts";
import type { Source } from "./source.ts";

export interface OpenOptions extends ArchiveOptions {
  /** Of a data directory whose member had a `--wal-dir`. */
  readonly walDir?: string | undefined;
}

/** `location` is a path or a backup URL. Temporary copies are unlinked as soon as they are open. Throws ToolError. */
export async function openSource(
  environment: ToolEnvironment,
  location: string,
  options: OpenOptions = {},
): Promise<Source> {
  if (isArchiveUrl(location))
    return (await import("./archive-source.ts")).ArchiveSource.open(environment, location, options);
  if (options.timeMs !== undefined)
    throw new ToolError(`${location} has no times: only a backup URL, such as file:///var/backups/etcd, has them`);
  const isDirectory = (await environment.fileSystem.stat(location))?.isDirectory;
  try {
    return await (isDirectory ? openDataDirectory : openSnapshotFile)(environment, location, options);
  } catch (error) {
    throw error instanceof BoltLockedError ? new ToolError(`${location} is in use: stop its member first`) : error;
  }
}

function openSnapshotFile(
  environment: ToolEnvironment,
  location: string,
  { onProgress }: OpenOptions,
): Promise<Source> {
  return withUnpacked(environment, location, async (path) => {
    // A damaged backup may be all that is left, so it can still be looked at.
    const isDamaged = await verifySnapshot(environment.fileSystem, path).then(
      () => false,
      (error: unknown) => error instanceof ToolError || Promise.reject(error),
    );
    const damage = isDamaged ? "the snapshot does not match its checksum" : undefined;
    return await DatabaseSource.open(environment, path, { kind: "snapshot", damage, onProgress });
  });
}

async function openDataDirectory(
  environment: ToolEnvironment,
  location: string,
  { walDir, onProgress }: OpenOptions,
): Promise<Source> {
  const member = await openStoppedMember(environment, location, { walDir });
  const { logProblem, members, commitIndex } = member;
  // The WAL records the commit index late. A sole voter commits its whole log when it starts again.
  const isSoleVoter = members.length === 1;
  const entries = member.entries.filter(({ index }) => isSoleVoter || index <= commitIndex);
  const leftOut = member.entries.length - entries.length;
  const warnings = logProblem === undefined ? [] : [`the last writes may be missing: ${logProblem}`];
  if (leftOut > 0)
    warnings.push(`left out the last ${leftOut} WAL entries: this member did not record them as committed`);
  const open = (path: string): Promise<Source> =>
    DatabaseSource.open(environment, path, { kind: "data-dir", warnings, onProgress });
  return await withClosing(member, () => {
    if (entries.length === 0) return open(member.databasePath);
    return withTemporaryDirectory(async (directory) => {
      const path = joinPath(directory, "db");
      await writeMemberDatabase(environment, { ...member, entries }, path);
      return await open(path);
    });
  });
}
