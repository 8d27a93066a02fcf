/** Key matching and folder rules, shared by the console's page and its server. */
import type { Child } from "./protocol.ts";

export function keyMatcher(query: string): (key: string) => boolean {
  const wanted = query.toLowerCase();
  return (key) => key.toLowerCase().includes(wanted);
}

/**
 * Returns the folder directly below `prefix` that contains the key, if any. A key's leading slash does not form a
 * folder of its own.
 */
export function folderOf({ key, prefix }: { readonly key: string; readonly prefix: string }): string | undefined {
  const slash = key.indexOf("/", Math.max(1, prefix.length));
  return slash < 0 ? undefined : key.slice(0, slash + 1);
}

/** Returns the folders that contain a key, outermost first. */
export function foldersOf(key: string): string[] {
  const folders: string[] = [];
  for (let prefix = folderOf({ key, prefix: "" }); prefix !== undefined; prefix = folderOf({ key, prefix }))
    folders.push(prefix);
  return folders;
}

/**
 * Returns the deepest folder that contains more than half of the names, and at least two. Returns an empty string if
 * there is none.
 */
export function sharedFolder(names: readonly string[]): string {
  const folders = foldersOf(names.toSorted()[names.length >> 1] ?? "");
  const needed = Math.max(1, names.length / 2);
  return folders.findLast((folder) => names.filter((name) => name.startsWith(folder)).length > needed) ?? "";
}

/**
 * Returns the weight of the folder entries listed so far, from which the server derives how many keys to request in the
 * next read. Reads must grow with the listing: stock etcd counts the rest of the range on every read, so fixed-size
 * reads would take quadratic time. A large folder weighs less than its number of keys, because skipping it is cheaper
 * than reading it.
 */
export function listWeight(children: readonly Child[]): number {
  return children.reduce((sum, { count = 1 }) => sum + Math.max(Math.min(count, 500), count >> 6), 0);
}
