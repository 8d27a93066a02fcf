/** The outcome of a vote so far. */
export const VoteResult = {
  /** Neither side has a quorum yet. */
  VotePending: 1,
  VoteLost: 2,
  VoteWon: 3,
} as const;
export type VoteResult = (typeof VoteResult)[keyof typeof VoteResult];
