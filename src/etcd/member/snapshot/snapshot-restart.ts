/**
 * The error that stops a member whose memory may be too small for two key indexes: its own, and that of a received
 * database. `MemberLoop` frees the old index and restarts the member in the same process, and that start installs the
 * received database (ADR 0063).
 */
export class SnapshotRestart extends Error {
  /**
   * A member with --follow that discards its copy of the source cluster restarts in the same way, with a different
   * message.
   */
  constructor(message = "the member restarts to install a snapshot, since its memory may not hold two key indexes") {
    super(message);
    this.name = "SnapshotRestart";
  }
}
