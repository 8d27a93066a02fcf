/** Rules about keys on which the page and the server must agree. */
import type { Child } from "./protocol.ts";

export function keyMatcher(query: string): (key: string) => boolean {
  const wanted = query.toLowerCase();
  return (key) => key.toLowerCase().includes(wanted);
}

/** The folder directly below `prefix` that holds the key, if any. A leading slash makes no folder of its own. */
export function folderOf({ key, prefix }: { readonly key: string; readonly prefix: string }): string | undefined {
  const slash = key.indexOf("/", Math.max(1, prefix.length));
  return slash < 0 ? undefined : key.slice(0, slash + 1);
}

/** The folders that hold a key, outermost first. */
export function foldersOf(key: string): string[] {
  const folders: string[] = [];
  for (let prefix = folderOf({ key, prefix: "" }); prefix !== undefined; prefix = folderOf({ key, prefix }))
    folders.push(prefix);
  return folders;
}

/** The deepest folder that holds most of the names, and at least two; empty if there is none. */
export function sharedFolder(names: readonly string[]): string {
  const folders = foldersOf(names.toSorted()[names.length >> 1] ?? "");
  const needed = Math.max(1, names.length / 2);
  return folders.findLast((folder) => names.filter((name) => name.startsWith(folder)).length > needed) ?? "";
}

/**
 * How many keys to read after these children. Stock etcd counts the rest of the range on every read, so reads of one
 * size would cost it quadratic time. A large folder weighs less than its keys, because skipping it is cheaper.
 */
export function listWeight(children: readonly Child[]): number {
  return children.reduce((sum, { count = 1 }) => sum + Math.max(Math.min(count, 500), count >> 6), 0);
}
