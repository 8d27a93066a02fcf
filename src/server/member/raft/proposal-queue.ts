/**
 * Proposals on their way into raft: those of this member's clients, and those that other members sent on to their
 * leader. While raft would drop them they wait here (ADR 0033).
 */
import { asConfChangeV2 } from "../../../core/raft/conf-change.ts";
import { entryConfChange } from "../../../core/raft/conf-change-codec.ts";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import {
  type ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
  type Message,
  NONE,
  newEntry,
} from "../../../core/raft/types.ts";
import { HeldProposals } from "./held-proposals.ts";

/** A leader of etcd passes over a change of the membership until it has applied what it found in its log. */
const TICKS_AFTER_HANDOVER = 3;

/** Who waits for the proposals of this member, each known by the suffix of its request ID. */
export interface ProposalOwner {
  /** Ends the request once nobody waits for it, and says whether it did: its proposal is then not submitted. */
  cancelIfUnwanted(suffix: number): boolean;
  /** Raft did not take the proposal. */
  dropped(suffix: number): void;
}

export class ProposalQueue {
  readonly #node: RawNode;
  readonly #owner: ProposalOwner;
  #proposals: { readonly entry: Entry; readonly suffix: number }[];
  #changes: { readonly change: ConfChange; readonly suffix: number }[];
  /** Of other members. */
  readonly #held: HeldProposals;
  /** For so many more ticks under a leader, their changes of the membership wait. */
  #pauseTicks: number;

  /** `heldBytesMax`: of the proposals of other members. */
  constructor(node: RawNode, owner: ProposalOwner, heldBytesMax: number) {
    this.#node = node;
    this.#owner = owner;
    this.#proposals = [];
    this.#changes = [];
    this.#held = new HeldProposals(heldBytesMax);
    this.#pauseTicks = 0;
  }

  get isEmpty(): boolean {
    return this.#proposals.length === 0 && this.#changes.length === 0 && this.#held.isEmpty;
  }

  add(data: Uint8Array, suffix: number, goesFirst: boolean): void {
    const proposal = { entry: newEntry(data), suffix };
    if (goesFirst) this.#proposals.unshift(proposal);
    else this.#proposals.push(proposal);
  }

  addConfChange(change: ConfChange, suffix: number): void {
    this.#changes.push({ change, suffix });
  }

  /** Keeps a MsgProp of another member. */
  hold(message: Message, nowMs: number): void {
    this.#held.add(message, nowMs);
  }

  /**
   * A change of the membership from a member that may have applied the last one already, while this leader's disk still
   * writes that. Raft would pass over it, and its client wait for the timeout. Not so before the last one is committed:
   * what --strict-reconfig-check said of it does not hold behind the other. One of our own has waited before it was
   * checked.
   *
   * Likewise the removal of the leader of two voters, until the other one leads.
   */
  mustWait({ entries }: Message): boolean {
    if (!entries.some(({ type }) => type !== EntryType.EntryNormal)) return false;
    if (this.#pauseTicks > 0) return true;
    const obstacle = this.#node.confChangeObstacle;
    return obstacle === undefined ? this.#removesLeaderOfTwo(entries) : obstacle !== "uncommitted change";
  }

  /**
   * DIVERGES: etcd's leader commits its own removal, and ends. If the other one has not heard of that commit, or
   * forgets it in a crash, it asks for the vote of the removed one for ever. A member of ours has the leader hand over
   * before it proposes that; one of etcd does not.
   */
  #removesLeaderOfTwo(entries: readonly Entry[]): boolean {
    const { id, leader, voterCount } = this.#node;
    if (leader !== id || voterCount !== 2) return false;
    return entries.some((entry) => {
      const change = entry.type === EntryType.EntryNormal ? undefined : entryConfChange(entry);
      const changes = change === undefined ? [] : asConfChangeV2(change).changes;
      return changes.some(({ type, nodeId }) => type === ConfChangeType.ConfChangeRemoveNode && nodeId === id);
    });
  }

  /** Time passes: those that wait for a leader would pile up while there is none. */
  tick(nowMs: number): void {
    if (this.#proposals.length > 0) this.#forgetUnwanted();
    if (this.#changes.length > 0) this.#changes = this.#changes.filter((c) => !this.#owner.cancelIfUnwanted(c.suffix));
    this.#held.forgetOld(nowMs);
    if (this.#pauseTicks > 0 && this.#node.leader !== NONE && !this.#node.isTransferring) this.#pauseTicks--;
  }

  /**
   * Gives raft all that it takes. The proposals of a turn form one message, so one batch on disk and on each stream.
   */
  submit(nowMs: number): void {
    let mustHandOver = false;
    this.#held.release(nowMs, (message) => {
      if (this.mustWait(message)) {
        mustHandOver ||= this.#removesLeaderOfTwo(message.entries);
        return false;
      }
      this.#node.step(message);
      return true;
    });
    if (this.#changes.length > 0) this.#submitChanges();
    if (this.#proposals.length > 0) this.#submitProposals();
    // Last: from here on raft drops what is proposed.
    if (mustHandOver && this.#pauseTicks === 0) this.#handOver();
  }

  #handOver(): void {
    const node = this.#node;
    const { voters } = node.status().config.confState();
    node.transferLeader(voters.find((id) => id !== node.id)!);
    this.#pauseTicks = TICKS_AFTER_HANDOVER;
  }

  #submitProposals(): void {
    this.#forgetUnwanted();
    const proposals = this.#proposals;
    if (proposals.length === 0) return;
    this.#proposals = [];
    if (this.#node.proposeEntries(proposals.map((p) => p.entry)) !== undefined)
      for (const p of proposals) this.#owner.dropped(p.suffix);
  }

  /** A leader that was just elected has to apply what the last one left first. */
  #submitChanges(): void {
    if (this.#node.confChangeObstacle === "earlier entries") return;
    for (const { change, suffix } of this.#changes.splice(0)) {
      if (!this.#owner.cancelIfUnwanted(suffix) && this.#node.proposeConfChange(change) !== undefined)
        this.#owner.dropped(suffix);
    }
  }

  #forgetUnwanted(): void {
    const waiting = this.#proposals;
    // A request that ends here may propose the next one.
    this.#proposals = [];
    for (const proposal of waiting) if (!this.#owner.cancelIfUnwanted(proposal.suffix)) this.#proposals.push(proposal);
  }

  clear(): void {
    this.#proposals = [];
    this.#changes = [];
  }
}
