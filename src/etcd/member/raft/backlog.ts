/**
 * Counts the backlog: the bytes of entries that this member has accepted, and that are not yet both applied and durable
 * in its WAL. A follower with a slower disk than its peers would hold all of those entries in memory. Above a limit it
 * drops further appends, as if the network had lost them, and the leader resends them (Raft paper, section 5.3). A
 * leader above the limit delays proposals: the other members commit and respond without waiting for its disk, so there
 * would be no other back-pressure.
 *
 * DIVERGES: etcd's follower accepts everything that its leader sends (ADR 0045). Heartbeats and votes are never
 * dropped.
 */
import { payloadsSize } from "../../raft/entry-size.ts";
import type { Entry } from "../../raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../config/memory-budget.ts";

/** Estimates the memory that the entries use. */
export function heldBytes(entries: readonly Entry[]): number {
  return payloadsSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
}

export class Backlog {
  readonly #bytesMax: number;
  readonly #hasWork: () => boolean;
  readonly #borrower: { readonly borrowedBytes: number };
  #bytes = 0;

  /**
   * `hasWork` returns true while entries are being written, committed entries wait to be applied, or this leader waits
   * for its followers. What `borrower` holds counts towards the limit too.
   */
  constructor(
    bytesMax: number,
    hasWork: () => boolean,
    borrower: { readonly borrowedBytes: number } = { borrowedBytes: 0 },
  ) {
    this.#bytesMax = bytesMax;
    this.#hasWork = hasWork;
    this.#borrower = borrower;
  }

  /** Counts entries that are about to be appended to the log. */
  taken(entries: readonly Entry[]): void {
    this.#bytes += heldBytes(entries);
  }

  /** Resets the count, because a snapshot has replaced all counted entries. */
  replaced(): void {
    this.#bytes = 0;
  }

  /**
   * Subtracts entries that are applied and durable. The count stops at 0, because entries that a restart loads were
   * never counted.
   */
  applied(entries: readonly Entry[]): void {
    this.#bytes = Math.max(0, this.#bytes - heldBytes(entries));
  }

  /**
   * Returns true if further entries must be dropped. Always false while the member is idle: the entries still counted
   * then were either overwritten, or are uncommitted and may need further entries in order to commit.
   */
  refuses(): boolean {
    if (this.#bytes + this.#borrower.borrowedBytes <= this.#bytesMax) return false;
    if (this.#hasWork()) return true;
    this.#bytes = 0;
    return false;
  }
}
