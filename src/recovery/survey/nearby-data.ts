/**
 * Looks for etcd's data next to a directory that has none. It shows that --data-dir is one level too high or too low,
 * or that the data was moved away and not put back. A member that never had a key or a user is nothing to lose, and
 * does not count.
 */
import { basename, dirname, resolve } from "node:path";
import { ignoreFileError } from "../../base/io/discard.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { SET_ASIDE_FOLDER } from "../rules/markers.ts";
import { isUnusedMember } from "./unused-member.ts";

/** How many levels below a directory to search for a data directory, as from /var/lib to /var/lib/etcd/default. */
const DEPTH_MAX = 2;

/** Returns the path of a folder near `root` that holds a member's `snap/db`, other than `root/member`. */
export async function nearbyData(fileSystem: FileSystem, root: string): Promise<string | undefined> {
  const parent = dirname(resolve(root));
  const children = (await namesIn(fileSystem, root)).filter((name) => name !== "member");
  const folders = [root, ...children.map((name) => joinPath(root, name)), joinPath(parent, "member")];
  for (const folder of ["snap", "wal"].includes(basename(root)) ? [...folders, parent] : folders)
    if (await holdsData(fileSystem, folder)) return folder;
  const inner = await dataDirBelow(fileSystem, root);
  return inner && joinPath(inner, "member");
}

export function isMemberFolder(fileSystem: FileSystem, folder: string): Promise<boolean> {
  return exists(fileSystem, joinPath(folder, "snap", "db"));
}

export async function holdsData(fileSystem: FileSystem, folder: string): Promise<boolean> {
  return (
    (await isMemberFolder(fileSystem, folder)) && !(await isUnusedMember(fileSystem, folder).catch(ignoreFileError))
  );
}

/** Returns the first data directory below `directory`. Data that was set aside does not count. */
export async function dataDirBelow(
  fileSystem: FileSystem,
  directory: string,
  depth: number = DEPTH_MAX,
): Promise<string | undefined> {
  for (const name of await namesIn(fileSystem, directory)) {
    const path = joinPath(directory, name);
    if (name === SET_ASIDE_FOLDER) continue;
    if (await holdsData(fileSystem, joinPath(path, "member"))) return path;
    const found = depth > 1 ? await dataDirBelow(fileSystem, path, depth - 1) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** An unreadable path counts as absent here and below, since it proves no mistake. */
async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.stat(path).catch(ignoreFileError)) !== undefined;
}

async function namesIn(fileSystem: FileSystem, path: string): Promise<string[]> {
  const isDirectory = (await fileSystem.stat(path).catch(ignoreFileError))?.isDirectory === true;
  return (isDirectory && (await fileSystem.list(path).catch(ignoreFileError))) || [];
}
