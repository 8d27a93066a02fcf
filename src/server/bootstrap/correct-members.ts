/**
 * A member finds its raft configuration in the members of the database. Releases before 3.6 do not look there, and leave it wrong:
 *
 * - `etcdctl snapshot restore` of 3.4 keeps what it said of the cluster before: voters that are not there, and removed members that are back under the same ID;
 * - 3.5.1 to 3.5.19 do not write that a learner was promoted: the first member of a cluster that kubeadm made would lead alone;
 * - up to 3.5.30 and 3.6.11 a learner whose peer URLs are changed is none there any more.
 */
import { idHex, utf8 } from "../../base/bytes.ts";
import { decodeSnapshotFile, snapshotFileName } from "../../codec/snap/snapshot-file.ts";
import type { WalSnapshot } from "../../codec/wal/record-data.ts";
import { parseConfChangeContext } from "../../core/membership/conf-change-context.ts";
import { loadMembers, loadRemovedIds, saveMember } from "../../core/membership/membership-store.ts";
import { type Backend, Bucket } from "../../core/mvcc/backend.ts";
import { type Entry, EntryType, NONE } from "../../core/raft/types.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { ConfChange, ConfChangeType, type ConfState } from "../../proto/generated/raft.ts";
import { crc32c } from "../../storage/crc32c.ts";

/** The raft configuration of a snapshot: etcd 3.4 tells it only in the `.snap` file. Undefined when nobody does. */
export async function confStateOfSnapshot(
  fileSystem: FileSystem,
  directory: string,
  { index, term, confState }: WalSnapshot,
): Promise<ConfState | undefined> {
  const path = `${directory}/${snapshotFileName(term, index)}`;
  const found = confState === undefined ? await fileSystem.stat(path) : undefined;
  if (found === undefined) return confState;
  const file = await fileSystem.open(path, "read");
  try {
    const bytes = new Uint8Array(found.size);
    await file.read(bytes, 0);
    return decodeSnapshotFile(bytes, crc32c)?.metadata?.confState;
  } finally {
    await file.close();
  }
}

/** `entries` follow the snapshot, and are known to be committed up to `commit`. `memberId` is of the member that starts. */
export function correctMembers(
  {
    backend,
    consistent,
  }: { readonly backend: Backend; readonly consistent: { readonly index: number; readonly term?: number } },
  { index, confState }: { readonly index: number; readonly confState: ConfState | undefined },
  entries: readonly Entry[],
  commit: number = index,
  memberId: bigint = NONE,
): void {
  // A log that has lost entries of the database does not know who they added.
  if ((index > 0 && confState === undefined) || consistent.index > (entries.at(-1)?.index ?? index)) return;
  // Nor does one that still has those of a lost leader in their place: etcd applies entries while it writes them. (3.4 does not keep the term.)
  const { term = 0 } = consistent;
  if (term > 0 && consistent.index > commit && entries.some((at) => at.index === consistent.index && at.term !== term))
    return;
  // Nor one that does not begin with them: a crash in etcd's first start may leave the first members in the database alone.
  if (index === 0 && entries[0]?.type === EntryType.EntryNormal) return;
  const members = loadMembers(backend);
  const removed = loadRemovedIds(backend);
  const learners = new Map<bigint, boolean>();
  for (const id of confState?.voters ?? []) learners.set(id, false);
  for (const id of confState?.learners ?? []) learners.set(id, true);
  for (const entry of entries) {
    if (entry.type !== EntryType.EntryConfChange || entry.index > consistent.index) continue;
    const { type, nodeId, context } = ConfChange.decode(entry.data);
    const asLearner = type === ConfChangeType.ConfChangeAddLearnerNode;
    if (asLearner || type === ConfChangeType.ConfChangeAddNode) {
      // Of two additions of one ID, one was refused. Only the database knows which.
      const isRepeated = learners.has(nodeId) && parseConfChangeContext(context)?.isPromote !== true;
      learners.set(nodeId, isRepeated ? members.get(nodeId)?.isLearner === true : asLearner);
    } else if (type === ConfChangeType.ConfChangeRemoveNode && removed.has(nodeId)) learners.delete(nodeId);
  }
  // No cluster is without a voter, and this member is in its own: etcd has gone on by the database, as 3.7 does, and the log does not tell all.
  const hasVoter = [...members.keys()].some((id) => learners.get(id) === false);
  if (!hasVoter || (members.has(memberId) && !learners.has(memberId))) return;
  for (const member of members.values()) {
    const isLearner = learners.get(member.id);
    if (isLearner === undefined) backend.delete(Bucket.Members, utf8(idHex(member.id)));
    else if (isLearner !== member.isLearner) saveMember(backend, { ...member, isLearner });
    if (isLearner !== undefined && removed.has(member.id))
      backend.delete(Bucket.MembersRemoved, utf8(idHex(member.id)));
  }
  backend.endBatch();
}
