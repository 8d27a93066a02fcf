/** How names are shown, matched and split into folders. The console's page and its server share these rules. */
import { rawBytes } from "../../base/text/raw-text.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import type { Child } from "./protocol.ts";

/** Spaces, and characters without a width. Variation selectors are left alone, because they belong to an emoji. */
const BLANKS = /(?:(?!\p{Variation_Selector})[\p{Z}\p{Default_Ignorable_Code_Point}])+/gu;

/**
 * Returns a name for display. It is escaped as for a terminal, and so are blanks at its ends and next to a slash, where
 * the tree splits it: a space becomes `\x20`.
 */
export function nameText(name: string): string {
  return terminalText(name).replace(BLANKS, (blanks, at: number, text: string) =>
    [text[at - 1], text[at + blanks.length]].some((neighbour = "/") => neighbour === "/")
      ? Array.from(rawBytes(blanks), (byte) => `\\x${byte.toString(16)}`).join("")
      : blanks,
  );
}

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
