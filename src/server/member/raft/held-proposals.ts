/**
 * Proposals of other members that reach this one while it hands its leadership over or knows no leader. Raft drops
 * them, and their clients would wait for their deadline; kept until there is a leader again, they go on to it.
 * DIVERGES: etcd lets raft drop them (ADR 0033). Likewise a change of the membership, while the leader has yet to apply
 * the one before, and all while its backlog is full (`backlog.ts`).
 *
 * Each goes on at most once: a proposal is never doubled by it.
 */
import type { Message } from "../../../core/raft/types.ts";
import { heldBytes } from "./backlog.ts";

/** What a message takes in memory beside its entries, about. */
const MESSAGE_BYTES = 256;
/** Whoever proposed has given up by then (etcd's request timeout without the elections). */
const AGE_MS_MAX = 5000;

interface Held {
  readonly message: Message;
  readonly sinceMs: number;
  readonly bytes: number;
}

export class HeldProposals {
  readonly #bytesMax: number;
  #held: Held[];
  #bytes: number;

  /** Beyond `bytesMax` further ones are dropped, as raft does. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#held = [];
    this.#bytes = 0;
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

  /** Time passes: without a leader nobody takes them, and they may be large. */
  forgetOld(nowMs: number): void {
    if (!this.isEmpty) this.#keep(({ sinceMs }) => nowMs - sinceMs <= AGE_MS_MAX);
  }

  /** Offers all that are worth going on, oldest first. Those that `take` does not take (it returns false) are kept. */
  release(nowMs: number, take: (message: Message) => boolean): void {
    this.forgetOld(nowMs);
    if (!this.isEmpty) this.#keep(({ message }) => !take(message));
  }

  #keep(isKept: (held: Held) => boolean): void {
    this.#held = this.#held.filter(isKept);
    this.#bytes = this.#held.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
