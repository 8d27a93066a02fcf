/** Finds an --initial-cluster that never took effect, because the member already had data when it got that list. */

export interface KnownMembers {
  readonly members: readonly { readonly name: string; readonly peerURLs: readonly string[] }[];
  /** How many members the cluster has ever removed. */
  readonly removedCount: number;
}

export const IGNORED_LIST_ADVICE: string =
  "start each absent member with --join on an empty data directory, or take it out of --initial-cluster. " +
  "If it already runs, it is a separate cluster: save its data first";

/**
 * Returns the listed names that are not members, if the list is longer than the cluster has ever been. A shorter list
 * may only be out of date: members are added, removed, renamed and moved without a change to it.
 */
export function absentMembers(
  list: ReadonlyMap<string, readonly string[]>,
  { members, removedCount }: KnownMembers,
): string[] {
  if (list.size <= members.length + removedCount) return [];
  // A member accounts for one entry. On a copied data directory, it has its own name and the original's peer URL.
  const isMember = (name: string, urls: readonly string[]): boolean =>
    members.some((member) =>
      list.has(member.name) ? member.name === name : member.peerURLs.some((url) => urls.includes(url)),
    );
  return [...list].flatMap(([name, urls]) => (isMember(name, urls) ? [] : name));
}
