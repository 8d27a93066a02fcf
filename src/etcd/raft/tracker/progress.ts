/**
 * The leader's view of one follower's log, and the state of replication to that follower.
 *
 *   Probe      match index unknown: one append at a time, at most one per heartbeat if there is no response
 *   Replicate  normal operation: appends are pipelined, up to the size of the inflight window
 *   Snapshot   too far behind: a snapshot is being sent, and appends are paused
 *
 * Invariant: 0 <= match < next. In Snapshot: next === pendingSnapshot + 1.
 * Keeps the behaviour of tracker/progress.go (etcd-io/raft v3.7.0).
 */
import { AssertionError } from "../../../base/assert.ts";
import type { Inflights } from "./inflights.ts";

export const ProgressState = { StateProbe: 0, StateReplicate: 1, StateSnapshot: 2 } as const;
export type ProgressState = (typeof ProgressState)[keyof typeof ProgressState];

const STATE_NAMES = ["StateProbe", "StateReplicate", "StateSnapshot"] as const;

/** Returns the name of the state as etcd prints it. */
export function progressStateName(state: ProgressState): string {
  return STATE_NAMES[state];
}

export class Progress {
  readonly id: bigint;
  /** Highest index up to which the follower's log is known to match the leader's. */
  match: number;
  /**
   * Highest index that the follower has reported as received, though perhaps not as durable, or 0. Sending resumes
   * after it. DIVERGES: etcd-io/raft has no such report (ADR 0068).
   */
  received = 0;
  /** Next index to send. */
  next: number;
  /**
   * Highest commit index sent to the follower. It is lowered when the follower rejects an append or is probed again.
   */
  sentCommit = 0;
  state: ProgressState = ProgressState.StateProbe;
  /** Index of the snapshot that is being sent, or 0. */
  pendingSnapshot = 0;
  /** True if the follower has responded since the last quorum check. */
  recentActive: boolean;
  /** True while appends are paused until the next heartbeat response or acknowledgement. */
  appendFlowPaused = false;
  inflights: Inflights;
  isLearner: boolean;

  constructor(
    id: bigint,
    match: number,
    next: number,
    inflights: Inflights,
    isLearner: boolean,
    recentActive: boolean,
  ) {
    this.id = id;
    this.match = match;
    this.next = next;
    this.recentActive = recentActive;
    this.inflights = inflights;
    this.isLearner = isLearner;
  }

  /** Returns a copy. It shares this object's Inflights unless another is passed. */
  clone(inflights: Inflights = this.inflights): Progress {
    const copy = new Progress(this.id, this.match, this.next, inflights, this.isLearner, this.recentActive);
    copy.sentCommit = this.sentCommit;
    copy.received = this.received;
    copy.state = this.state;
    copy.pendingSnapshot = this.pendingSnapshot;
    copy.appendFlowPaused = this.appendFlowPaused;
    return copy;
  }

  /** Resets everything except `id` and `isLearner`, on a change of role or term. */
  reset(match: number, next: number, inflights: Inflights): void {
    this.match = match;
    this.received = 0;
    this.next = next;
    this.sentCommit = 0;
    this.state = ProgressState.StateProbe;
    this.pendingSnapshot = 0;
    this.recentActive = false;
    this.appendFlowPaused = false;
    this.inflights = inflights;
  }

  #become(state: ProgressState): void {
    this.appendFlowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }

  /** Switches to StateProbe. If a snapshot was being sent, probing starts after its index. */
  becomeProbe(): void {
    const pendingSnapshot = this.state === ProgressState.StateSnapshot ? this.pendingSnapshot : 0;
    this.#become(ProgressState.StateProbe);
    this.next = Math.max(this.match, this.received, pendingSnapshot) + 1;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#become(ProgressState.StateReplicate);
    this.next = Math.max(this.match, this.received) + 1;
  }

  becomeSnapshot(snapshotIndex: number): void {
    this.#become(ProgressState.StateSnapshot);
    this.received = 0;
    this.pendingSnapshot = snapshotIndex;
    this.next = snapshotIndex + 1;
    this.sentCommit = snapshotIndex;
  }

  /** Records that an append with `count` entries and `bytes` payload bytes was sent. */
  sentEntries(count: number, bytes: number): void {
    switch (this.state) {
      case ProgressState.StateReplicate:
        if (count > 0) {
          this.next += count;
          this.inflights.add(this.next - 1, bytes);
        }
        // Pause if the inflight window is full. This also applies after the empty append that probes a full window.
        this.appendFlowPaused = this.inflights.full();
        return;
      case ProgressState.StateProbe:
        if (count > 0) this.appendFlowPaused = true;
        return;
      default:
        throw new AssertionError(`sending append in unhandled state ${progressStateName(this.state)}`);
    }
  }

  /** True when sending this commit index could move the member's commit index. */
  canBumpCommit(commit: number): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  /** Records the follower's acknowledgement of `index`. Returns false if it had already acknowledged that index. */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    this.appendFlowPaused = false;
    return true;
  }

  /**
   * Records that the follower has received the log up to `index`, which frees the inflight window but leaves `match`
   * alone. With `isRestLost`, the later entries are sent again.
   */
  noteReceived(index: number, isRestLost: boolean): void {
    if (this.state === ProgressState.StateSnapshot) return;
    this.received = index;
    if (isRestLost || this.state === ProgressState.StateProbe || index >= this.next) this.becomeReplicate();
    else this.inflights.freeUpTo(index);
  }

  /**
   * Handles a rejected append. `rejected` is the index that preceded its entries, and `matchHint` is where the
   * follower's log may match. Lowers `next`, or returns false if the rejection is stale.
   */
  maybeDecreaseTo(rejected: number, matchHint: number): boolean {
    if (this.state === ProgressState.StateReplicate) {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // Probes are sent one at a time, so a response to any but the last probe is stale.
      if (this.next - 1 !== rejected) return false;
      // A crash may have cost the follower what it had received.
      this.received = 0;
      this.next = Math.max(Math.min(rejected, matchHint + 1), this.match + 1);
      this.appendFlowPaused = false;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    return true;
  }

  /** True when no entries may be sent at present. */
  isPaused(): boolean {
    return this.state === ProgressState.StateSnapshot || this.appendFlowPaused;
  }

  toString(): string {
    let out = `${progressStateName(this.state)} match=${this.match} next=${this.next}`;
    if (this.isLearner) out += " learner";
    if (this.isPaused()) out += " paused";
    if (this.pendingSnapshot > 0) out += ` pendingSnap=${this.pendingSnapshot}`;
    if (!this.recentActive) out += " inactive";
    if (this.inflights.count > 0) {
      out += ` inflight=${this.inflights.count}`;
      if (this.inflights.full()) out += "[full]";
    }
    return out;
  }
}

/** The members' progress, sorted by ID. Lookups scan: groups are small and bigints hash slowly. */
export class ProgressMap {
  /** The progress objects in ascending ID order. Callers must not modify the array. */
  readonly list: Progress[];

  constructor(list: Progress[] = []) {
    this.list = list;
  }

  get(id: bigint): Progress | undefined {
    const { list } = this;
    for (let i = 0; i < list.length; i++) if (list[i]!.id === id) return list[i];
    return undefined;
  }

  set(progress: Progress): void {
    const { list } = this;
    let at = 0;
    while (at < list.length && list[at]!.id < progress.id) at++;
    list.splice(at, list[at]?.id === progress.id ? 1 : 0, progress);
  }

  delete(id: bigint): void {
    const at = this.list.findIndex((progress) => progress.id === id);
    if (at >= 0) this.list.splice(at, 1);
  }

  /** One line per member with its ID in decimal. */
  toString(): string {
    return this.list.map((progress) => `${progress.id}: ${progress.toString()}\n`).join("");
  }
}
