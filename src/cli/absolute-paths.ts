/**
 * Makes the user's relative paths absolute in commands that are printed for pasting, because those may be run in
 * another directory.
 */
import { resolve } from "node:path";
import { absoluteArchiveUrl, isArchiveUrl } from "../etcd/member/config/archive-url.ts";

const PATH_FLAGS: ReadonlySet<string> = new Set([
  ...["cacert", "cert", "key", "identity", "encryption-provider-config"],
  ...["data-dir", "wal-dir", "source-wal-dir", "output", "salvage-report"],
]);

/** Makes a path absolute. The empty string and `-` (stdin or stdout) are returned unchanged. */
export function absolutePath(path: string): string {
  return path === "" || path === "-" || path.startsWith("/") ? path : resolve(path);
}

/** The value of a flag of etcdctl or etcdutl, made absolute if the flag takes a path or an archive. */
export function absoluteValue(flag: string, value: string): string {
  const isSource = flag === "from" || flag === "to";
  if (flag === "backup-url" || (isSource && isArchiveUrl(value))) return absoluteArchiveUrl(value);
  return isSource || PATH_FLAGS.has(flag) ? absolutePath(value) : value;
}
