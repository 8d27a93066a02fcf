/**
 * `etcdctl snapshot save`: streams the database to `<file>.part`, fsyncs it and renames it. The directory is fsynced
 * too. etcd's etcdctl omits that, so a power failure can lose a file that it reported as saved.
 * If the member is not confirmed to be up to date, the snapshot is still written, because that is how a cluster without
 * a quorum is rescued, but the command fails, and an earlier file of that name stays.
 * Source of behaviour: client/v3/snapshot.
 */
import { constants } from "node:fs";
import { type FileHandle, open, rename, rm, stat, statfs } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { isatty } from "node:tty";
import { withClosing } from "../../../../base/io/closing.ts";
import { IncrementalSync, SYNC_STEP_BYTES } from "../../../../base/io/incremental-sync.ts";
import { fileErrorText, isAbsent } from "../../../../base/io/node/file-error.ts";
import { takeLock } from "../../../../base/io/node/file-lock.ts";
import { NodeFileSystem } from "../../../../base/io/node/file-system.ts";
import { mayFitCompressed } from "../../../../base/io/node/free-space.ts";
import { systemPath } from "../../../../base/io/node/system-path.ts";
import { MaintenanceService } from "../../../../base/proto/generated/rpc.ts";
import type { Currency } from "../../../../client/admin/member-currency.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { isMemberFile } from "../../../member-file.ts";
import { TERMINAL_OUTPUT_ERROR, writeStdout } from "../../../print/binary-output.ts";
import { writeError, writeOut } from "../../../print/output.ts";
import { badArgs, clientSettings, clock, commandDeadline, connectDeadline, failed } from "../../connection/session.ts";
import { promptOnStderr } from "../../terminal/stdin.ts";
import { type Downloaded, download, type Source, snapshotError, type Target } from "./snapshot-download.ts";
import { chooseMember } from "./snapshot-member.ts";

/** The file system type that Linux's statfs(2) reports for FUSE. */
const FUSE_SUPER_MAGIC = 0x65735546;
const STATUS_TIMEOUT_MS = 2000;

/** A snapshot, and the file or stream to which it was written. */
interface Saved extends Downloaded {
  readonly place: string;
}

export async function runSnapshotSave(invocation: Invocation): Promise<void> {
  const path = invocation.args[0]!;
  const isPiped = path === "-";
  if (!isPiped) await refuseTarget(path);
  else if (isatty(1)) throw badArgs(TERMINAL_OUTPUT_ERROR);
  else promptOnStderr();
  const { version, doubt, place } = await fromMember(invocation, (source, checked) =>
    isPiped ? pipe(source) : save(source, checked, path),
  );
  if (doubt !== undefined)
    throw new CommandExit(
      ExitCode.Error,
      `the snapshot was written to ${place}, but may lack acknowledged writes: ${doubt}`,
      `${isPiped || place === path ? "" : `${path} is unchanged. `}For a backup, ask a member that has a quorum. ` +
        "To rescue a cluster that has lost its quorum, this snapshot can be restored.",
    );
  const report = isPiped ? writeError : writeOut;
  report(isPiped ? "Snapshot written to stdout\n" : `Snapshot saved at ${path}\n`);
  if (version !== "") report(`Server version ${version}\n`);
}

async function fromMember(
  invocation: Invocation,
  use: (source: Source, checked: Currency) => Promise<Saved>,
): Promise<Saved & { readonly doubt: string | undefined }> {
  const config = (await clientSettings(invocation)).config();
  // Without an explicit --command-timeout, the download has no deadline.
  const deadline = invocation.flags.changed("command-timeout") ? commandDeadline(invocation) : undefined;
  const startBy = () => deadline ?? connectDeadline(invocation);
  try {
    const { connection, checked } = await chooseMember(config, { deadline, connectBy: startBy() });
    const saved = await use({ connection, deadline, startBy }, checked).finally(() => connection.close());
    return { ...saved, doubt: saved.currency.doubt(checked) };
  } catch (error) {
    throw failed(error, ExitCode.Interrupted);
  }
}

/**
 * Returns the member's database size, or undefined if the Status call fails. The Snapshot call then reports the real
 * error.
 */
async function databaseBytes({ connection, startBy, deadline }: Source): Promise<number | undefined> {
  await connection.ready(startBy());
  const by = Math.min(deadline ?? Number.POSITIVE_INFINITY, clock.now() + STATUS_TIMEOUT_MS);
  const status = await connection.call(MaintenanceService.status, {}, by, { repeatable: false }).catch(() => undefined);
  return status?.dbSize;
}

/** Go reports EEXIST if the target of a rename is a directory. */
function renameErrorText(error: unknown): string {
  return (error as NodeJS.ErrnoException).code === "EISDIR" ? "file exists" : fileErrorText(error);
}

/**
 * Rejects a target that is a member's own file, a device or another special file.
 * DIVERGES: etcdctl renames its file over any target, so `snapshot save /dev/stdout` (or /dev/null) run as root
 * destroys that device node.
 */
async function refuseTarget(path: string): Promise<void> {
  const found = await stat(systemPath(path)).catch(() => undefined);
  const isPlain = found === undefined || found.isFile() || found.isDirectory();
  if (!isPlain || dirname(resolve(path)) === "/dev")
    throw snapshotError(`could not save to ${path}: not a regular file, and the snapshot would take its place`);
  if (await isMemberFile(path))
    throw new CommandExit(
      ExitCode.Interrupted,
      `could not save to ${path}: it holds a member's data, and the snapshot would take its place`,
      "save to another file. Only a restore makes a data directory from a snapshot.",
    );
}

function throwSyncError(error: unknown): never {
  throw snapshotError(`could not fsync snapshot: ${fileErrorText(error)}`);
}

/**
 * Returns how many bytes to write between fsyncs.
 * DIVERGES: etcdctl fsyncs once, at the end, which stalls a member on the same disk for the whole flush. On FUSE this
 * command also fsyncs only once, because a mounted object store may upload the whole file at each fsync.
 */
async function syncStepBytes(path: string): Promise<number> {
  const found = await statfs(systemPath(path)).catch(() => undefined);
  return found?.type === FUSE_SUPER_MAGIC ? Number.POSITIVE_INFINITY : SYNC_STEP_BYTES;
}

/** Streams the snapshot to stdout. DIVERGES: etcdctl saves to a file named "-". */
async function pipe(source: Source): Promise<Saved> {
  const target: Target = { name: "stdout", write: (bytes) => writeStdout([bytes]) };
  return { ...(await download(source, target, await databaseBytes(source))), place: target.name };
}

/**
 * Returns the name for a snapshot that may be out of date. It replaces no earlier file, except a snapshot of the same
 * Raft index, so a cron job fills no disk while the cluster has no quorum.
 */
async function unconfirmedPath(path: string, { currency }: Downloaded): Promise<string> {
  const found = await stat(systemPath(path)).catch((error) => (isAbsent(error) ? undefined : Promise.reject(error)));
  return found?.isFile() && found.size > 0 ? `${path}.unconfirmed-${currency.index ?? 0}` : path;
}

async function save(source: Source, checked: Currency, path: string): Promise<Saved> {
  const partPath = `${path}.part`;
  const file = await openPart(partPath);
  const syncs = new IncrementalSync(() => file.datasync().catch(throwSyncError), await syncStepBytes(partPath));
  const write = async (bytes: Uint8Array, at: number): Promise<{ bytesWritten: number }> => {
    const written = await file.writev([bytes], at);
    await syncs.wrote(written.bytesWritten);
    return written;
  };
  let downloaded: Downloaded;
  let place = path;
  try {
    const sizeBytes = (await databaseBytes(source)) ?? 0;
    if (!(await mayFitCompressed(partPath, sizeBytes)))
      throw snapshotError(`could not write snapshot: write ${partPath}: no space left on device`);
    const target = { name: partPath, write, truncate: () => file.truncate() };
    downloaded = await withClosing(syncs, () => download(source, target, sizeBytes));
    await file.sync().catch(throwSyncError);
    if (downloaded.currency.doubt(checked) !== undefined) place = await unconfirmedPath(path, downloaded);
    await rename(systemPath(partPath), systemPath(place)).catch((error: unknown) => {
      throw snapshotError(
        `could not rename ${partPath} to ${place} (rename ${partPath} ${place}: ${renameErrorText(error)})`,
      );
    });
    await new NodeFileSystem().syncDirectory(dirname(path)).catch(throwSyncError);
  } catch (error) {
    // Ignore cleanup errors: the first error matters more, and the next save overwrites a leftover file.
    await rm(systemPath(partPath), { force: true, recursive: true }).catch(() => undefined);
    await file.close().catch(() => undefined);
    throw error;
  }
  // Close last. Closing releases the lock, after which another process may own the `.part` name.
  await file.close().catch((error: unknown) => {
    throw snapshotError(`could not close file descriptor: close ${path}: ${fileErrorText(error)}`);
  });
  return { ...downloaded, place };
}

/**
 * Opens and locks the `.part` file. A leftover from a killed process is overwritten.
 * DIVERGES: etcdctl takes no lock, so two concurrent saves to one name write into the same file and produce a corrupt
 * snapshot.
 */
async function openPart(path: string): Promise<FileHandle> {
  const throwOpenError = (error: unknown): never => {
    throw snapshotError(`could not open ${path} (open ${path}: ${fileErrorText(error)})`);
  };
  for (;;) {
    const file = await open(systemPath(path), constants.O_WRONLY | constants.O_CREAT, 0o600).catch(throwOpenError);
    // Like etcdctl, save also where files cannot be locked.
    if (!(await takeLock({ fd: file.fd, path }).catch(() => true))) {
      await file.close();
      throw snapshotError(`could not open ${path}: another snapshot is being saved to it`);
    }
    const { ino, size } = await file.stat().catch(throwOpenError);
    const found = await stat(systemPath(path)).catch((error) => (isAbsent(error) ? undefined : throwOpenError(error)));
    if (found?.ino === ino) {
      if (size > 0) await file.truncate().catch(throwOpenError);
      return file;
    }
    // The previous lock holder renamed this file after we opened it, so it is a finished snapshot. Retry with a new
    // file.
    await file.close();
  }
}
