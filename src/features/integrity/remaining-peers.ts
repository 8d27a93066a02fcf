/**
 * Compares the peers that were absent from a member's full proof, while the member serves (ADR 0067). etcd does not
 * check itself, and may start long after a restore, so each such peer is compared once it is connected. The CORRUPT
 * alarm is the only way to stop one that differs.
 */

import type { Member } from "../../etcd/member/member.ts";
import type { Member as Peer } from "../../etcd/state/membership/member.ts";
import type { Comparison } from "./rules/state-proof.ts";

/** What the check needs of the proof (`state-proof.ts`). */
export interface RemainingPeersParts {
  /** The results so far, by member ID. */
  readonly comparisons: ReadonlyMap<bigint, Comparison>;
  /** Resolves to undefined if the peer does not respond. */
  offersSummary(peer: Peer): Promise<boolean | undefined>;
  /** Compares through `HashOnlyPeers`, and adds the results to `comparisons`. Never rejects. */
  compareHashes(peers: readonly Peer[]): Promise<unknown>;
  raiseAlarm(memberId: bigint): void;
  pause(): Promise<void>;
}

/** Resolves when no peer is left to compare, or the member stops. */
export async function checkRemainingPeers(
  member: Pick<Member, "isStopping" | "memberId" | "peers" | "state">,
  parts: RemainingPeersParts,
): Promise<void> {
  const { comparisons } = parts;
  const remaining = new Set(member.state.cluster.members().map(({ id }) => id));
  remaining.delete(member.memberId);
  for (;;) {
    for (const id of remaining) {
      const comparison = comparisons.get(id);
      if (comparison?.kind === "different" && comparison.isHashOnly) parts.raiseAlarm(id);
      if (comparison !== undefined || member.state.cluster.member(id) === undefined) remaining.delete(id);
    }
    if (remaining.size === 0 || member.isStopping) return;
    const peers = member.state.cluster
      .members()
      .filter(({ id }) => remaining.has(id) && member.peers.activeSinceMs(id) !== undefined);
    const offers = await Promise.all(peers.map((peer) => parts.offersSummary(peer)));
    // A peer that offers summaries makes its own proof.
    for (const [i, { id }] of peers.entries()) if (offers[i] === true) remaining.delete(id);
    const hashOnly = peers.filter((_, i) => offers[i] === false);
    if (member.isStopping) return;
    if (hashOnly.length > 0) await parts.compareHashes(hashOnly);
    if (!member.isStopping && !peers.some(({ id }) => comparisons.has(id))) await parts.pause();
  }
}
