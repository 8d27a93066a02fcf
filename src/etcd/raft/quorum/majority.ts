/**
 * Decisions by a majority of a set of voters.
 *
 * The committed index of n voters is the highest index that floor(n/2)+1 of them have acknowledged: sort the
 * acknowledged indexes in ascending order (0 for a voter that has not responded) and take the one at position n -
 * (floor(n/2)+1). For example, 2, 5, 7 yields 5. The empty set agrees to everything (infinite index, vote won), so that
 * a joint configuration with an empty half acts like its other half. Keeps the behaviour of quorum/majority.go
 * (etcd-io/raft v3.7.0).
 */
import { IdSet } from "./id-set.ts";
import { VoteResult } from "./vote-result.ts";

/** Looks up the highest index that a voter has acknowledged. */
export interface AckedIndexer {
  /** Returns undefined if the voter has not responded. */
  ackedIndex(voter: bigint): number | undefined;
}

/**
 * Returns the highest index that a majority of the first `n` elements of `acked` has reached, or Infinity for n = 0.
 * Sorts those elements in place.
 */
export function majorityIndex(acked: number[], n: number): number {
  if (n === 0) return Number.POSITIVE_INFINITY;
  for (let i = 1; i < n; i++) {
    const value = acked[i]!;
    let at = i;
    for (; at > 0 && acked[at - 1]! > value; at--) acked[at] = acked[at - 1]!;
    acked[at] = value;
  }
  return acked[n - ((n >> 1) + 1)]!;
}

export class MajorityConfig extends IdSet {
  clone(): MajorityConfig {
    return new MajorityConfig(this.ids);
  }

  /** Highest index that a majority has acknowledged. */
  committedIndex(acks: AckedIndexer): number {
    return majorityIndex(
      this.ids.map((id) => acks.ackedIndex(id) ?? 0),
      this.ids.length,
    );
  }

  voteResult(votes: ReadonlyMap<bigint, boolean>): VoteResult {
    if (this.ids.length === 0) return VoteResult.VoteWon;
    let granted = 0;
    let missing = 0;
    for (const id of this.ids) {
      const vote = votes.get(id);
      if (vote === undefined) missing++;
      else if (vote) granted++;
    }
    const quorum = (this.ids.length >> 1) + 1;
    if (granted >= quorum) return VoteResult.VoteWon;
    return granted + missing >= quorum ? VoteResult.VotePending : VoteResult.VoteLost;
  }
}
