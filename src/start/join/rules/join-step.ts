/**
 * Decides the next step of a member without data that joins a running cluster. The step is derived from the member
 * list, so a join can resume after a crash at any point.
 *
 * Invariants: the ID of a member that has run is never reused, because that member's votes are lost. The only member
 * that is ever removed is the joiner's predecessor: the entry with the same name and peer URLs.
 */

import { idHex } from "../../../base/bytes.ts";
import { hasSameUrls, isStarted, type Member } from "../../../etcd/state/membership/member.ts";

export interface Joiner {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly mayReplace: boolean;
  readonly learnersMax: number;
  /** True once this process has sent a MemberAdd request, whatever its outcome. */
  readonly hasRequestedAdd: boolean;
  /**
   * Which process responds at `peerUrls`. Only "self" proves that the predecessor is stopped, and not just partitioned.
   */
  readonly urlOwner: "self" | "other" | "unknown";
}

export type JoinStep =
  | { readonly kind: "add" }
  | { readonly kind: "adopt" | "remove"; readonly id: bigint }
  /** `conflictId` is a member whose removal would allow the join to continue. */
  | { readonly kind: "wait" | "refuse"; readonly reason: string; readonly conflictId?: bigint };

/**
 * Decides the joiner's next step. `members` must come from a linearizable read, which proves that there is a quorum,
 * unless the caller only adopts an ID that `isAwaitedVoter()` allows. Before a removal,
 * the caller must also check `missingQuorum()`.
 */
export function joinStep(joiner: Joiner, members: readonly Member[]): JoinStep {
  const conflict = members.find((member) => conflicts(joiner, member));
  if (conflict !== undefined) {
    const id = idHex(conflict.id);
    const reason =
      `member ${id} (name ${JSON.stringify(conflict.name)}, peer URLs ${conflict.peerURLs.join()}) matches this one only in part: ` +
      "correct --name and --initial-advertise-peer-urls";
    return { kind: "refuse", reason, conflictId: conflict.id };
  }
  if (joiner.urlOwner === "other")
    return { kind: "wait", reason: `another process responds at this member's peer URL ${joiner.peerUrls.join()}` };
  const own = members.find((member) => hasSameUrls(joiner, member));
  if (own !== undefined) return stepWithEntry(joiner, own);
  const learners = members.filter((member) => member.isLearner).map(({ id }) => idHex(id));
  if (learners.length < joiner.learnersMax) return { kind: "add" };
  return { kind: "wait", reason: `--max-learners is ${joiner.learnersMax}, and the learners are [${learners.join()}]` };
}

function stepWithEntry(joiner: Joiner, own: Member): JoinStep {
  const { id } = own;
  const canReplace = joiner.mayReplace && joiner.urlOwner === "self";
  if (!isStarted(own)) {
    // A learner that was wiped while catching up looks unstarted, but the leader still has its old match index. So
    // replace it if possible, instead of reusing its ID.
    const mayHaveRun = own.isLearner && !joiner.hasRequestedAdd;
    return { kind: mayHaveRun && canReplace ? "remove" : "adopt", id };
  }
  if (canReplace) return { kind: "remove", id };
  if (joiner.mayReplace) {
    const reason = `member ${idHex(id)} may still run: its peer URL ${own.peerURLs.join()} does not lead to this process`;
    return { kind: "wait", reason };
  }
  const reason = `this member is already in the cluster as ${idHex(id)}, but its data directory is empty`;
  return { kind: "refuse", reason };
}

function conflicts(joiner: Joiner, member: Member): boolean {
  if (hasSameUrls(joiner, member)) return isStarted(member) && member.name !== joiner.name;
  return member.name === joiner.name || member.peerURLs.some((url) => joiner.peerUrls.includes(url));
}
