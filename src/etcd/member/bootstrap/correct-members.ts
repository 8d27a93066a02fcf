/**
 * Corrects the member list in the database from the Raft log. A member derives its Raft configuration from that list.
 * etcd before 3.6 does not, and some etcd releases leave the list wrong:
 *
 * - `etcdctl snapshot restore` of 3.4 keeps the old cluster's records: voters that no longer exist, and removal records
 *   for members that are back under the same ID.
 * - 3.5.1 to 3.5.19 do not store the promotion of a learner, so the first member of a kubeadm cluster would consider
 *   itself the only voter.
 * - Up to 3.5.30 and 3.6.11, a learner whose peer URLs are updated is stored as a voter.
 */
import { idHex, utf8 } from "../../../base/bytes.ts";
import {
  areRolesPlausible,
  coversDatabase,
  type LastApplied,
  loggedRoles,
  type MembersLog,
} from "../../state/membership/logged-roles.ts";
import { loadMembers, loadRemovedIds, saveMember } from "../../state/membership/membership-store.ts";
import { type Backend, Bucket } from "../../state/mvcc/backend.ts";

/**
 * Updates the members in the database to match the log, if the log covers the database and yields a plausible
 * membership. `ownId` is the ID of the starting member, which is never dropped, or NONE.
 */
export function correctMembers(
  { backend, consistent }: { readonly backend: Backend; readonly consistent: LastApplied },
  log: MembersLog,
  ownId: bigint,
): void {
  if (!coversDatabase(log, consistent)) return;
  const stored = { members: loadMembers(backend), removed: loadRemovedIds(backend) };
  const roles = loggedRoles(log, consistent.index, stored);
  if (!areRolesPlausible(roles, stored, ownId)) return;
  for (const member of stored.members.values()) {
    const key = utf8(idHex(member.id));
    const isLearner = roles.get(member.id);
    if (isLearner === undefined) backend.delete(Bucket.Members, key);
    else if (isLearner !== member.isLearner) saveMember(backend, { ...member, isLearner });
    if (isLearner !== undefined && stored.removed.has(member.id)) backend.delete(Bucket.MembersRemoved, key);
  }
  backend.endBatch();
}
