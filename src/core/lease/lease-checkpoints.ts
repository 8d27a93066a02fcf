/**
 * Checkpoints of long leases: their remaining time is replicated now and then, so that a new leader does not grant them
 * their whole time again. The primary proposes them (feature gate LeaseCheckpoint); they count once they are applied.
 */
import type { LeaseCheckpoint } from "../../proto/generated/rpc.ts";
import { DueHeap, DueTimer } from "./due-heap.ts";
import type { Lease } from "./lease.ts";

/** Checkpoints in one raft entry. */
const CHECKPOINTS_MAX = 1000;

/**
 * A checkpoint without a remaining time, from its proposal on. It takes back those that were proposed before it, and no
 * later ones.
 */
export class CheckpointClearing {
  readonly checkpoint: LeaseCheckpoint;
  readonly #lease: Lease;
  readonly #proposedBefore: number;

  constructor(lease: Lease) {
    this.checkpoint = { id: lease.id, remainingTTL: 0 };
    this.#lease = lease;
    this.#proposedBefore = lease.proposedCheckpoints;
  }

  applied(): void {
    this.#lease.clearedCheckpoints = Math.max(this.#lease.clearedCheckpoints, this.#proposedBefore);
  }
}

export class LeaseCheckpoints {
  readonly #intervalMs: number;
  #timers: DueHeap<Lease>;

  /** Infinity: never. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
    this.#timers = new DueHeap();
  }

  /** DIVERGES from etcd, which queues a further timer each time: here a lease has one. */
  schedule(lease: Lease, nowMs: number): void {
    if (lease.effectiveTtlSeconds * 1000 <= this.#intervalMs) return;
    lease.checkpointTimer ??= new DueTimer<Lease>(lease);
    this.#timers.set(lease.checkpointTimer, nowMs + this.#intervalMs);
  }

  forget({ checkpointTimer }: Lease): void {
    if (checkpointTimer !== undefined) this.#timers.remove(checkpointTimer);
  }

  clear(): void {
    this.#timers.discard();
    this.#timers = new DueHeap();
  }

  /** Those that are due, for one raft entry; call again until there are none. */
  due(nowMs: number): LeaseCheckpoint[] {
    const due: LeaseCheckpoint[] = [];
    while (due.length < CHECKPOINTS_MAX) {
      const timer = this.#timers.first();
      if (timer === undefined || timer.dueMs > nowMs) break;
      const lease = timer.owner;
      const remainingTTL = Math.ceil((lease.expiryMs - nowMs) / 1000);
      if (remainingTTL <= 0) {
        this.#timers.remove(timer);
      } else {
        // Until the checkpoint is applied (which sets the timer anew) or, when it was just renewed, until there is
        // something to record.
        this.#timers.set(timer, nowMs + this.#intervalMs);
        if (remainingTTL >= lease.ttlSeconds) continue;
        lease.proposedCheckpoints++;
        due.push({ id: lease.id, remainingTTL });
      }
    }
    return due;
  }
}
