/**
 * Locks on open files.
 *
 * The lock is flock(2) on our open file description, taken by a short-lived child (`flock -xn 3`) and left with us; it
 * ends with the description, also after kill -9. bbolt takes the same lock on `db`, so one of us and one of etcd
 * exclude each other there. On WAL segments Linux etcd takes OFD locks (fcntl F_OFD_SETLK), which do not see flock:
 * /proc/locks is read as well and any lock of another kind on the same inode refuses us.
 *
 * Without the program: a file `.lock-<inode>` beside it (the name of the locked file may change) naming a live process
 * (its id and start time, so that a reused id does not count), plus the look into /proc/locks. It keeps our own
 * processes apart and sees running foreign ones, but a foreign one does not see us; so it is logged. Processes of other
 * containers have ids that mean nothing here: the file names a socket beside it too, which answers as long as its
 * process lives.
 */
import { randomBytes } from "node:crypto";
import { link, readFile, readlink, rename, unlink, writeFile } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { basename, dirname, join } from "node:path";
import { hasRawBytes, rawText } from "../../base/text/raw-text.ts";
import { FileError, type LockOptions } from "../file-system.ts";
import type { Logger } from "../logger.ts";
import { type ProgramEnd, type ProgramThread, runOnDescriptor } from "./descriptor-program.ts";
import { codeOf, fileError } from "./file-error.ts";
import { touchForService } from "./service-owner.ts";
import { systemPath } from "./system-path.ts";

export interface LockTarget extends Required<Pick<LockOptions, "shared" | "flockOnly">> {
  readonly fd: number;
  readonly path: string;
  /** st_dev and st_ino of the open file. Inode numbers of some file systems need all 64 bits. */
  readonly device: number;
  readonly inode: bigint;
  /** A program and its arguments, to run on the descriptor once it is locked. */
  readonly next: readonly string[] | undefined;
  /** Undefined where the loop may be held. */
  readonly thread: ProgramThread | undefined;
}

/** How a lock is held: `descriptor` ends by closing, a lock file must be given back. */
export type HeldLock = "descriptor" | LockFile;

export interface LockFile {
  /** Absent where no socket could be made. */
  readonly socket: Server | undefined;
  readonly socketName: string;
}

/** How the names of lock files begin, and those of their sockets. */
export const LOCK_FILE_PREFIX = ".lock-";

/** A shell's status when there is no such program. */
const NOT_FOUND = 127;
/** What flock(1) exits with if flock(2) fails: 71 for ENOLCK, 65 for errors such as ENOSYS and EOPNOTSUPP. */
const FLOCK_FAILED = [65, 71];
/** Longer paths of sockets are cut off or refused. */
const SOCKET_PATH_BYTES_MAX = 103;
/** In the place of a start time that the system does not tell. */
const UNKNOWN_START = "0";
/** Why a folder takes no lock file. */
const UNWRITABLE = ["EROFS", "EACCES", "EPERM", "ENOSPC", "EDQUOT"];

/** Takes the lock or resolves to undefined when another open of the file holds it. Rejects with FileError. */
export async function takeLock(target: LockTarget, program: string | null, log: Logger): Promise<HeldLock | undefined> {
  if (program !== null) {
    // Side by side, since Linux takes 10 ms to list the locks. Neither kind sees the other: the order of the two does
    // not matter.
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
      // The cause is a signal's name, or an error of the system.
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
    // A backup on a read-only volume: its reader can only look whether somebody has it.
    const owner = await readSmall(lockFile);
    return owner !== undefined && (await isAlive(lockFile, owner)) ? undefined : "descriptor";
  });
  if (held !== undefined && (await lockedByOthers(target, ["FLOCK", "OFDLCK", "POSIX"]))) {
    if (held !== "descriptor") await releaseLock(target, held);
    return undefined;
  }
  return held;
}

/** With `next` a shell runs both: the second child that this process starts would cost it as much as the first. */
async function flock(program: string, { fd, shared, thread, next }: LockTarget): Promise<ProgramEnd> {
  const flags = shared ? "-sn" : "-xn";
  if (next !== undefined) {
    const script = `"$0" ${flags} 3 && { "$@"; exit 0; }`;
    const end = await runOnDescriptor("sh", ["-c", script, program, ...next], fd, thread);
    if (end.kind === "exit" && end.status !== NOT_FOUND) return end;
  }
  return runOnDescriptor(program, [flags, "3"], fd, thread);
}

/** Gives back a lock file that {@link takeLock} took. The descriptor must still be open. */
export async function releaseLock(target: Pick<LockTarget, "fd" | "path" | "inode">, held: LockFile): Promise<void> {
  const lockFile = await lockFilePath(target);
  await succeeds(() => unlink(systemPath(lockFile)), "ENOENT", lockFile).finally(() => held.socket?.close());
  await removeSocket(lockFile, held.socketName);
}

/** In the folder where the file is now, which need not be the one where it was opened. */
async function lockFilePath(target: Pick<LockTarget, "fd" | "path" | "inode">): Promise<string> {
  let path = target.path;
  try {
    path = rawText(await readlink(`/proc/self/fd/${target.fd}`, "buffer"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error; // no /proc on this system
  }
  return join(dirname(path), `${LOCK_FILE_PREFIX}${target.inode}`);
}

/**
 * `1: FLOCK  ADVISORY  WRITE 1234 fe:00:5678 0 EOF`: kind, mode, access, process, device:inode in hexadecimal and decimal, range.
 */
const PROC_LOCK_LINE = /^\d+: (\S+)\s+\S+\s+\S+ -?\d+ ([0-9a-f]+):([0-9a-f]+):(\d+) /;

async function lockedByOthers(target: LockTarget, kinds: readonly string[]): Promise<boolean> {
  let text: string;
  try {
    text = await readFile("/proc/locks", "latin1");
  } catch {
    return false; // no such table on this system: the lock itself is what we have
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
      // link() fails when the name exists and the content is complete at once: no reader sees a half-written owner.
      isTaken = await succeeds(() => link(systemPath(mine), systemPath(lockFile)), "EEXIST", lockFile);
      if (isTaken) return { socket, socketName };
      const owner = await readSmall(lockFile);
      if (owner === undefined) continue;
      if (await isAlive(lockFile, owner)) return undefined;
      const [, , ownerSocket] = owner.trim().split(" ");
      // The owner is dead. Move its file away, and look again at what was moved: somebody else may have been faster.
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

/** Whether the process still runs that the text of a lock file names. */
async function isAlive(lockFile: string, owner: string): Promise<boolean> {
  const [pid, start, socket] = owner.trim().split(" ");
  const listens = socket === undefined ? undefined : await answers(join(dirname(lockFile), socket));
  if (listens === true) return true;
  // Without a start time the id says less than the socket: after a reboot it may be anybody's, in a container our own.
  const isGone = listens === false && start === UNKNOWN_START;
  return !isGone && start !== undefined && (await processStart(Number(pid))) === start;
}

function canBeSocket(path: string): boolean {
  return !hasRawBytes(path) && Buffer.byteLength(path) <= SOCKET_PATH_BYTES_MAX;
}

/** Undefined where the file system has no sockets or the path is too long for one: then ids have to do. */
function listenAt(path: string): Promise<Server | undefined> {
  if (!canBeSocket(path)) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.on("error", () => resolve(undefined));
    // In a worker of node:cluster it would else be the primary that answers.
    server.listen({ path, exclusive: true }, () => resolve(server));
  });
}

/** Whether a process listens there, of whatever container. Undefined when there is no socket to ask. */
function answers(path: string): Promise<boolean | undefined> {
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

/** Closing a socket removes it, but not when its folder has another name by now, and not after a crash. */
async function removeSocket(lockFile: string, name: string): Promise<void> {
  const path = join(dirname(lockFile), name);
  await succeeds(() => unlink(systemPath(path)), "ENOENT", path);
}

/**
 * Start time of a process in clock ticks since boot (field 22 of its stat line); {@link UNKNOWN_START} without /proc;
 * undefined when there is no such process.
 */
async function processStart(pid: number): Promise<string | undefined> {
  const stat = await readSmall(`/proc/${pid}/stat`);
  if (stat !== undefined) {
    // The program name in parentheses may hold blanks: fields count from the last one.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    // A zombie holds no lock any more.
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

/** True when the operation succeeded, false when it failed with that errno; any other failure rejects. */
async function succeeds(operation: () => Promise<void>, unless: string, path: string): Promise<boolean> {
  try {
    await operation();
    return true;
  } catch (error) {
    if (codeOf(error) === unless) return false;
    throw fileError("lock", path, error as NodeJS.ErrnoException);
  }
}
