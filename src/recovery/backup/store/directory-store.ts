/**
 * An ObjectStore in a directory. Files have mode 0600, and are renamed to their final names only once they are durable.
 *
 * The file system calls are synchronous on purpose. A member runs this store in a worker thread, so a hung network
 * mount blocks only that thread. Asynchronous calls would occupy the thread pool that the WAL needs.
 */
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { spaceOfSync } from "../../../base/io/node/free-space.ts";
import { mkdirForService, touchForService } from "../../../base/io/node/service-owner.ts";
import { type ObjectStore, PARTIAL_SUFFIX, type StoredObject, type Upload } from "./object-store.ts";

/** Writes fail rather than leave less free space than this, because the archive may share its disk with a member. */
const FREE_BYTES_MIN = 256 << 20;

export class DirectoryStore implements ObjectStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async folders(folder: string): Promise<string[]> {
    return (await this.#names(folder)).filter((name) => name.endsWith("/")).map((name) => name.slice(0, -1));
  }

  async *list(folder: string, after = ""): AsyncGenerator<StoredObject> {
    for (const name of await this.#names(folder)) {
      const key = folder + name;
      if (name.endsWith("/")) {
        if (key > after || after.startsWith(key)) yield* this.list(key, after);
      } else if (key > after) {
        const stat = await this.#at(key, (path) => fs.statSync(path, { throwIfNoEntry: false }));
        if (stat !== undefined) yield { key, bytes: stat.size };
      }
    }
  }

  /** Returns the sorted names in a folder. Names of subfolders end with a slash. */
  #names(folder: string): Promise<string[]> {
    return this.#at(folder, (path) => {
      const entries = ignoring(["ENOENT"], () => fs.readdirSync(path, { withFileTypes: true })) ?? [];
      return entries.map((entry) => (entry.isDirectory() ? `${entry.name}/` : entry.name)).sort();
    });
  }

  read(key: string, offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    return this.#at(key, (path) =>
      withFile(path, "r", (file) => {
        for (let at = 0; ;) {
          const read = fs.readSync(file, bytes, at, length - at, offset + at);
          at += read;
          if (read === 0 || at === length) return bytes.subarray(0, at);
        }
      }),
    );
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    const upload = await this.upload(key);
    try {
      if (bytes.length > 0) await upload.addPart(bytes);
      await upload.complete();
    } catch (error) {
      await upload.abort();
      throw error;
    }
  }

  async upload(key: string): Promise<Upload> {
    const partial = key + PARTIAL_SUFFIX;
    await this.#at(partial, (path) => {
      makeDirectory(dirname(path));
      touchForService(path, 0o600);
      fs.writeFileSync(path, "", { mode: 0o600 });
      // Changing the owner is best effort: a backup must work without CAP_CHOWN, and through a symlinked folder.
      ignoring(["EPERM", "EINVAL", "ENOTSUP", "ELOOP"], () => giveToHistoryOwner(this.#root, partial));
    });
    return {
      addPart: (bytes) => this.#at(partial, (path) => append(path, bytes)),
      complete: () =>
        this.#at(key, (path) => {
          fs.renameSync(path + PARTIAL_SUFFIX, path);
          syncDirectory(dirname(path));
        }),
      abort: () => this.remove(partial),
    };
  }

  remove(key: string): Promise<void> {
    return this.#at(key, (path) => {
      fs.rmSync(path, { force: true });
      ignoring(["ENOTEMPTY", "EEXIST", "ENOENT"], () => {
        for (let folder = dirname(key); folder !== "."; folder = dirname(folder))
          fs.rmdirSync(join(this.#root, folder));
      });
    });
  }

  close(): void {}

  #at<T>(key: string, operation: (path: string) => T): Promise<T> {
    const path = join(this.#root, key);
    try {
      return Promise.resolve(operation(path));
    } catch (error) {
      const reason = reasonOf(error);
      return Promise.reject(new ToolError(reason.includes(path) ? reason : `${path}: ${reason}`));
    }
  }
}

function append(path: string, bytes: Uint8Array): void {
  const { totalBytes, availableBytes } = spaceOfSync(path);
  // Skip the check if the total size is 0, as some network file systems report.
  if (totalBytes > 0 && availableBytes - bytes.length < Math.min(FREE_BYTES_MIN, totalBytes / 4))
    throw new Error("the disk is almost full");
  withFile(path, "a", (file) => {
    fs.writeFileSync(file, bytes);
    fs.fdatasyncSync(file);
  });
}

function makeDirectory(path: string): void {
  if (fs.existsSync(path)) return;
  makeDirectory(dirname(path));
  mkdirForService(path, 0o700);
  fs.mkdirSync(path, { recursive: true, mode: 0o700 });
  syncDirectory(dirname(path));
}

function syncDirectory(path: string): void {
  ignoring(["EINVAL", "ENOTSUP", "EACCES"], () => withFile(path, "r", fs.fsyncSync));
}

function withFile<T>(path: string, flags: string, use: (file: number) => T): T {
  const file = fs.openSync(path, flags, 0o600);
  try {
    return use(file);
  } finally {
    fs.closeSync(file);
  }
}

function ignoring<T>(codes: readonly string[], operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    if (!codes.includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    return undefined;
  }
}

/** The number of path components in the folder of a backup history, `format-1/HISTORY`. */
const HISTORY_DEPTH = 2;
const OPEN_ENTRY: number = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

/**
 * Gives a new, empty file and its parent folders to the user who owns the backup history. Tools often run under sudo,
 * and a member cannot read a file that root adds with mode 0600. The owner could rename entries meanwhile, so this
 * works on file descriptors, as `ownership.ts` does. A new backup history stays root's, whoever owns the archive.
 */
function giveToHistoryOwner(root: string, key: string): void {
  const names = key.split("/");
  if (process.geteuid?.() !== 0 || names.length <= HISTORY_DEPTH) return;
  let path = join(root, ...names.slice(0, HISTORY_DEPTH));
  const files = [fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK)];
  try {
    const { uid, gid } = fs.fstatSync(files[0]!);
    if (uid === 0) return;
    for (const name of names.slice(HISTORY_DEPTH)) {
      const pinned = `/proc/self/fd/${files.at(-1)}`;
      path = join(fs.existsSync(pinned) ? pinned : path, name);
      const file = fs.openSync(path, OPEN_ENTRY);
      files.push(file);
      const found = fs.fstatSync(file);
      if (found.uid === 0 && (found.isDirectory() || (found.isFile() && found.nlink === 1)))
        fs.fchownSync(file, uid, gid);
    }
  } finally {
    for (const file of files) fs.closeSync(file);
  }
}
