/**
 * Shortens the recovery from a split vote. Two members that campaign within the same few milliseconds vote for
 * themselves, and neither wins. Raft makes both wait for a full election timeout plus a random part of another. With
 * three members and one of them down, the cluster then has no leader for three timeouts. Here a candidate whose vote
 * request is rejected campaigns again sooner. It does so only once per leaderless period, so that other members get
 * their chance if the rejection had another cause (the voter has a newer log).
 *
 * A third member may still be writing the deciding vote. Its disk is assumed to be as fast as the local disk, so it is
 * given twice the time that this member has waited for its own writes.
 */
import type { RawNode } from "../../raft/raw-node.ts";
import { type Message, MessageType } from "../../raft/types.ts";

export class SplitVote {
  readonly #node: RawNode;
  #hasCampaignedAgain = false;
  /** The number of ticks in this leaderless period at which a local WAL write was in progress. */
  #writeTicks = 0;

  constructor(node: RawNode) {
    this.#node = node;
  }

  leaderKnown(): void {
    this.#hasCampaignedAgain = false;
    this.#writeTicks = 0;
  }

  waitedForDisk(): void {
    this.#writeTicks++;
  }

  /** Call after Raft has stepped a message from a peer. */
  stepped(message: Message): void {
    if (message.type !== MessageType.MsgVoteResp || !message.reject || this.#hasCampaignedAgain) return;
    this.#hasCampaignedAgain = this.#node.standAgainSoon(2 * this.#writeTicks);
  }
}
