/** The members that log entries add. Replay skips membership changes, so a rebuilt database has none of them. */
import { parseConfChangeContext } from "../../core/membership/conf-change-context.ts";
import type { Member } from "../../core/membership/member.ts";
import { ConfChange, ConfChangeType, type Entry, EntryType } from "../../proto/generated/raft.ts";

/** Removals are not applied: the entries may not be committed. */
export function withAddedMembers(stored: readonly Member[], entries: readonly Entry[]): Member[] {
  const members = [...stored];
  for (const { context } of changesIn(entries)) {
    const added = parseConfChangeContext(context)?.member;
    if (added !== undefined && !members.some(({ id }) => id === added.id)) members.push(added);
  }
  return members;
}

/** The members after committed entries that begin with the first one. */
export function membersAfter(entries: readonly Entry[]): Member[] {
  const members = new Map<bigint, Member>();
  for (const { type, nodeId, context } of changesIn(entries)) {
    const change = parseConfChangeContext(context);
    const known = members.get(nodeId);
    if (type === ConfChangeType.ConfChangeRemoveNode) members.delete(nodeId);
    else if (change === undefined) continue;
    else if (type === ConfChangeType.ConfChangeUpdateNode || change.isPromote) {
      const update = change.isPromote ? { isLearner: false } : { peerURLs: change.member.peerURLs };
      if (known !== undefined) members.set(nodeId, { ...known, ...update });
    } else if (known === undefined) members.set(nodeId, change.member);
  }
  return [...members.values()];
}

function changesIn(entries: readonly Entry[]): ConfChange[] {
  return entries.filter(({ type }) => type === EntryType.EntryConfChange).map(({ data }) => ConfChange.decode(data));
}
