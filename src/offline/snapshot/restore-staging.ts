/**
 * The staging area where a restore builds its database before moving it into place:
 *
 *   <data>/restore.unfinished   empty; locked while a restore runs, and removed when one has succeeded
 *   <data>/restore.db           the database, until it becomes <data>/member/snap/db
 *
 * DIVERGES: etcdutl writes directly into `member`. If it fails, its leftovers block the next attempt, and a member that
 * starts there may found an empty cluster. Here the command can be repeated, and no member starts until it has
 * succeeded (`data-dir.ts`).
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { MARKERS } from "../../core/start/markers.ts";
import { closeAfterFailure } from "../../io/closing.ts";
import type { File, FileSystem } from "../../io/file-system.ts";
import { joinPath } from "../../io/join-path.ts";
import { LOCK_FILE_PREFIX } from "../../io/node/file-lock.ts";
import { makeDurableDirectory, RESTORE_MARK } from "../../storage/data-dir.ts";
import { misplacement, requireCorrectDirectoryLevel } from "./restore-place.ts";

const DATABASE = "restore.db";

/** Lists a directory, ignoring the `lost+found` of a freshly formatted volume. */
export async function listContents(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return (await fileSystem.list(directory)).filter((name) => name !== "lost+found");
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
  const names = (await listContents(fileSystem, dataDir)).filter((name) => !name.startsWith(MARKERS.bootstrap.path));
  const isStaged = (name: string): boolean =>
    name === RESTORE_MARK || name === DATABASE || name.startsWith(LOCK_FILE_PREFIX);
  if (names.length === 0 || (names.includes(RESTORE_MARK) && names.every(isStaged)))
    return await requireCorrectDirectoryLevel(fileSystem, dataDir);
  // If the user picked the wrong directory level, do not advise emptying the directory.
  const misplaced = await misplacement(fileSystem, dataDir);
  if (misplaced !== undefined) throw refusal.withHint(`it ${misplaced.reason}; ${misplaced.hint}`);
  throw refusal.withHint(
    `it contains ${goQuote(names[0]!)}. Stop the member and move the contents elsewhere, or choose another --data-dir.`,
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

export class RestoreStaging {
  readonly databasePath: string;
  readonly #fileSystem: FileSystem;
  readonly #dataDir: string;
  readonly #mark: File;

  private constructor(fileSystem: FileSystem, dataDir: string, mark: File) {
    this.databasePath = joinPath(dataDir, DATABASE);
    this.#fileSystem = fileSystem;
    this.#dataDir = dataDir;
    this.#mark = mark;
  }

  /**
   * Creates the data directory and its `restore.unfinished` file, and locks out other restores until {@link close}.
   * Rejects with ToolError or FileError.
   */
  static async claim(fileSystem: FileSystem, dataDir: string): Promise<RestoreStaging> {
    await makeDurableDirectory(fileSystem, dataDir, true);
    const mark = await fileSystem.open(joinPath(dataDir, RESTORE_MARK), "write");
    try {
      if (!(await mark.lock({ flockOnly: true, mayHoldLoop: true })))
        throw new ToolError(`data-dir ${goQuote(dataDir)} is being restored by another process`);
      // Check again: another restore that held the lock a moment ago may have finished.
      await requireVacant(fileSystem, dataDir);
      await fileSystem.syncDirectory(dataDir);
      return new RestoreStaging(fileSystem, dataDir, mark);
    } catch (error) {
      await closeAfterFailure(mark);
      throw error;
    }
  }

  /** Moves the staged database, which must already be synced, to `path`. Creates the parent directories. */
  async install(path: string): Promise<void> {
    await makeDurableDirectory(this.#fileSystem, parentOf(path));
    await this.#fileSystem.rename(this.databasePath, path);
    await this.#fileSystem.syncDirectory(parentOf(path));
  }

  /** Marks the restore as complete, so that a member may start in the directory. */
  async finish(): Promise<void> {
    await this.#fileSystem.remove(this.#mark.path);
    await this.#fileSystem.syncDirectory(this.#dataDir);
  }

  /** Removes the staged database if it was not installed, and releases the lock. */
  async close(): Promise<void> {
    // Ignore errors: the next attempt overwrites a leftover file, and the restore's own error matters more.
    await this.#fileSystem.remove(this.databasePath).catch(() => undefined);
    await this.#mark.close();
  }
}
