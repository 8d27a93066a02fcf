/**
 * Counts the backlog: the bytes of entries that this member has accepted but not yet applied. A follower with a slower
 * disk than its peers would hold all of those entries in memory. Above a limit it drops further appends, as if the
 * network had lost them, and the leader resends them (Raft paper, section 5.3). A leader above the limit delays
 * proposals: its followers respond to their clients without waiting for the leader to apply, so there would be no other
 * back-pressure.
 *
 * DIVERGES: etcd's follower accepts everything that its leader sends (ADR 0045). Heartbeats and votes are never
 * dropped.
 */
import { payloadsSize } from "../../../core/raft/entry-size.ts";
import type { Entry } from "../../../core/raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../../config/memory-budget.ts";

/** Estimates the memory that the entries use. */
export function heldBytes(entries: readonly Entry[]): number {
  return payloadsSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
}

export class Backlog {
  readonly #bytesMax: number;
  readonly #hasWork: () => boolean;
  #bytes: number;

  /**
   * `hasWork` returns true while entries are being written, committed entries wait to be applied, or this leader waits
   * for its followers.
   */
  constructor(bytesMax: number, hasWork: () => boolean) {
    this.#bytesMax = bytesMax;
    this.#hasWork = hasWork;
    this.#bytes = 0;
  }

  /** Counts entries that are about to be appended to the log. */
  taken(entries: readonly Entry[]): void {
    this.#bytes += heldBytes(entries);
  }

  /** Resets the count, because a snapshot has replaced all counted entries. */
  replaced(): void {
    this.#bytes = 0;
  }

  /** Subtracts applied entries. The count stops at 0, because entries that a restart loads were never counted. */
  applied(entries: readonly Entry[]): void {
    this.#bytes = Math.max(0, this.#bytes - heldBytes(entries));
  }

  /**
   * Returns true if further entries must be dropped. Always false while the member is idle: the entries still counted
   * then were either overwritten, or are uncommitted and may need further entries in order to commit.
   */
  refuses(): boolean {
    if (this.#bytes <= this.#bytesMax) return false;
    if (this.#hasWork()) return true;
    this.#bytes = 0;
    return false;
  }
}
