/** Extends a member list with the members that Raft log entries add. */

import type { Entry } from "../../base/proto/generated/raft.ts";
import { parseConfChangeContext } from "../../etcd/state/membership/conf-change-context.ts";
import { changesIn } from "../../etcd/state/membership/logged-roles.ts";
import type { Member } from "../../etcd/state/membership/member.ts";

/** Removals are not applied, because the entries may not be committed. */
export function withAddedMembers(stored: readonly Member[], entries: readonly Entry[]): Member[] {
  const members = [...stored];
  for (const { context } of changesIn(entries)) {
    const added = parseConfChangeContext(context)?.member;
    if (added !== undefined && !members.some(({ id }) => id === added.id)) members.push(added);
  }
  return members;
}
