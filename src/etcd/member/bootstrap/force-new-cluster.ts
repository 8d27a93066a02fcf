/**
 * The configuration changes that make this member the only one (etcd server/storage/util.go, CreateConfigChangeEnts).
 */
import { idHex } from "../../../base/bytes.ts";
import { ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { addChange, removeChange, updateChange } from "../../state/membership/conf-change-context.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import { changesIn, type Roles, rolesAfter, rolesOf } from "../../state/membership/logged-roles.ts";
import { createMember, type Member, sortedIds } from "../../state/membership/member.ts";

export interface ForcedChangesInput {
  /** The members stored in the database. */
  readonly members: ReadonlyMap<bigint, Member>;
  /** The committed entries that the database has not applied. */
  readonly entries: readonly Entry[];
  readonly memberId: bigint;
  readonly term: number;
  /** The index of the last committed entry. The forced changes are appended after it. */
  readonly commit: number;
  readonly peerUrls: readonly string[];
}

/**
 * Returns the entries to append: the removal of every other member in order of ID, and the addition of this member if
 * it is not a member yet.
 */
export function forcedChanges(input: ForcedChangesInput): Entry[] {
  const ids = rolesBy(input);
  const changes = sortedIds(ids.keys())
    .filter((id) => id !== input.memberId)
    .map((id) => removeChange(id));
  if (!ids.has(input.memberId)) {
    // Add this member with a placeholder URL and set its real URLs last, because a member that is yet to be removed may
    // still have them.
    // DIVERGES: etcd leaves the member with http://localhost:2380.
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

/**
 * Returns why this member cannot form a cluster of its own, or undefined if it can. (etcd panics: `removed all
 * voters`.)
 */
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
