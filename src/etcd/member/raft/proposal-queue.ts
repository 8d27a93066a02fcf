/**
 * Queues proposals before they enter Raft: those of this member's clients, and those that other members have forwarded.
 * Proposals stay in the queue for as long as Raft would drop them (ADR 0033).
 */
import { asConfChangeV2 } from "../../raft/conf-change.ts";
import { entryConfChange } from "../../raft/conf-change-codec.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import {
  type ConfChange,
  ConfChangeType,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  NONE,
  newEntry,
  newMessage,
} from "../../raft/types.ts";
import { HeldProposals } from "./held-proposals.ts";

/**
 * How long to delay a membership change after a leadership transfer. A new etcd leader ignores such changes until it
 * has applied the entries that were in its log.
 */
const TICKS_AFTER_HANDOVER = 3;

/** Tracks the requests behind this member's own proposals. `suffix` is the low 48 bits of a request's ID. */
export interface ProposalOwner {
  /**
   * Cancels the request if its caller no longer waits. Returns true in that case, and the proposal is not submitted.
   */
  cancelIfUnwanted(suffix: number): boolean;
  /** Called when Raft has dropped the proposal. */
  dropped(suffix: number): void;
  /** Called when Raft has appended or forwarded the proposal. It can enter a log only as an entry of this term. */
  submitted(suffix: number, data: Uint8Array, term: number): void;
}

export class ProposalQueue {
  readonly #node: RawNode;
  readonly #owner: ProposalOwner;
  #proposals: { readonly entry: Entry; readonly suffix: number }[] = [];
  #changes: { readonly change: ConfChange; readonly suffix: number }[] = [];
  /** The proposals that other members have forwarded. */
  readonly #held: HeldProposals;
  /** Forwarded membership changes wait for this many more ticks. Only ticks with a known leader count. */
  #pauseTicks = 0;

  /** `heldBytesMax` limits the memory for proposals that other members have forwarded. */
  constructor(node: RawNode, owner: ProposalOwner, heldBytesMax: number) {
    this.#node = node;
    this.#owner = owner;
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

  /** Buffers a MsgProp from another member. */
  hold(message: Message, nowMs: number): void {
    this.#held.add(message, nowMs);
  }

  /**
   * True if a forwarded membership change must stay queued:
   * - The previous change is committed, but this leader has not applied it. The sender may have applied it while this
   *   leader is still writing it to disk. Raft would ignore the new change, and its client would time out.
   * - This leader has not applied the entries of earlier terms, or this member has just transferred its leadership.
   * - The change removes the leader of two voters. It stays queued until the other voter leads.
   *
   * A change is not queued while the previous one is uncommitted: its --strict-reconfig-check ran against the old
   * membership, and would no longer be valid after the wait. This member's own changes have already waited before that
   * check.
   */
  mustWait({ entries }: Message): boolean {
    if (!entries.some(({ type }) => type !== EntryType.EntryNormal)) return false;
    if (this.#pauseTicks > 0) return true;
    const obstacle = this.#node.confChangeObstacle;
    return obstacle === undefined ? this.#removesLeaderOfTwo(entries) : obstacle !== "uncommitted change";
  }

  /**
   * True if the entries would remove this member while it leads a cluster of two voters.
   *
   * DIVERGES: etcd's leader commits its own removal and exits. If the other voter has not learned of that commit, or
   * loses it in a crash, it requests the removed member's vote forever. An etcd-ts member has the leadership
   * transferred before it proposes such a removal, but an etcd member does not.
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

  /** Drops cancelled and expired proposals, which would pile up while there is no leader. Call at every tick. */
  tick(nowMs: number): void {
    if (this.#proposals.length > 0) this.#dropCancelled();
    if (this.#changes.length > 0) this.#changes = this.#changes.filter((c) => !this.#owner.cancelIfUnwanted(c.suffix));
    this.#held.dropExpired(nowMs);
    if (this.#pauseTicks > 0 && this.#node.leader !== NONE && !this.#node.isTransferring) this.#pauseTicks--;
  }

  /**
   * Passes every proposal that need not wait to Raft. This member's proposals of one turn form one message, and so one
   * batch on disk and on each peer stream.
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
    // The leadership transfer comes last, because Raft drops proposals during a transfer.
    if (mustHandOver && this.#pauseTicks === 0) this.#handOver();
  }

  #handOver(): void {
    const node = this.#node;
    const { voters } = node.status().config.confState();
    node.transferLeader(voters.find((id) => id !== node.id)!);
    this.#pauseTicks = TICKS_AFTER_HANDOVER;
  }

  #submitProposals(): void {
    this.#dropCancelled();
    const proposals = this.#proposals;
    if (proposals.length === 0) return;
    this.#proposals = [];
    const message = newMessage(MessageType.MsgProp, NONE);
    // Every member, etcd included, discards a message of an earlier term instead of forwarding it (ADR 0070).
    const { term } = this.#node.basicStatus().hardState;
    message.term = term;
    message.from = this.#node.id;
    message.entries = proposals.map((p) => p.entry);
    if (this.#node.step(message) !== undefined) for (const p of proposals) this.#owner.dropped(p.suffix);
    else for (const p of proposals) this.#owner.submitted(p.suffix, p.entry.data, term);
  }

  /** Proposes the queued membership changes. A new leader first has to apply the entries of earlier terms. */
  #submitChanges(): void {
    if (this.#node.confChangeObstacle === "earlier entries") return;
    for (const { change, suffix } of this.#changes.splice(0)) {
      if (!this.#owner.cancelIfUnwanted(suffix) && this.#node.proposeConfChange(change) !== undefined)
        this.#owner.dropped(suffix);
    }
  }

  #dropCancelled(): void {
    const waiting = this.#proposals;
    // Start a new array, because the callback of a cancelled request may add another proposal during the loop.
    this.#proposals = [];
    for (const proposal of waiting) if (!this.#owner.cancelIfUnwanted(proposal.suffix)) this.#proposals.push(proposal);
  }

  clear(): void {
    this.#proposals = [];
    this.#changes = [];
  }
}
