/** Mounts a small separate file system, in memory or on a loop device, to test a full disk or a power loss. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync, truncateSync, writeFileSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { until } from "./until.ts";

/** ramfs has no size limit, and reports no usage. ext3 cannot preallocate space. */
export type FileSystemType = "tmpfs" | "ramfs" | "ext3" | "ext4" | "xfs";

export interface SmallFileSystem {
  readonly path: string;
  /** Drops all data that has not reached the disk, and remounts once no file is open. Only for ext3, ext4 and xfs. */
  losePower(): Promise<void>;
  remove(): void;
}

/** FS_IOC_SHUTDOWN with FS_SHUTDOWN_FLAGS_NOLOGFLUSH, as the kernel's own crash tests use it. Node has no ioctl. */
const SHUT_DOWN =
  'open(my $fs, "<", $ARGV[0]) or die $!; my $how = pack("L", 2); ioctl($fs, 0x8004587d, $how) or die $!';

/** Why the program failed, if it did. */
function failureOf(program: string, ...args: string[]): string | undefined {
  const { status, error, stderr } = spawnSync(program, args, { encoding: "utf8" });
  return status === 0 ? undefined : `${program}: ${error?.message ?? stderr.trim()}`;
}

/** Mounts a file system of this size. Returns the reason if that is not possible. */
export function smallFileSystem(megabytes: number, type: FileSystemType = "tmpfs"): SmallFileSystem | string {
  if (process.getuid?.() !== 0) return `only root mounts ${type}`;
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-disk-"));
  const [path, image] = [join(folder, "mounted"), join(folder, "image")];
  const isInMemory = type === "tmpfs" || type === "ramfs";
  const source = isInMemory ? ["-o", `size=${megabytes}m`, type] : ["-o", "loop", image];
  const mount = (): string | undefined => failureOf("mount", "-t", type, ...source, path);
  const format = (): string | undefined => {
    writeFileSync(image, "");
    truncateSync(image, megabytes * 2 ** 20);
    return failureOf(`mkfs.${type}`, "-q", ...(type.startsWith("ext") ? ["-b", "4096"] : []), image);
  };
  const remove = (): void => {
    spawnSync("umount", ["--lazy", path]);
    rmSync(folder, { recursive: true });
  };
  mkdirSync(path);
  const failure = (isInMemory ? undefined : format()) ?? mount();
  if (failure !== undefined) {
    remove();
    return `no ${type} can be mounted here: ${failure}`;
  }
  return {
    path,
    async losePower() {
      assert.equal(failureOf("perl", "-e", SHUT_DOWN, path), undefined);
      await until(() => failureOf("umount", path) === undefined, `${path} can be unmounted`);
      // A mount namespace that was created meanwhile has a copy of the mount. While that exists, mounting the image
      // would reuse its loop device, and return the file system that is shut down.
      const devices = (): string => execFileSync("losetup", ["--associated", image], { encoding: "utf8" });
      await until(() => devices() === "", `no mount namespace holds ${path}`, 120_000);
      assert.equal(mount(), undefined);
    },
    remove,
  };
}

/** Uses up all free space. */
export function fill(path: string): void {
  const file = openSync(path, "w");
  const piece = Buffer.alloc(65536, 1);
  try {
    for (;;) if (writeSync(file, piece) < piece.length) return;
  } catch (error) {
    assert.equal((error as NodeJS.ErrnoException).code, "ENOSPC");
  } finally {
    closeSync(file);
  }
}
