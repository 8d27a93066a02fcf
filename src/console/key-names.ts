/** Rules about keys on which the page and the server must agree. */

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
