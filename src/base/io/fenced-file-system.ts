/**
 * A file system wrapper that can block all access by path ("fencing"). A member fences itself when its data files were
 * removed, moved or replaced, so that it does not touch whatever is now at their paths. Files that are already open are
 * not affected.
 */
import { type File, FileError, type FileStat, type FileSystem, type OpenMode } from "./file-system.ts";

export class FencedFileSystem implements FileSystem {
  /** While true, every path behaves as if its directory had been removed. */
  isFenced = false;
  readonly inner: FileSystem;

  constructor(inner: FileSystem) {
    this.inner = inner;
  }

  open(path: string, mode: OpenMode): Promise<File> {
    return this.isFenced ? notFound("open", path) : this.inner.open(path, mode);
  }

  list(path: string): Promise<string[]> {
    return this.isFenced ? notFound("list", path) : this.inner.list(path);
  }

  availableBytes(path: string): Promise<number> {
    return this.inner.availableBytes?.(path) ?? Promise.resolve(Number.POSITIVE_INFINITY);
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.isFenced ? Promise.resolve(undefined) : this.inner.stat(path);
  }

  makeDirectory(path: string): Promise<void> {
    return this.isFenced ? notFound("mkdir", path) : this.inner.makeDirectory(path);
  }

  rename(from: string, to: string): Promise<void> {
    return this.isFenced ? notFound("rename", from) : this.inner.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.isFenced ? Promise.resolve() : this.inner.remove(path);
  }

  syncDirectory(path: string): Promise<void> {
    return this.isFenced ? notFound("syncDirectory", path) : this.inner.syncDirectory(path);
  }
}

function notFound(operation: string, path: string): Promise<never> {
  return Promise.reject(new FileError(operation, path, "ENOENT"));
}
