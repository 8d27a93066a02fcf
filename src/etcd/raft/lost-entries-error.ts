/**
 * Thrown when the leader's commit index covers entries that this member acknowledged but no longer has, for example
 * after a rollback of its disk.
 */
import { AssertionError } from "../../base/assert.ts";

export class LostEntriesError extends AssertionError {}

/**
 * Thrown when a follower has committed entries that its leader lacks. This is not repaired automatically, because only
 * the operator knows which log to keep.
 */
export class StaleLeaderLogError extends AssertionError {
  /** The follower's member ID in hexadecimal. */
  readonly followerId: string;

  constructor(followerId: string, { committed, lastIndex }: { committed: number; lastIndex: number }) {
    super(`member ${followerId} has committed entry ${committed}, but this leader's log ends with entry ${lastIndex}`);
    this.followerId = followerId;
  }
}
