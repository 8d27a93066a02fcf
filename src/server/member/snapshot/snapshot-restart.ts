/**
 * Ends a member whose memory may not hold the index of a received database beside its own. `MemberLoop` frees the old
 * index and starts the member again in the same process, and that start adopts the database (ADR 0063).
 */
export class SnapshotRestart extends Error {
  /** A follower that gives up its copy restarts in the same way, with another message. */
  constructor(message = "the member restarts to install a snapshot, since its memory may not hold two key indexes") {
    super(message);
    this.name = "SnapshotRestart";
  }
}
