/**
 * A member finds its raft configuration in the members of the database. Releases before 3.6 do not look there, and
 * leave it wrong:
 *
 * - `etcdctl snapshot restore` of 3.4 keeps what it said of the cluster before: voters that are not there, and removed
 *   members that are back under the same ID;
 * - 3.5.1 to 3.5.19 do not write that a learner was promoted: the first member of a cluster that kubeadm made would
 *   lead alone;
 * - up to 3.5.30 and 3.6.11 a learner whose peer URLs are changed is none there any more.
 */
import { idHex, utf8 } from "../../../base/bytes.ts";
import {
  arePlausible,
  coversDatabase,
  type LastApplied,
  loggedRoles,
  type MembersLog,
} from "../../../core/membership/logged-roles.ts";
import { loadMembers, loadRemovedIds, saveMember } from "../../../core/membership/membership-store.ts";
import { type Backend, Bucket } from "../../../core/mvcc/backend.ts";

/**
 * Makes the members of the database those of the log, where that knows better. `ownId`: of the member that starts,
 * which is never dropped; or NONE.
 */
export function correctMembers(
  { backend, consistent }: { readonly backend: Backend; readonly consistent: LastApplied },
  log: MembersLog,
  ownId: bigint,
): void {
  if (!coversDatabase(log, consistent)) return;
  const stored = { members: loadMembers(backend), removed: loadRemovedIds(backend) };
  const roles = loggedRoles(log, consistent.index, stored);
  if (!arePlausible(roles, stored, ownId)) return;
  for (const member of stored.members.values()) {
    const key = utf8(idHex(member.id));
    const isLearner = roles.get(member.id);
    if (isLearner === undefined) backend.delete(Bucket.Members, key);
    else if (isLearner !== member.isLearner) saveMember(backend, { ...member, isLearner });
    if (isLearner !== undefined && stored.removed.has(member.id)) backend.delete(Bucket.MembersRemoved, key);
  }
  backend.endBatch();
}
