/** Implements {@link FileSystem} with node:fs. See `file.ts` for measurements. */

import * as fs from "node:fs";
import { constants } from "node:fs";
import { dirname } from "node:path";
import { type File, FileError, type FileStat, type FileSystem, type OpenMode } from "../file-system.ts";
import { AlignedMemory } from "./aligned-memory.ts";
import { type FileEnvironment, NodeFile } from "./file.ts";
import { fileError, isAbsent } from "./file-error.ts";
import { freeBytes } from "./free-space.ts";
import { PinnedDirectories } from "./pinned-directories.ts";
import { mkdirForService, openForService } from "./service-owner.ts";
import { systemPath } from "./system-path.ts";

/**
 * Without statx(2), on an old kernel or under a system call filter, Node reports a file's last change as its creation.
 * /proc has no creation times, so it shows whether that happens.
 */
const HAS_STATX = !fs.statSync("/proc/self", { throwIfNoEntry: false })?.birthtimeMs;
const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
/**
 * The errors from systems that cannot sync directories: Windows (EPERM, EISDIR), squashfs (EINVAL), some network file
 * systems.
 */
const NO_DIRECTORY_SYNC: readonly (string | undefined)[] = ["EPERM", "EISDIR", "EINVAL", "ENOTSUP"];

const OPEN_FLAGS: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR | constants.O_CREAT,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
  truncate: constants.O_RDWR | constants.O_CREAT | constants.O_TRUNC,
};

/** A path as the caller gave it, for errors, and as the system gets it. */
interface Place {
  readonly path: string;
  readonly target: string;
}

export class NodeFileSystem implements FileSystem {
  readonly #environment: FileEnvironment;
  readonly #pins: PinnedDirectories = new PinnedDirectories();

  constructor(environment: Partial<FileEnvironment> = {}) {
    this.#environment = { alignedMemory: new AlignedMemory(), isPrivate: false, ...environment };
  }

  pin(directories: readonly string[]): () => void {
    return this.#pins.pin(directories);
  }

  open(path: string, mode: OpenMode): Promise<File> {
    return this.#pins.via("open", path, (target) => this.#open({ path, target }, mode));
  }

  list(path: string): Promise<string[]> {
    return this.#pins.via("list", path, (target) => this.#list({ path, target }));
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.#pins.via("stat", path, (target) => this.#stat({ path, target })).catch(unlessGone);
  }

  makeDirectory(path: string): Promise<void> {
    return this.#pins.via("mkdir", path, (target) => this.#makeDirectory({ path, target }));
  }

  async rename(from: string, to: string): Promise<void> {
    const rename = (source: string, target: string): Promise<NodeJS.ErrnoException | null> =>
      new Promise((resolve) => fs.rename(systemPath(source), systemPath(target), resolve));
    const error = await this.#pins.via("rename", from, (source) =>
      this.#pins.via("rename", to, (target) => rename(source, target)),
    );
    if (error) throw fileError("rename", from, error);
  }

  remove(path: string): Promise<void> {
    return this.#pins.via("remove", path, (target) => this.#remove({ path, target })).catch(unlessGone);
  }

  syncDirectory(path: string): Promise<void> {
    return this.#pins.via("syncDirectory", path, (target) => this.#syncDirectory({ path, target }));
  }

  #open({ path, target }: Place, mode: OpenMode): Promise<File> {
    const given = mode === "read" ? undefined : openForService(target, { flags: OPEN_FLAGS[mode], mode: FILE_MODE });
    if (given !== undefined) return Promise.resolve(new NodeFile(path, given, this.#environment));
    return new Promise((resolve, reject) => {
      fs.open(systemPath(target), OPEN_FLAGS[mode], FILE_MODE, (error, fd) =>
        error ? reject(fileError("open", path, error)) : resolve(new NodeFile(path, fd, this.#environment)),
      );
    });
  }

  #list({ path, target }: Place): Promise<string[]> {
    return new Promise((resolve, reject) => {
      fs.readdir(systemPath(target), (error, names) =>
        // Sort by code unit, not by locale. For our file names this matches Go's sort.Strings.
        error ? reject(fileError("list", path, error)) : resolve(names.sort()),
      );
    });
  }

  availableBytes(path: string): Promise<number> {
    return freeBytes(path);
  }

  #stat({ path, target }: Place): Promise<FileStat | undefined> {
    return new Promise((resolve, reject) => {
      fs.stat(systemPath(target), (error, stat) => {
        if (!error)
          resolve({
            size: stat.size,
            isDirectory: stat.isDirectory(),
            identity: `${stat.ino}@${HAS_STATX ? Math.floor(stat.birthtimeMs) : 0}`,
            permissions: stat.mode & 0o777,
          });
        else if (isAbsent(error)) resolve(undefined);
        else reject(fileError("stat", path, error));
      });
    });
  }

  async #makeDirectory({ path, target }: Place): Promise<void> {
    mkdirForService(target, DIRECTORY_MODE);
    // Avoid `recursive`: if a parent exists but allows no subdirectories (as in /proc), Node retries forever.
    const parent = dirname(path);
    const above = parent === path ? undefined : await this.stat(parent);
    if (above?.isDirectory === false) throw new FileError("mkdir", parent, "ENOTDIR");
    if (parent !== path && above === undefined) await this.makeDirectory(parent);
    await new Promise<void>((resolve, reject) => {
      fs.mkdir(systemPath(target), { mode: DIRECTORY_MODE }, (error) => {
        if (!error) resolve();
        else if (error.code !== "EEXIST") reject(fileError("mkdir", path, error));
        else
          this.stat(path).then((found) => {
            if (found?.isDirectory) resolve();
            else reject(new FileError("mkdir", path, "ENOTDIR", error));
          }, reject);
      });
    });
  }

  #remove({ path, target }: Place): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.unlink(systemPath(target), (error) =>
        error && error.code !== "ENOENT" ? reject(fileError("remove", path, error)) : resolve(),
      );
    });
  }

  #syncDirectory({ path, target }: Place): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.open(systemPath(target), constants.O_RDONLY, (openError, fd) => {
        // EACCES: an ancestor of our directory may belong to another user and be unreadable.
        if (openError?.code === "EACCES" || NO_DIRECTORY_SYNC.includes(openError?.code)) return resolve();
        if (openError) return reject(fileError("syncDirectory", path, openError));
        fs.fsync(fd, (syncError) => {
          fs.close(fd, (closeError) => {
            const error = NO_DIRECTORY_SYNC.includes(syncError?.code) ? closeError : (syncError ?? closeError);
            if (error) reject(fileError("syncDirectory", path, error));
            else resolve();
          });
        });
      });
    });
  }
}

/** Treats a file as absent if its pinned directory is out of reach. */
function unlessGone(error: unknown): undefined {
  if (error instanceof FileError && error.code === "ENOENT") return undefined;
  throw error;
}
