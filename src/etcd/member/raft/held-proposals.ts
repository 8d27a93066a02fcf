/**
 * Buffers proposals that other members forward to this member while it transfers its leadership or knows no leader.
 * Raft would drop those proposals, and their clients would wait until their deadlines. Instead the proposals are passed
 * on once there is a leader again.
 * DIVERGES: etcd lets Raft drop them (ADR 0033).
 *
 * A leader also buffers a membership change until it has applied the previous change, and all forwarded proposals while
 * it has too many unapplied entries (`backlog.ts`). Each proposal is passed on at most once, so none is duplicated.
 */
import type { Message } from "../../raft/types.ts";
import { heldBytes } from "./backlog.ts";

/** The approximate memory overhead of a message, excluding its entries. */
const MESSAGE_BYTES = 256;
/**
 * Older proposals are dropped, because their proposer has given up. This is etcd's request timeout without its
 * allowance for elections.
 */
const AGE_MS_MAX = 5000;

interface Held {
  readonly message: Message;
  readonly sinceMs: number;
  readonly bytes: number;
}

export class HeldProposals {
  readonly #bytesMax: number;
  #held: Held[] = [];
  #bytes = 0;

  /** While more than `bytesMax` bytes are buffered, new proposals are dropped, as Raft would drop them. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#held.length === 0;
  }

  add(message: Message, nowMs: number): void {
    if (this.#bytes > this.#bytesMax) return;
    const bytes = MESSAGE_BYTES + heldBytes(message.entries);
    this.#held.push({ message, sinceMs: nowMs, bytes });
    this.#bytes += bytes;
  }

  /** Drops expired proposals. Without a leader they would never be released, and they may be large. */
  dropExpired(nowMs: number): void {
    if (!this.isEmpty) this.#keep(({ sinceMs }) => nowMs - sinceMs <= AGE_MS_MAX);
  }

  /**
   * Offers each unexpired proposal to `take`, oldest first. A proposal for which `take` returns false stays buffered.
   */
  release(nowMs: number, take: (message: Message) => boolean): void {
    this.dropExpired(nowMs);
    if (!this.isEmpty) this.#keep(({ message }) => !take(message));
  }

  #keep(isKept: (held: Held) => boolean): void {
    this.#held = this.#held.filter(isKept);
    this.#bytes = this.#held.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
