/**
 * The files that a restore keeps in the data directory while it runs, and the checks of that directory:
 *
 *   <data>/restore.lock         excludes concurrent restores
 *   <data>/restore.next.db      the new database, until it becomes <data>/member/snap/db
 *   <data>/restore.unfinished   no member starts while it exists (`data-dir.ts`)
 *
 * A directory with a member is marked as unfinished only once its files move, so a restore that fails earlier leaves
 * that member as it was. Any other directory is marked from the beginning.
 *
 * DIVERGES: etcdutl writes directly into `member`. If it fails, its leftovers block the next attempt, and a member that
 * starts there may found an empty cluster.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { joinPath } from "../../../base/io/join-path.ts";
import { parentOf } from "../../../base/text/parent-path.ts";
import { makeDurableDirectory, RESTORE_MARK } from "../../../etcd/disk/data-dir.ts";
import { SET_ASIDE_FOLDER } from "../../rules/markers.ts";
import { misplacement, requireCorrectDirectoryLevel } from "./restore-place.ts";

const DATABASE = "restore.next.db";
const LOCK = "restore.lock";

/** Lists a directory, ignoring data that was set aside, and the `lost+found` of a freshly formatted volume. */
async function listContents(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return (await fileSystem.list(directory)).filter((name) => name !== "lost+found" && name !== SET_ASIDE_FOLDER);
}

/**
 * Throws ToolError unless the directory is absent, empty, or contains only the staging files of an unfinished restore.
 * Also throws if it is at the wrong directory level (`restore-place.ts`).
 */
export async function requireVacant(fileSystem: FileSystem, dataDir: string): Promise<void> {
  const found = await fileSystem.stat(dataDir);
  if (found === undefined) return await requireCorrectDirectoryLevel(fileSystem, dataDir);
  const refusal = new ToolError(`data-dir ${goQuote(dataDir)} not empty or could not be read`);
  if (!found.isDirectory) throw refusal.withHint("it is a file. --data-dir names the directory to create.");
  const names = await listContents(fileSystem, dataDir);
  const other = names.find((name) => ![RESTORE_MARK, DATABASE, LOCK].includes(name));
  if (other === undefined) return await requireCorrectDirectoryLevel(fileSystem, dataDir);
  // If the user picked the wrong directory level, do not advise emptying the directory.
  const misplaced = await misplacement(fileSystem, dataDir);
  if (misplaced !== undefined) throw refusal.withHint(`it ${misplaced.reason}; ${misplaced.hint}`);
  throw refusal.withHint(
    `it contains ${goQuote(other)}. Stop the member and move the contents elsewhere, or choose another --data-dir.`,
  );
}

/** Throws ToolError unless the WAL directory is absent, or is empty and does not contain the data directory. */
export async function requireVacantLog(fileSystem: FileSystem, walDir: string, dataDir: string): Promise<void> {
  const found = await fileSystem.stat(walDir);
  if (found === undefined) return;
  const isApart = !`${joinPath(dataDir)}/`.startsWith(`${joinPath(walDir)}/`);
  if (found.isDirectory && isApart && (await listContents(fileSystem, walDir)).length === 0) return;
  throw new ToolError(`wal-dir ${goQuote(walDir)} exists`).withHint(
    "--wal-dir needs a new or empty directory of its own.",
  );
}

export interface Staging {
  readonly databasePath: string;
  /**
   * Runs `install`, which replaces the member's files, while the directory is marked as unfinished. `mark` is that
   * locked file. A member may start once `install` has succeeded.
   */
  whileUnfinished<T>(install: (mark: File) => Promise<T>): Promise<T>;
}

/**
 * Creates the data directory, and locks out other restores while `use` runs. `check` runs first, because another
 * restore may have finished since the caller looked at the directory. Rejects with ToolError or FileError.
 */
export async function withStaging<T>(
  fileSystem: FileSystem,
  dataDir: string,
  { check, use }: { readonly check: () => Promise<void>; readonly use: (staging: Staging) => Promise<T> },
): Promise<T> {
  const markPath = joinPath(dataDir, RESTORE_MARK);
  const [lockPath, staged] = [joinPath(dataDir, LOCK), joinPath(dataDir, DATABASE)];
  const hasMember = async (): Promise<boolean> => (await fileSystem.stat(joinPath(dataDir, "member"))) !== undefined;
  const withMark = <R>(marked: (mark: File) => Promise<R>): Promise<R> =>
    withLock(fileSystem, markPath, async (mark) => {
      await fileSystem.syncDirectory(dataDir);
      return await marked(mark);
    });
  const unmark = async (): Promise<void> => {
    await fileSystem.remove(markPath);
    await fileSystem.syncDirectory(dataDir);
  };
  const clean = async (): Promise<void> => {
    // The next attempt overwrites a file that cannot be removed.
    for (const path of [staged, lockPath]) await fileSystem.remove(path).catch(() => undefined);
    await fileSystem.syncDirectory(dataDir);
  };
  const run = (held: File | undefined): Promise<T> =>
    withLock(fileSystem, lockPath, () =>
      withClosing({ close: clean }, async () => {
        await check();
        return await use({
          databasePath: staged,
          whileUnfinished(install) {
            const finish = async (mark: File) => {
              const result = await install(mark);
              await unmark();
              return result;
            };
            return held === undefined ? withMark(finish) : finish(held);
          },
        });
      }),
    );
  await makeDurableDirectory(fileSystem, dataDir, true);
  const wasMarked = (await fileSystem.stat(markPath)) !== undefined;
  if (await hasMember()) return await run(undefined);
  return await withMark(async (mark) => {
    if (!(await hasMember())) return await run(mark);
    if (!wasMarked) await unmark();
    throw busy(dataDir);
  });
}

async function withLock<T>(fileSystem: FileSystem, path: string, use: (file: File) => Promise<T>): Promise<T> {
  const file = await fileSystem.open(path, "write");
  return await withClosing(file, async () => {
    if (!(await file.lock()) || !(await file.isAtPath())) throw busy(parentOf(path));
    return await use(file);
  });
}

function busy(dataDir: string): ToolError {
  return new ToolError(`data-dir ${goQuote(dataDir)} is being restored by another process`);
}
