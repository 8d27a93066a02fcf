/**
 * Ends a member whose memory may not hold the index of a received database beside its own. `MemberLoop` frees the old
 * index and starts the member again in the same process, and that start adopts the database (ADR 0063).
 */
export class SnapshotRestart extends Error {
  constructor() {
    super("the member restarts to install a snapshot, since its memory may not hold two key indexes");
    this.name = "SnapshotRestart";
  }
}
