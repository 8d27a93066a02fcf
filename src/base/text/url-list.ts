/** Lists of endpoints or URLs as people type them. */

/** Drops outer spaces and empty items, and splits at spaces after a port. Socket paths may contain spaces. */
export function splitUrlList(items: readonly string[]): string[] {
  return items.flatMap((item) => item.trim().split(/(?<=:\d+\/?)\s+/)).filter((item) => item !== "");
}

/** The URLs, or `name=URL` pairs, of a comma-separated flag, without slashes after their ports. */
export function cleanUrlList(text: string): string[] {
  return splitUrlList(text.split(",")).map((item) => item.replace(/(:\d+)\/+$/, "$1"));
}
