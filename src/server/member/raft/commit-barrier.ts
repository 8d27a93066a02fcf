/**
 * Holds back what the leader of two voters says and applies, from the commit of the other one's removal until that
 * commit index is durable.
 *
 * Raft lets a commit index be lost, since the next quorum finds it again. But a member that hears of its removal ends:
 * who is left of two, and has forgotten the commit in a crash, would ask for its vote for ever. Of three or more
 * voters, those who are left are a quorum of the old configuration too. A leader that is removed itself must tell at
 * once, for the same reason.
 */
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { ConfChangeType, EntryType, type Message, MessageType } from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";
import { ConfChange } from "../../../proto/generated/raft.ts";

export interface CommitBarrierOwner {
  /** Makes durable all that the log was given. */
  sync(): Promise<void>;
  /** Messages may leave again, and what was held is to be applied, in this order. */
  opened(toApply: readonly Message[]): void;
  /** The disk failed: the barrier stays closed. */
  failed(error: unknown): void;
}

export class CommitBarrier {
  readonly #node: RawNode;
  readonly #owner: CommitBarrierOwner;
  readonly #clock: Clock;
  readonly #held: Message[];
  #isClosed: boolean;

  constructor(options: { node: RawNode; clock: Clock }, owner: CommitBarrierOwner) {
    this.#node = options.node;
    this.#clock = options.clock;
    this.#owner = owner;
    this.#held = [];
    this.#isClosed = false;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Raft is ready with a new hard state, which the log is given in this turn. No message of that Ready has left yet.
   */
  hardStateChanged(hasSteppedDown: boolean): void {
    if (this.#isClosed || !this.#isLeftAlone(hasSteppedDown)) return;
    this.#isClosed = true;
    this.#clock.nextTurn(() => {
      this.#owner.sync().then(
        // Applying reads the database, whose failures only a turn catches.
        () => this.#clock.nextTurn(() => this.#open()),
        (error: unknown) => this.#owner.failed(error),
      );
    });
  }

  /**
   * By a removal that this leader has committed, and not applied yet. It may have stepped down in the turn of that
   * commit.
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
   * True for a heartbeat while it is closed. That is to leave without its commit index, so that a slow disk does not
   * cost the leadership.
   */
  letsPass(message: Message): boolean {
    return this.#isClosed && message.type === MessageType.MsgHeartbeat;
  }

  /** A MsgStorageApply that came while it is closed. */
  hold(message: Message): void {
    this.#held.push(message);
  }

  #open(): void {
    this.#isClosed = false;
    this.#owner.opened(this.#held.splice(0));
  }
}
