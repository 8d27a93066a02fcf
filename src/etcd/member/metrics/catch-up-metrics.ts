/**
 * Measurements of members that are catching up with the leader. `catch-up-watch.ts` samples the counters here, and
 * stores the progress that it computes from them.
 */
import type { CatchUp } from "../../../base/catch-up.ts";
import { type Message, MessageType } from "../../raft/types.ts";
import type { DatabaseTransfer } from "../../state/catch-up/catch-up-tracker.ts";

/** Counts the bytes of a database while it is sent or received. */
export class CountedTransfer implements DatabaseTransfer {
  readonly startMs: number;
  readonly totalBytes: number | undefined;
  bytes = 0;
  isComplete = false;

  constructor(startMs: number, totalBytes: number | undefined) {
    this.startMs = startMs;
    this.totalBytes = totalBytes;
  }

  async *count(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of chunks) {
      this.bytes += chunk.length;
      yield chunk;
    }
    this.isComplete = true;
  }
}

export class CatchUpMetrics {
  /**
   * The highest commit index seen in an append. Heartbeats are not used, because the leader caps their commit index at
   * this member's match index.
   */
  leaderCommitIndex = 0;
  /** The followers that have responded to a heartbeat since the last sample. */
  readonly responders: Set<bigint> = new Set();
  /** The databases that this member sends, by follower. */
  readonly sending: Map<bigint, DatabaseTransfer> = new Map();
  /**
   * The progress of the members that are catching up. A leader lists its lagging followers, and a follower lists only
   * itself.
   */
  readonly members: Map<bigint, CatchUp> = new Map();

  received({ type, from, commit }: Message): void {
    if (type === MessageType.MsgApp) this.leaderCommitIndex = Math.max(this.leaderCommitIndex, commit);
    else if (type === MessageType.MsgHeartbeatResp) this.responders.add(from);
  }
}
