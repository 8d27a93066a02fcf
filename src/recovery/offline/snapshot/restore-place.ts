/**
 * Detects a restore's --data-dir that is one directory level too high or too low. The restore would succeed there, but
 * the member would start on its old data, or on none. A new directory inside or next to a data directory is allowed,
 * because several procedures restore there and then move the result. DIVERGES: etcdutl restores into any empty
 * directory.
 */
import { basename, dirname, resolve } from "node:path";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { FileError, type FileSystem } from "../../../base/io/file-system.ts";
import { databasePath, RESTORE_MARK } from "../../../etcd/disk/data-dir.ts";
import { SET_ASIDE_FOLDER } from "../../rules/markers.ts";
import { dataDirBelow, isMemberFolder } from "../../survey/nearby-data.ts";

export interface Misplacement {
  /** Why the directory is wrong, as the rest of a sentence that starts with `data-dir "PATH"`. */
  readonly reason: string;
  readonly hint: string;
}

/** Throws ToolError if {@link misplacement} finds that the directory is at the wrong level. */
export async function requireCorrectDirectoryLevel(fileSystem: FileSystem, dataDir: string): Promise<void> {
  const found = await misplacement(fileSystem, dataDir);
  if (found !== undefined) throw new ToolError(`data-dir ${goQuote(dataDir)} ${found.reason}`).withHint(found.hint);
}

/** Explains the mistake if the existing files show that another directory was meant. Otherwise returns undefined. */
export async function misplacement(fileSystem: FileSystem, dataDir: string): Promise<Misplacement | undefined> {
  const outer = await enclosingDataDir(fileSystem, dataDir);
  if (outer !== undefined)
    return {
      reason: "is a part of a data directory, where no member would find the restored data",
      hint: `give the member's own --data-dir, which holds the folder "member"${outer === "" ? "" : `: ${goQuote(outer)}`}.`,
    };
  const names = await namesIn(fileSystem, dataDir);
  if (names.some((name) => ["member", SET_ASIDE_FOLDER, RESTORE_MARK].includes(name))) return undefined;
  const inner = await dataDirBelow(fileSystem, dataDir);
  if (inner === undefined) return undefined;
  return {
    reason: `has no member of its own, but holds the data directory ${goQuote(inner)}`,
    hint: `give the member's own --data-dir. If ${goQuote(inner)} is only a copy, move it out of ${goQuote(dataDir)}.`,
  };
}

/**
 * If `dataDir` is really the `member`, `member/snap` or `member/wal` of a data directory, returns that data directory,
 * or "" if the path does not identify it. Otherwise returns undefined.
 */
async function enclosingDataDir(fileSystem: FileSystem, dataDir: string): Promise<string | undefined> {
  const path = resolve(dataDir);
  const [name, parent] = [basename(path), dirname(path)];
  if (["snap", "wal"].includes(name) && basename(parent) === "member") return dirname(parent);
  if (await isMemberFolder(fileSystem, dataDir)) return name === "member" ? parent : "";
  // The path ends in `member`, but the old `member` directory has been moved away or deleted.
  return name === "member" && !(await exists(fileSystem, databasePath(dataDir))) ? parent : undefined;
}

async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.stat(path).catch(unreadable)) !== undefined;
}

async function namesIn(fileSystem: FileSystem, path: string): Promise<string[]> {
  return (await fileSystem.list(path).catch(unreadable)) ?? [];
}

/** Treats an unreadable path as absent, since it proves no mistake. */
function unreadable(error: unknown): undefined {
  if (error instanceof FileError) return undefined;
  throw error;
}
