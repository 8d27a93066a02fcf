/**
 * The configuration changes that make this member the only one (etcd server/storage/util.go, CreateConfigChangeEnts).
 */
import { idHex } from "../../../base/bytes.ts";
import { addChange, removeChange, updateChange } from "../../../core/membership/conf-change-context.ts";
import { confStateOf } from "../../../core/membership/conf-state-json.ts";
import { changesIn, type Roles, rolesAfter, rolesOf } from "../../../core/membership/logged-roles.ts";
import { createMember, type Member, sortedIds } from "../../../core/membership/member.ts";
import { type Entry, EntryType } from "../../../core/raft/types.ts";
import { ConfChange, ConfChangeType } from "../../../proto/generated/raft.ts";

export interface ForcedChangesInput {
  /** Members of the database. */
  readonly members: ReadonlyMap<bigint, Member>;
  /** Committed entries that the database has not seen. */
  readonly entries: readonly Entry[];
  readonly memberId: bigint;
  readonly term: number;
  /** Index of the last committed entry; the changes follow it. */
  readonly commit: number;
  readonly peerUrls: readonly string[];
}

/** Entries to append: removals of all others by ID, and the addition of this member if it was none. */
export function forcedChanges(input: ForcedChangesInput): Entry[] {
  const ids = rolesBy(input);
  const changes = sortedIds(ids.keys())
    .filter((id) => id !== input.memberId)
    .map((id) => removeChange(id));
  if (!ids.has(input.memberId)) {
    // The member that it replaced may still have its URLs, so it gets them last. DIVERGES: etcd leaves it with
    // http://localhost:2380.
    const peerURLs = [`http://${idHex(input.memberId)}.invalid:2380`];
    changes.unshift(addChange(createMember({ id: input.memberId, peerURLs })));
    changes.push(updateChange(input.memberId, [...input.peerUrls]));
  }
  return changes.map((change, i) => ({
    type: EntryType.EntryConfChange,
    term: input.term,
    index: input.commit + 1 + i,
    data: ConfChange.encode({ id: 0n, ...change }),
  }));
}

function rolesBy({ members, entries }: Pick<ForcedChangesInput, "members" | "entries">): Roles {
  return rolesAfter(rolesOf(confStateOf([...members.values()])), entries);
}

/** Why the member cannot become a cluster of its own, or undefined. (etcd panics: `removed all voters`.) */
export function forceRefusal(
  input: Pick<ForcedChangesInput, "members" | "entries" | "memberId"> & { readonly removedIds: ReadonlySet<bigint> },
): string | undefined {
  const { memberId } = input;
  const isRemoval = ({ type, nodeId }: ConfChange): boolean =>
    type === ConfChangeType.ConfChangeRemoveNode && nodeId === memberId;
  const refuse = (reason: string): string => `--force-new-cluster: member ${idHex(memberId)} ${reason}`;
  if (input.removedIds.has(memberId) || changesIn(input.entries).some(isRemoval))
    return refuse(
      "was removed from its cluster, and what it holds may be old; start from another member or a snapshot",
    );
  const isLearner = rolesBy(input).get(memberId) === true;
  return isLearner ? refuse("is a learner and has no vote; start from a voting member or a snapshot") : undefined;
}
