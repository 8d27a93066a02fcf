/** The leader counts on entries that this member acknowledged and no longer has, as after a rollback of its disk. */
import { AssertionError } from "../../base/assert.ts";

export class LostEntriesError extends AssertionError {}

/**
 * A follower has committed entries that its leader lacks. Not repaired automatically: either log may be the wanted one.
 */
export class StaleLeaderLogError extends AssertionError {
  /** Hexadecimal. */
  readonly followerId: string;

  constructor(followerId: string, { committed, lastIndex }: { committed: number; lastIndex: number }) {
    super(`member ${followerId} has committed entry ${committed}, but this leader's log ends with entry ${lastIndex}`);
    this.followerId = followerId;
  }
}
