/**
 * Fixes the ownership of files that offline tools create. The tools often run under sudo, and the etcd service cannot
 * open files that root creates with mode 0600.
 * DIVERGES: etcdutl leaves such files owned by root. Here they are given to the service's user, or the tool prints the
 * `chown` command to run.
 *
 * That user can rename directory entries while the tool runs. So ownership is changed through file descriptors,
 * symbolic links are not followed, and on Linux names are resolved relative to an open directory.
 */

import { constants, existsSync, type Stats } from "node:fs";
import { type FileHandle, open, readdir, stat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { withClosing } from "../../base/io/closing.ts";
import { fileError, fileErrorText } from "../../base/io/node/file-error.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { systemPath } from "../../base/io/node/system-path.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";

type Environment = Pick<ToolEnvironment, "fileSystem" | "logger">;
export type Owner = Pick<Stats, "uid" | "gid">;

const ROOT = 0;
const OPEN_ENTRY = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/**
 * Returns the path's status, including its owner. Undefined if the path is absent or the file system has no owners
 * (Windows, the simulator).
 */
export async function ownerOf({ fileSystem }: Environment, path: string): Promise<Stats | undefined> {
  if (!(fileSystem instanceof NodeFileSystem) || process.geteuid === undefined) return undefined;
  return await stat(systemPath(path)).catch(() => undefined);
}

/** Changes the owner of the files that this process created in and below `paths`. Logs a warning if that fails. */
export async function handOver({ logger }: Environment, paths: readonly string[], owner: Owner): Promise<void> {
  if (owner.uid === ROOT || owner.uid === process.geteuid?.()) return;
  try {
    for (const path of paths) await chownTree(path, owner);
    logger.info("gave the new files to the owner of the data directory", { uid: owner.uid, gid: owner.gid });
  } catch (error) {
    logger.warn(chownAdvice(paths, owner), { error: fileErrorText(error) });
  }
}

/** Runs `work`, which may replace the file at `path`, and gives the new file the owner and mode of the old one. */
export async function keepingOwner(environment: Environment, path: string, work: () => Promise<void>): Promise<void> {
  const parent = dirname(path);
  const service = await ownerOf(environment, parent);
  if (service === undefined) return await work();
  const directory = await open(systemPath(parent)).catch((error: NodeJS.ErrnoException) => {
    throw fileError("open", parent, error);
  });
  await withClosing(directory, async () => {
    const entry = `${pinnedPath(directory, parent)}/${basename(path)}`;
    const before = await ownerOf(environment, entry);
    if (before === undefined) return await work();
    await work().finally(() =>
      copyAttributes(entry, before).catch((error: unknown) => {
        environment.logger.warn(chownAdvice([path], before), { error: fileErrorText(error) });
      }),
    );
    // The file already belonged to root, probably because of an earlier tool run.
    if (before.uid === ROOT && service.uid !== ROOT) environment.logger.warn(chownAdvice([path], service));
  });
}

async function copyAttributes(path: string, before: Stats): Promise<void> {
  if ((await stat(systemPath(path))).ino === before.ino) return;
  const file = await open(systemPath(path), OPEN_ENTRY);
  await withClosing(file, async () => {
    if (!isSafeToChown(await file.stat())) return;
    await file.chown(before.uid, before.gid);
    await file.chmod(before.mode & 0o777);
    await file.sync();
  });
}

async function chownTree(path: string, owner: Owner): Promise<void> {
  const file = await open(systemPath(path), OPEN_ENTRY);
  await withClosing(file, async () => {
    const found = await file.stat();
    const directory = pinnedPath(file, path);
    const names = found.isDirectory() ? await readdir(systemPath(directory)) : [];
    for (const name of names) if (name !== "lost+found") await chownTree(`${directory}/${name}`, owner);
    if (!isSafeToChown(found)) return;
    await file.chown(owner.uid, owner.gid);
    await file.sync();
  });
}

/** True if it is safe to change the owner. A file with a second hard link could be any file on the machine. */
function isSafeToChown(found: Stats): boolean {
  return found.uid === process.geteuid?.() && (found.isDirectory() || (found.isFile() && found.nlink === 1));
}

function pinnedPath(file: FileHandle, path: string): string {
  const pinned = `/proc/self/fd/${file.fd}`;
  return existsSync(pinned) ? pinned : path;
}

function chownAdvice(paths: readonly string[], { uid, gid }: Owner): string {
  return `the service may be unable to open its files. As root, run: ${shellCommand(changing`chown -R ${uid}:${gid} ${paths}`)}`;
}
