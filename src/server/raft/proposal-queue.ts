/**
 * Proposals on their way into raft: those of this member's clients, and those that other members sent on to their leader. While raft would drop them
 * they wait here (ADR 0033).
 */
import type { RawNode } from "../../core/raft/raw-node.ts";
import { type ConfChange, type Entry, EntryType, type Message, newEntry } from "../../core/raft/types.ts";
import { HeldProposals } from "./held-proposals.ts";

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

  /** `heldBytesMax`: of the proposals of other members. */
  constructor(node: RawNode, owner: ProposalOwner, heldBytesMax: number) {
    this.#node = node;
    this.#owner = owner;
    this.#proposals = [];
    this.#changes = [];
    this.#held = new HeldProposals(heldBytesMax);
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
   * A change of the membership from a member that may have applied the last one already, while this leader's disk still writes that. Raft would pass over
   * it, and its client wait for the timeout. Not so before the last one is committed: what --strict-reconfig-check said of it does not hold behind the
   * other. One of our own has waited before it was checked.
   */
  mustWait({ entries }: Message): boolean {
    if (!entries.some(({ type }) => type !== EntryType.EntryNormal)) return false;
    const obstacle = this.#node.confChangeObstacle;
    return obstacle !== undefined && obstacle !== "uncommitted change";
  }

  /** Time passes: those that wait for a leader would pile up while there is none. */
  tick(nowMs: number): void {
    if (this.#proposals.length > 0) this.#forgetUnwanted();
    if (this.#changes.length > 0) this.#changes = this.#changes.filter((c) => !this.#owner.cancelIfUnwanted(c.suffix));
    this.#held.forgetOld(nowMs);
  }

  /** Gives raft all that it takes. The proposals of a turn form one message, so one batch on disk and on each stream. */
  submit(nowMs: number): void {
    this.#held.release(nowMs, (message) => {
      if (this.mustWait(message)) return false;
      this.#node.step(message);
      return true;
    });
    if (this.#changes.length > 0) this.#submitChanges();
    if (this.#proposals.length === 0) return;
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
