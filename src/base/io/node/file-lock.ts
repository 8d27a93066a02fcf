/**
 * Locks on open files. A lock lasts until its descriptor is closed, which also happens after kill -9.
 *
 * bbolt locks `db` with flock(2). On Linux, etcd locks WAL segments with OFD locks (fcntl(2), F_OFD_SETLK), which are
 * independent of flock. We take both kinds on every file, so that etcd's programs and we exclude each other.
 */
import { FileError } from "../file-system.ts";
import { callC } from "./c-library.ts";

const LOCK_SH = 1;
const LOCK_EX = 2;
const LOCK_NB = 4;
const F_OFD_SETLK = 37;
/** `struct flock` for a whole file. Every field is 0 except the first, which is F_RDLCK, F_WRLCK or F_UNLCK. */
const wholeFile = (type: number): Buffer => Buffer.from(new Int16Array(16).fill(type, 0, 1).buffer);
const [READ_LOCK, WRITE_LOCK, NO_LOCK] = [wholeFile(0), wholeFile(1), wholeFile(2)];
/** The errors that mean that another lock is in the way. */
const CONFLICTS: readonly (string | undefined)[] = ["EAGAIN", "EACCES"];

/** Takes the lock without waiting. Resolves to false if another descriptor holds it. Rejects with FileError. */
export async function takeLock({ fd, path }: { fd: number; path: string }, shared = false): Promise<boolean> {
  const flock = async (): Promise<boolean> => {
    const { code } = await callC("flock", fd, (shared ? LOCK_SH : LOCK_EX) | LOCK_NB);
    if (code !== undefined && !CONFLICTS.includes(code)) throw new FileError("lock", path, code);
    return code === undefined;
  };
  // fcntl(2) is variadic. Linux passes such arguments like any others, also on arm64, but macOS does not.
  if (process.platform !== "linux") return await flock();
  // After any other error, flock alone decides. etcd also uses it where OFD locks are not supported.
  if (CONFLICTS.includes((await callC("fcntl", fd, F_OFD_SETLK, shared ? READ_LOCK : WRITE_LOCK)).code)) return false;
  if (await flock()) return true;
  // SMB has only one kind of lock, so the lock in the way may be our own. There, flock alone excludes both kinds.
  await callC("fcntl", fd, F_OFD_SETLK, NO_LOCK);
  return await flock();
}
