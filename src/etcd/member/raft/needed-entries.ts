/**
 * Tracks the oldest log entry that some member still needs, so that its WAL segment is kept. The leader computes the
 * index from its followers' progress. Since any follower may become leader, the leader sends the index in the
 * `rejectHint` field of its heartbeats. etcd ignores that field in heartbeats and sends 0, which here means that any
 * entry may be needed (ADR 0066).
 */
import type { RawNode } from "../../raft/raw-node.ts";
import { type Message, MessageType } from "../../raft/types.ts";

export class NeededEntries {
  /**
   * By follower: the index of the snapshot that the follower is receiving or has received. Kept until it has caught up.
   */
  readonly #snapshots = new Map<bigint, number>();
  /**
   * The needed index according to the previous leader. It is assumed for followers that have not yet responded to this
   * leader.
   */
  #inheritedIndex = 0;
  #index = 0;
  /** The first index in the WAL. A member that needs earlier entries gets a snapshot anyway, and is not counted. */
  #firstIndexOnDisk = 0;

  /**
   * The index up to which every member has the log, ignoring members that lag too far to be served from the WAL. 0 if
   * unknown.
   */
  get index(): number {
    return this.#index;
  }

  /** True if the follower is catching up from a snapshot. A second snapshot would make it start over. */
  followsSnapshot(follower: bigint): boolean {
    return this.#snapshots.has(follower);
  }

  received(message: Message): void {
    if (message.type === MessageType.MsgHeartbeat) this.#index = this.#inheritedIndex = message.rejectHint;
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

  /**
   * Recomputes the index. Call at each tick. A follower counts as caught up if it needs no entry before
   * `firstIndexInMemory`.
   */
  update(node: RawNode, firstIndexInMemory: number): void {
    if (node.leader !== node.id) {
      this.#snapshots.clear();
      this.#inheritedIndex = this.#index;
      return;
    }
    let lowest = node.lastIndex;
    node.withProgress(({ id, match }) => {
      if (id === node.id) return;
      if (match + 1 >= firstIndexInMemory) this.#snapshots.delete(id);
      const index = Math.max(match, this.#snapshots.get(id) ?? 0) || this.#inheritedIndex;
      if (index === 0 || index >= this.#firstIndexOnDisk) lowest = Math.min(lowest, index);
    });
    this.#index = lowest;
  }
}
