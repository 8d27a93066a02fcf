/**
 * Keeps file ownership correct under sudo. A member that normally runs as a service user is sometimes started as root,
 * and the service user cannot open the files that root creates with mode 0600. So root chowns new files to the service
 * user. Like the umask, this is a process-wide setting, which worker threads inherit.
 *
 * The service user could plant symlinks or rename entries concurrently. So root chowns only an entry that it has just
 * created, through its descriptor, and only in a directory that the service user can write to. This needs /proc.
 *
 * These functions ignore system errors. If they do nothing, the caller's own subsequent call creates the entry or
 * reports the error.
 */
import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { codeOf } from "./file-error.ts";
import { systemPath } from "./system-path.ts";
import { systemText } from "./system-text.ts";

type Owner = Pick<fs.Stats, "uid" | "gid">;

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDONLY, O_WRONLY, S_IWGRP, S_IWOTH } = fs.constants;
const ROOT = 0;
const SETTING = "etcd-ts.service-owner";
/**
 * CAP_CHOWN and CAP_DAC_OVERRIDE. Without the latter, as in many containers, root could not access a file after
 * chowning it.
 */
const CAPABILITIES = 0b11n;

/**
 * Makes new files belong to the owner of the `member` directory, or of the data directory if `member` does not exist
 * yet.
 */
export function keepOwnerOf(dataDir: string): void {
  if (!canChown()) return;
  const found =
    attempt(() => fs.statSync(systemPath(join(dataDir, "member")))) ?? attempt(() => fs.statSync(systemPath(dataDir)));
  const owner = found === undefined || found.uid === ROOT ? undefined : { uid: found.uid, gid: found.gid };
  process.getBuiltinModule("node:worker_threads").setEnvironmentData(SETTING, owner as Owner);
}

/**
 * Creates a file owned by the service user, and returns its descriptor. Returns undefined if the file exists, if no
 * service user is set, or if that user cannot write to the directory.
 */
export function openForService(path: string, { flags, mode }: Record<"flags" | "mode", number>): number | undefined {
  return forService(path, (entry, owner) => createFile(entry, { flags, mode }, owner));
}

/** Like {@link openForService}, but only creates the empty file. */
export function touchForService(path: string, mode: number): void {
  const fd = openForService(path, { flags: O_WRONLY, mode });
  if (fd !== undefined) fs.closeSync(fd);
}

/**
 * Creates a missing directory and its parents, owned by the service user, under the same conditions as
 * {@link openForService}.
 */
export function mkdirForService(path: string, mode: number): void {
  if (serviceOwner() === undefined || fs.existsSync(systemPath(path))) return;
  if (dirname(path) !== path) mkdirForService(dirname(path), mode);
  forService(path, (entry, owner) => {
    fs.mkdirSync(entry, { mode });
    withDirectory(entry, O_NOFOLLOW, (pinned, fd) => {
      // Another directory may have been renamed to this name since mkdir, so chown it only if it is empty.
      if (fs.readdirSync(pinned).length === 0) fs.fchownSync(fd, owner.uid, owner.gid);
    });
  });
}

/**
 * Creates an empty file with the owner and mode of `sibling`, a file in the same directory. Does nothing unless running
 * as root.
 */
export function touchLike(path: string, sibling: string): void {
  if (!canChown()) return;
  attempt(() =>
    withDirectory(systemPath(dirname(path)), 0, (pinned) => {
      const model = fs.lstatSync(systemPath(join(pinned, sibling)));
      if (!model.isFile()) return;
      const entry = systemPath(join(pinned, basename(path)));
      fs.closeSync(createFile(entry, { flags: O_WRONLY, mode: model.mode & 0o777 }, model));
    }),
  );
}

function serviceOwner(): Owner | undefined {
  if (process.geteuid?.() !== ROOT) return undefined;
  return process.getBuiltinModule("node:worker_threads").getEnvironmentData(SETTING) as Owner | undefined;
}

function canChown(): boolean {
  if (process.geteuid?.() !== ROOT) return false;
  const effective = /^CapEff:\s+([0-9a-f]+)$/m.exec(systemText("/proc/self/status") ?? "")?.[1] ?? 0;
  return (BigInt(`0x${effective}`) & CAPABILITIES) === CAPABILITIES;
}

function forService<T>(path: string, create: (entry: fs.PathLike, owner: Owner) => T): T | undefined {
  const owner = serviceOwner();
  if (owner === undefined) return undefined;
  return attempt(() =>
    withDirectory(systemPath(dirname(path)), 0, (pinned, fd) =>
      isWritableBy(owner, fs.fstatSync(fd)) ? create(systemPath(join(pinned, basename(path))), owner) : undefined,
    ),
  );
}

function isWritableBy(owner: Owner, { uid, gid, mode }: fs.Stats): boolean {
  return uid === owner.uid || (mode & (gid === owner.gid ? S_IWGRP : S_IWOTH)) !== 0;
}

/** Creates a file and chowns it. O_EXCL ensures that no symlink is followed. */
function createFile(entry: fs.PathLike, { flags, mode }: Record<"flags" | "mode", number>, owner: Owner): number {
  const fd = fs.openSync(entry, flags | O_CREAT | O_EXCL, mode);
  // The chown may fail: some file systems have no owners, or map root to another user.
  attempt(() => fs.fchownSync(fd, owner.uid, owner.gid));
  return fd;
}

/** Opens a directory and calls `use`. `pinned` is a /proc path that refers to that directory even if it is renamed. */
function withDirectory<T>(path: fs.PathLike, flags: number, use: (pinned: string, fd: number) => T): T {
  const fd = fs.openSync(path, O_RDONLY | O_DIRECTORY | flags);
  try {
    return use(`/proc/self/fd/${fd}`, fd);
  } finally {
    fs.closeSync(fd);
  }
}

function attempt<T>(operation: () => T): T | undefined {
  try {
    return operation();
  } catch (error) {
    if (codeOf(error) === "") throw error;
    return undefined;
  }
}
