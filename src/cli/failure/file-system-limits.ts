/** Advice for a healthy file system that lacks something, or has reached a limit other than its free space. */
import { inlineCommand, reading } from "../../base/text/printed-command.ts";
import type { FileError } from "../../io/file-system.ts";
import { NoInodesError } from "../../io/node/file-error.ts";
import type { Advice } from "./system-advice.ts";

/** Undefined for other errors. `path` is the directory that `flag` names. */
export function limitAdvice(error: FileError, { flag, path }: Record<"flag" | "path", string>): Advice | undefined {
  const { code, operation } = error;
  const move = `move the member's files to a local file system such as ext4 or XFS, and set ${flag} to it`;
  if (error instanceof NoInodesError)
    return {
      cause: "the file system has no free inodes",
      step: `delete other programs' files on that volume, or enlarge it, and start again. ${inlineCommand(reading`df -i ${path}`)} shows its inodes. Delete none of the member's files`,
    };
  if (code === "EFBIG")
    return {
      cause: "a file has reached the limit on its size",
      step: `lift the limit of the process with \`ulimit -f unlimited\`, or with LimitFSIZE in the systemd unit. If it has none, the limit is the file system's: ${move}`,
    };
  if (
    operation === "lock" &&
    (error.cause as NodeJS.ErrnoException | undefined)?.syscall === "link" &&
    /^(EPERM|ENOTSUP|ENOSYS)$/.test(code)
  )
    return {
      cause: "the program flock is missing, and the file system has no hard links for a lock file",
      step: `install flock, which is in the package util-linux. Or ${move}`,
    };
  if (operation === "lock" && /^flock ended with status (65|71)\b/.test(code))
    return {
      cause: "the file system does not grant file locks",
      step: `${move}. On NFS, check the lock service and the mount's options`,
    };
  if (code === "ENOTSUP" || code === "ENOSYS" || (code === "EINVAL" && operation === "datasync"))
    return { cause: `the file system does not support the operation ${operation}`, step: move };
  if (code === "EXDEV")
    return {
      cause: "a file cannot be renamed from one file system to another",
      step: `keep everything below ${path} on one volume. For a WAL on a disk of its own, use --wal-dir`,
    };
  return undefined;
}
