/**
 * Lease checkpoints periodically replicate the remaining TTL of long leases, so that a new leader does not reset them
 * to their full TTL. The primary proposes them (feature gate LeaseCheckpoint), and they take effect when applied.
 */
import type { LeaseCheckpoint } from "../../../base/proto/generated/rpc.ts";
import { DueHeap, DueTimer } from "./due-heap.ts";
import type { Lease } from "./lease.ts";

/** Maximum number of checkpoints in one Raft entry. */
const CHECKPOINTS_MAX = 1000;

/**
 * Tracks a proposed checkpoint with a remaining TTL of 0, which clears the lease's checkpoint. Once applied, it cancels
 * the checkpoints proposed before it, but not later ones.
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
  #timers = new DueHeap<Lease>();

  /** An interval of Infinity disables checkpoints. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** DIVERGES: a lease has a single checkpoint timer. etcd adds another timer on each call. */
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

  /** Returns the checkpoints that are due, as many as fit in one Raft entry. Call again until the result is empty. */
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
        // Check again after one interval, unless applying the checkpoint resets the timer first. A lease that still has
        // its full TTL needs no checkpoint.
        this.#timers.set(timer, nowMs + this.#intervalMs);
        if (remainingTTL >= lease.ttlSeconds) continue;
        lease.proposedCheckpoints++;
        due.push({ id: lease.id, remainingTTL });
      }
    }
    return due;
  }
}
