/**
 * Locks on open files.
 *
 * The lock is flock(2) on our open file description. A short-lived child (`flock -xn 3`) takes it, and it lasts until
 * the description is closed, which also happens after kill -9. bbolt takes the same lock on `db`, so etcd and we
 * exclude each other there. On Linux, etcd locks WAL segments with OFD locks (fcntl F_OFD_SETLK), which are independent
 * of flock. So we also read /proc/locks, and fail if the inode has a lock of another kind.
 *
 * Without the flock program, we check /proc/locks and create a lock file in the same directory. It is named
 * `.lock-<inode>`, since the locked file may be renamed. It holds the owner's PID and start time, so that a reused PID
 * does not match. This excludes other etcd-ts processes and detects a running etcd, but etcd does not detect us, so we
 * log a warning. A PID from another container is meaningless here, so the lock file also names a Unix socket on which
 * its owner listens while it runs.
 */
import { randomBytes } from "node:crypto";
import { link, readFile, readlink, rename, unlink, writeFile } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { basename, dirname, join } from "node:path";
import { hasRawBytes, rawText } from "../../base/text/raw-text.ts";
import { FileError, type LockOptions } from "../file-system.ts";
import type { Logger } from "../logger.ts";
import { type ProgramResult, type ProgramThread, runOnDescriptor } from "./descriptor-program.ts";
import { codeOf, fileError } from "./file-error.ts";
import { touchForService } from "./service-owner.ts";
import { systemPath } from "./system-path.ts";

export interface LockTarget extends Required<Pick<LockOptions, "shared" | "flockOnly">> {
  readonly fd: number;
  readonly path: string;
  /** st_dev and st_ino of the open file. Inode numbers of some file systems need all 64 bits. */
  readonly device: number;
  readonly inode: bigint;
  /** A program and its arguments, to run on the descriptor once the lock is taken. */
  readonly next: readonly string[] | undefined;
  /** The worker thread that spawns the child. Undefined if blocking the event loop is acceptable. */
  readonly thread: ProgramThread | undefined;
}

/** How a lock is held. A `descriptor` lock is released by closing the file; a lock file must be released explicitly. */
export type HeldLock = "descriptor" | LockFile;

export interface LockFile {
  /** The socket that shows that the owner is alive. Undefined if it could not be created. */
  readonly socket: Server | undefined;
  readonly socketName: string;
}

/** The name prefix of lock files and their sockets. */
export const LOCK_FILE_PREFIX = ".lock-";

/** The shell's exit status for "command not found". */
const NOT_FOUND = 127;
/** What flock(1) exits with if flock(2) fails: 71 for ENOLCK, 65 for errors such as ENOSYS and EOPNOTSUPP. */
const FLOCK_FAILED = [65, 71];
/** The longest portable Unix socket path. Longer paths are truncated or rejected. */
const SOCKET_PATH_BYTES_MAX = 103;
/** The placeholder for a process start time that the OS does not report. */
const UNKNOWN_START = "0";
/** The errors which mean that no lock file can be created in a directory. */
const UNWRITABLE = ["EROFS", "EACCES", "EPERM", "ENOSPC", "EDQUOT"];

/** Takes the lock. Resolves to undefined if it is held through another descriptor. Rejects with FileError. */
export async function takeLock(target: LockTarget, program: string | null, log: Logger): Promise<HeldLock | undefined> {
  if (program !== null) {
    // Take the flock and read /proc/locks concurrently, since the latter takes 10 ms. flock and fcntl locks are
    // independent, so the order does not matter.
    const [end, isLockedByOthers] = await Promise.all([
      flock(program, target),
      target.flockOnly ? false : lockedByOthers(target, ["OFDLCK", "POSIX"]),
    ]);
    if (end.kind === "exit") {
      if (end.status === 1) return undefined;
      if (end.status !== 0) {
        const cause = FLOCK_FAILED.includes(end.status) ? "; the file system may not support locks" : "";
        throw new FileError("lock", target.path, `flock ended with status ${end.status}${cause}`);
      }
      return isLockedByOthers ? undefined : "descriptor";
    }
    if (end.kind === "failed") {
      // The cause is a signal name or a system error.
      const code = typeof end.cause === "string" ? end.cause : (end.cause as NodeJS.ErrnoException | undefined)?.code;
      throw new FileError("start flock for", target.path, code ?? "EIO", end.cause);
    }
  }
  log.warn("flock program not found; locking with a lock file, which other programs do not respect", {
    path: target.path,
  });
  const lockFile = await lockFilePath(target);
  const held = await takeLockFile(lockFile).catch(async (error: unknown) => {
    if (!target.shared || !UNWRITABLE.includes(codeOf(error))) throw error;
    // No lock file can be created, as for a backup on a read-only volume. A reader can then only check for a live
    // owner.
    const owner = await readSmall(lockFile);
    return owner !== undefined && (await isAlive(lockFile, owner)) ? undefined : "descriptor";
  });
  if (held !== undefined && (await lockedByOthers(target, ["FLOCK", "OFDLCK", "POSIX"]))) {
    if (held !== "descriptor") await releaseLock(target, held);
    return undefined;
  }
  return held;
}

/**
 * Runs flock(1). If a second program (`next`) is to run once the lock is taken, one shell runs both, because every
 * spawn from this process is expensive.
 */
async function flock(program: string, { fd, shared, thread, next }: LockTarget): Promise<ProgramResult> {
  const flags = shared ? "-sn" : "-xn";
  if (next !== undefined) {
    const script = `"$0" ${flags} 3 && { "$@"; exit 0; }`;
    const end = await runOnDescriptor("sh", ["-c", script, program, ...next], fd, thread);
    if (end.kind === "exit" && end.status !== NOT_FOUND) return end;
  }
  return runOnDescriptor(program, [flags, "3"], fd, thread);
}

/** Releases a lock file that {@link takeLock} took. The descriptor must still be open. */
export async function releaseLock(target: Pick<LockTarget, "fd" | "path" | "inode">, held: LockFile): Promise<void> {
  const lockFile = await lockFilePath(target);
  await succeeds(() => unlink(systemPath(lockFile)), "ENOENT", lockFile).finally(() => held.socket?.close());
  await removeSocket(lockFile, held.socketName);
}

/**
 * Returns the lock file's path in the locked file's current directory, which may differ from the one it was opened in.
 */
async function lockFilePath(target: Pick<LockTarget, "fd" | "path" | "inode">): Promise<string> {
  let path = target.path;
  try {
    path = rawText(await readlink(`/proc/self/fd/${target.fd}`, "buffer"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error; // ENOENT: this system has no /proc.
  }
  return join(dirname(path), `${LOCK_FILE_PREFIX}${target.inode}`);
}

/**
 * A line of /proc/locks, such as `1: FLOCK  ADVISORY  WRITE 1234 fe:00:5678 0 EOF`.
 * Its fields are kind, mode, access, PID, device (hexadecimal) with inode (decimal), and byte range.
 */
const PROC_LOCK_LINE = /^\d+: (\S+)\s+\S+\s+\S+ -?\d+ ([0-9a-f]+):([0-9a-f]+):(\d+) /;

async function lockedByOthers(target: LockTarget, kinds: readonly string[]): Promise<boolean> {
  let text: string;
  try {
    text = await readFile("/proc/locks", "latin1");
  } catch {
    return false; // Without /proc/locks, we rely on our own lock alone.
  }
  const major = (target.device >>> 8) & 0xfff;
  const minor = (target.device & 0xff) | ((target.device >>> 12) & 0xfff00);
  for (const line of text.split("\n")) {
    const found = PROC_LOCK_LINE.exec(line);
    if (found === null || !kinds.includes(found[1]!)) continue;
    if (BigInt(found[4]!) !== target.inode) continue;
    if (Number.parseInt(found[2]!, 16) === major && Number.parseInt(found[3]!, 16) === minor) return true;
  }
  return false;
}

async function takeLockFile(lockFile: string): Promise<LockFile | undefined> {
  const mine = `${lockFile}.${process.pid}.${randomBytes(6).toString("hex")}`;
  const socketName = `${basename(mine)}.s`;
  const socket = await listenAt(`${mine}.s`);
  let isTaken = false;
  try {
    await writeSmall(mine, `${process.pid} ${await processStart(process.pid)} ${socketName}\n`);
    for (;;) {
      // link() fails if the name exists, and publishes the content atomically, so no reader sees a partly written lock
      // file.
      isTaken = await succeeds(() => link(systemPath(mine), systemPath(lockFile)), "EEXIST", lockFile);
      if (isTaken) return { socket, socketName };
      const owner = await readSmall(lockFile);
      if (owner === undefined) continue;
      if (await isAlive(lockFile, owner)) return undefined;
      const [, , ownerSocket] = owner.trim().split(" ");
      // The owner is dead. Move its lock file aside, then re-read it: another process may have taken the lock in the
      // meantime.
      const stale = `${mine}.stale`;
      if (!(await succeeds(() => rename(systemPath(lockFile), systemPath(stale)), "ENOENT", lockFile))) continue;
      const moved = await readSmall(stale);
      if (moved !== undefined && moved !== owner)
        await succeeds(() => link(systemPath(stale), systemPath(lockFile)), "EEXIST", lockFile);
      else if (ownerSocket !== undefined) await removeSocket(lockFile, ownerSocket);
      await unlink(systemPath(stale));
    }
  } finally {
    if (!isTaken) socket?.close();
    await succeeds(() => unlink(systemPath(mine)), "ENOENT", mine);
  }
}

/** Whether the owner of a lock file is still running. `owner` is the lock file's content. */
async function isAlive(lockFile: string, owner: string): Promise<boolean> {
  const [pid, start, socket] = owner.trim().split(" ");
  const listens = socket === undefined ? undefined : await isListening(join(dirname(lockFile), socket));
  if (listens === true) return true;
  // Without a start time, trust the socket over the PID. After a reboot any process may have that PID, and in a
  // container it may be our own.
  const isGone = listens === false && start === UNKNOWN_START;
  return !isGone && start !== undefined && (await processStart(Number(pid))) === start;
}

function canBeSocket(path: string): boolean {
  return !hasRawBytes(path) && Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX;
}

/**
 * Listens on a Unix socket. Resolves to undefined if the file system has no sockets or the path is too long; other
 * processes then rely on the PID.
 */
function listenAt(path: string): Promise<Server | undefined> {
  if (!canBeSocket(path)) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.on("error", () => resolve(undefined));
    // `exclusive`: in a node:cluster worker, the primary process would otherwise own the socket.
    server.listen({ path, exclusive: true }, () => resolve(server));
  });
}

/** Whether a process, in any container, listens on the socket. Undefined if there is no such socket. */
function isListening(path: string): Promise<boolean | undefined> {
  if (!canBeSocket(path)) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", (error) => {
      const { code } = error as NodeJS.ErrnoException;
      resolve(code === "ENOENT" ? undefined : code !== "ECONNREFUSED");
    });
  });
}

/**
 * Removes a socket file. Closing a socket normally does that, but not after its directory was renamed or after a crash.
 */
async function removeSocket(lockFile: string, name: string): Promise<void> {
  const path = join(dirname(lockFile), name);
  await succeeds(() => unlink(systemPath(path)), "ENOENT", path);
}

/**
 * Returns a process's start time in clock ticks since boot (field 22 of /proc/PID/stat). Returns {@link UNKNOWN_START}
 * without /proc, and undefined if the process does not exist.
 */
async function processStart(pid: number): Promise<string | undefined> {
  const stat = await readSmall(`/proc/${pid}/stat`);
  if (stat !== undefined) {
    // The program name in parentheses may contain spaces, so count fields from the last ")".
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // Treat a zombie process as gone, because it holds no locks.
    return fields[0] === "Z" || fields[0] === "X" ? undefined : (fields[19] ?? UNKNOWN_START);
  }
  try {
    process.kill(pid, 0);
    return UNKNOWN_START;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM" ? UNKNOWN_START : undefined;
  }
}

async function readSmall(path: string): Promise<string | undefined> {
  try {
    return await readFile(systemPath(path), "latin1");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ESRCH") return undefined;
    throw new FileError("read", path, code ?? "EIO", error);
  }
}

async function writeSmall(path: string, text: string): Promise<void> {
  try {
    touchForService(path, 0o600);
    await writeFile(systemPath(path), text, { mode: 0o600 });
  } catch (error) {
    throw fileError("lock", path, error as NodeJS.ErrnoException);
  }
}

/**
 * Runs `operation`. Resolves to true on success, and to false if it fails with the errno `unless`. Any other failure
 * rejects.
 */
async function succeeds(operation: () => Promise<void>, unless: string, path: string): Promise<boolean> {
  try {
    await operation();
    return true;
  } catch (error) {
    if (codeOf(error) === unless) return false;
    throw fileError("lock", path, error as NodeJS.ErrnoException);
  }
}
