/**
 * The bytes of entries that a member has taken and not yet applied. A follower whose disk is slower than the others'
 * holds them all in memory: beyond a bound it passes over further ones, as if the network had lost them, and its leader
 * sends them again (Raft paper, section 5.3). A leader beyond the bound lets proposals wait: its followers answer their
 * clients without it, so nothing else would slow them down.
 *
 * DIVERGES: etcd's follower takes what its leader sends (ADR 0045). Heartbeats and votes are never passed over.
 */
import { payloadsSize } from "../../../core/raft/entry-size.ts";
import type { Entry } from "../../../core/raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../../config/memory-budget.ts";

/** What these take in memory, about. */
export function heldBytes(entries: readonly Entry[]): number {
  return payloadsSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
}

export class Backlog {
  readonly #bytesMax: number;
  readonly #hasWork: () => boolean;
  #bytes: number;

  /**
   * `hasWork`: whether entries are being written, committed ones are still to be applied, or a leader waits for its
   * followers.
   */
  constructor(bytesMax: number, hasWork: () => boolean) {
    this.#bytesMax = bytesMax;
    this.#hasWork = hasWork;
    this.#bytes = 0;
  }

  /** These go to the log. */
  taken(entries: readonly Entry[]): void {
    this.#bytes += heldBytes(entries);
  }

  /** A snapshot has taken the place of all that was taken. */
  replaced(): void {
    this.#bytes = 0;
  }

  /** After a start, these were never taken. */
  applied(entries: readonly Entry[]): void {
    this.#bytes = Math.max(0, this.#bytes - heldBytes(entries));
  }

  /**
   * Whether further entries are to be passed over. Never while the member has nothing to do: what is counted then was
   * replaced by other entries, or is not committed, and may become so only through the next ones.
   */
  refuses(): boolean {
    if (this.#bytes <= this.#bytesMax) return false;
    if (this.#hasWork()) return true;
    this.#bytes = 0;
    return false;
  }
}
