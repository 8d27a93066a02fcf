/** Extends a member list with the members that Raft log entries add. */
import { parseConfChangeContext } from "../core/membership/conf-change-context.ts";
import { changesIn } from "../core/membership/logged-roles.ts";
import type { Member } from "../core/membership/member.ts";
import type { Entry } from "../proto/generated/raft.ts";

/** Removals are not applied, because the entries may not be committed. */
export function withAddedMembers(stored: readonly Member[], entries: readonly Entry[]): Member[] {
  const members = [...stored];
  for (const { context } of changesIn(entries)) {
    const added = parseConfChangeContext(context)?.member;
    if (added !== undefined && !members.some(({ id }) => id === added.id)) members.push(added);
  }
  return members;
}
