/**
 * The oldest entry that some member still needs. The leader knows it from its followers' progress, and tells them in
 * `rejectHint` of its heartbeats, because any of them may lead next. etcd ignores that field there, and sends 0, which
 * means that any entry may be needed (ADR 0066).
 */
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { type Message, MessageType } from "../../../core/raft/types.ts";

export class NeededEntries {
  /** The index of the snapshot that a follower is receiving or has received, until it has caught up. */
  readonly #snapshots: Map<bigint, number>;
  /** From the last leader. It stands for the followers that this leader has not heard from. */
  #heardIndex: number;
  #index: number;
  /** A member that needs entries before this one gets a snapshot anyway. */
  #firstIndexOnDisk: number;

  constructor() {
    this.#snapshots = new Map();
    this.#heardIndex = 0;
    this.#index = 0;
    this.#firstIndexOnDisk = 0;
  }

  /** Every member has the log up to here, or is too far behind to be served from it. 0 if that is not known. */
  get index(): number {
    return this.#index;
  }

  /** Whether a snapshot was spent on this follower, so that another one would begin its catching up again. */
  followsSnapshot(follower: bigint): boolean {
    return this.#snapshots.has(follower);
  }

  received(message: Message): void {
    if (message.type === MessageType.MsgHeartbeat) this.#index = this.#heardIndex = message.rejectHint;
  }

  sending(message: Message): void {
    if (message.type === MessageType.MsgHeartbeat) message.rejectHint = this.#index;
    if (message.type !== MessageType.MsgSnap) return;
    const { index } = message.snapshot!.metadata!;
    this.#snapshots.set(message.to, index);
    this.#index = Math.min(this.#index, index);
  }

  snapshotFailed(follower: bigint): void {
    this.#snapshots.delete(follower);
  }

  purgedBefore(index: number): void {
    this.#firstIndexOnDisk = index;
  }

  /** To be called at each tick. `firstIndexInMemory`: a follower that needs nothing older has caught up. */
  update(node: RawNode, firstIndexInMemory: number): void {
    if (node.leader !== node.id) {
      this.#snapshots.clear();
      this.#heardIndex = this.#index;
      return;
    }
    let lowest = node.lastIndex;
    node.withProgress(({ id, match }) => {
      if (id === node.id) return;
      if (match + 1 >= firstIndexInMemory) this.#snapshots.delete(id);
      const index = Math.max(match, this.#snapshots.get(id) ?? 0) || this.#heardIndex;
      if (index === 0 || index >= this.#firstIndexOnDisk) lowest = Math.min(lowest, index);
    });
    this.#index = lowest;
  }
}
