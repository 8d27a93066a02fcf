/** Recognizes the files of a member, which no command's output may replace. */
import { open, realpath } from "node:fs/promises";
import { resolve } from "node:path";
import { takeLock } from "../base/io/node/file-lock.ts";
import { systemPath } from "../base/io/node/system-path.ts";

const MEMBER_PATH = /\/member\/snap\/db$|\/[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;
/** A database is a whole number of these. A snapshot is not, because a checksum follows its database. */
const PAGE_BYTES = 4096;

/**
 * Whether the file is a member's database or WAL segment, by its place or because a process has it open as a database.
 * A copy of a database elsewhere is not, and neither is a snapshot that flock(1) has locked for a cron job.
 */
export async function isMemberFile(path: string): Promise<boolean> {
  await using file = await open(systemPath(path), "r").catch(() => undefined);
  if (file === undefined) return false;
  const places = [resolve(path), await realpath(systemPath(path))];
  if (places.some((place) => MEMBER_PATH.test(place))) return true;
  const found = await file.stat();
  if (!found.isFile() || found.size === 0 || found.size % PAGE_BYTES !== 0) return false;
  // Where files cannot be locked, no member runs.
  return !(await takeLock({ fd: file.fd, path }, true).catch(() => true));
}
