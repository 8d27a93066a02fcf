/**
 * When the leader of two voters commits the removal of the other voter, this barrier holds back the leader's outgoing
 * messages and its applying of entries until the new commit index is durable.
 *
 * Raft allows a commit index to be lost, since the next quorum recovers it. But a member exits when it learns of its
 * removal. If the remaining voter then crashed and lost the commit index, it would request the removed member's vote
 * forever. With three or more voters no barrier is needed, because the remaining voters are also a quorum of the old
 * configuration. A leader that is itself removed must announce the commit at once, or the other voter would be stuck in
 * the same way.
 */

import type { Clock } from "../../../base/io/clock.ts";
import { ConfChange } from "../../../base/proto/generated/raft.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { ConfChangeType, EntryType, type Message, MessageType } from "../../raft/types.ts";

export interface CommitBarrierOwner {
  /** Fsyncs everything that was appended to the WAL. */
  sync(): Promise<void>;
  /** Called when the barrier opens. The owner sends its queued messages, and then applies `toApply` in order. */
  opened(toApply: readonly Message[]): void;
  /** Called when the fsync has failed. The barrier stays closed. */
  failed(error: unknown): void;
}

export class CommitBarrier {
  readonly #node: RawNode;
  readonly #owner: CommitBarrierOwner;
  readonly #clock: Clock;
  readonly #held: Message[] = [];
  #isClosed = false;

  constructor(options: { node: RawNode; clock: Clock }, owner: CommitBarrierOwner) {
    this.#node = options.node;
    this.#clock = options.clock;
    this.#owner = owner;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Call when a Ready has a new hard state, before any message of that Ready is sent. The hard state goes to the WAL in
   * the same turn.
   */
  hardStateChanged(hasSteppedDown: boolean): void {
    if (this.#isClosed || !this.#isLeftAlone(hasSteppedDown)) return;
    this.#isClosed = true;
    this.#clock.nextTurn(() => {
      this.#owner.sync().then(
        // Open in a callback of the member's clock, because only there are disk read errors caught
        // (`disk-error-guard.ts`). Opening applies entries, which reads the database.
        () => this.#clock.nextTurn(() => this.#open()),
        (error: unknown) => this.#owner.failed(error),
      );
    });
  }

  /**
   * True if this leader has committed, but not yet applied, the removal of the only other voter. The leader may have
   * stepped down in the same turn as the commit.
   */
  #isLeftAlone(hasSteppedDown: boolean): boolean {
    const node = this.#node;
    if (node.voterCount !== 2 || !(hasSteppedDown || node.confChangeObstacle === "unapplied change")) return false;
    const { applied, config, hardState } = node.status();
    const other = config.confState().voters.find((id) => id !== node.id);
    return node.entriesAfter(applied).some(({ type, index, data }) => {
      if (type !== EntryType.EntryConfChange || index > hardState.commit) return false;
      const change = ConfChange.decode(data);
      return change.type === ConfChangeType.ConfChangeRemoveNode && change.nodeId === other;
    });
  }

  /**
   * True for a heartbeat while the barrier is closed. The caller sends the heartbeat without its commit index, so that
   * a slow disk does not cause an election.
   */
  isExempt(message: Message): boolean {
    return this.#isClosed && message.type === MessageType.MsgHeartbeat;
  }

  /** Queues a MsgStorageApply until the barrier opens. */
  hold(message: Message): void {
    this.#held.push(message);
  }

  #open(): void {
    this.#isClosed = false;
    this.#owner.opened(this.#held.splice(0));
  }
}
