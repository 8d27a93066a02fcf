/**
 * Which followers have lately kept their leader waiting, as it sees from tick to tick. Where all disks are slow, one of
 * them has just ended a write whenever the leader's takes long; that does not make it the better leader.
 */
import type { RawNode } from "../../../core/raft/raw-node.ts";

interface Follower {
  /** The entry that it is timed by, and when that was first seen to be sent. */
  index: number;
  sentMs: number;
  lateMs: number;
}

export class LateFollowers {
  /** A follower is late once it has left an entry unanswered for so long. */
  readonly #waitMsMax: number;
  readonly #followers: Map<bigint, Follower>;
  /** As counted by ticks: a pause of the leader is nobody else's fault. */
  #nowMs: number;

  constructor(waitMsMax: number) {
    this.#waitMsMax = waitMsMax;
    this.#followers = new Map();
    this.#nowMs = 0;
  }

  /** To be called at every tick, also while another member leads. */
  tick(node: RawNode, isLeader: boolean, tickMs: number): void {
    this.#nowMs += tickMs;
    if (!isLeader) {
      this.#followers.clear();
      return;
    }
    node.withProgress(({ id, match, next }) => {
      const follower = this.#followers.get(id) ?? { index: 0, sentMs: 0, lateMs: Number.NEGATIVE_INFINITY };
      this.#followers.set(id, follower);
      if (match >= follower.index) {
        follower.index = next - 1;
        follower.sentMs = this.#nowMs;
      } else if (this.#nowMs - follower.sentMs >= this.#waitMsMax) follower.lateMs = this.#nowMs;
    });
  }

  wasLate(id: bigint, withinMs: number): boolean {
    const follower = this.#followers.get(id);
    return follower !== undefined && this.#nowMs - follower.lateMs < withinMs;
  }
}
