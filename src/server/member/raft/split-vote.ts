/**
 * Two members that stand for election within the same few milliseconds vote for themselves and win nothing. Raft lets
 * both wait a whole election timeout and a random part of another; with three members, one of them down, that is a
 * cluster without a leader for three timeouts. A candidate that was refused a vote stands again sooner, once in a time
 * without a leader: should the reason be another one (a newer log), the others get their turn.
 *
 * A third member may be writing the vote that decides. Its disk is taken to be like ours: it is given twice the time
 * that we have waited for our own.
 */
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { type Message, MessageType } from "../../../core/raft/types.ts";

export class SplitVote {
  readonly #node: RawNode;
  #stoodAgain: boolean;
  /** Ticks that met a write of our own log, in this time without a leader. */
  #writeTicks: number;

  constructor(node: RawNode) {
    this.#node = node;
    this.#stoodAgain = false;
    this.#writeTicks = 0;
  }

  leaderKnown(): void {
    this.#stoodAgain = false;
    this.#writeTicks = 0;
  }

  waitedForDisk(): void {
    this.#writeTicks++;
  }

  /** To be called when raft has taken a message of a peer. */
  stepped(message: Message): void {
    if (message.type !== MessageType.MsgVoteResp || !message.reject || this.#stoodAgain) return;
    this.#stoodAgain = this.#node.standAgainSoon(2 * this.#writeTicks);
  }
}
