/**
 * Limits the bytes that a member has proposed and not yet applied (the window). The log and the peer streams are
 * ordered, so everything in them delays all later writes and linearizable reads. A proposal that waits here instead
 * delays no other request, and costs the cluster nothing if its client gives up. Client connections are served
 * round-robin.
 *
 * DIVERGES: etcd proposes every request at once (ADR 0052).
 *
 * Invariants:
 * - A proposal is submitted at most once.
 * - No proposal waits while the window has free space, as of the last `advance`.
 */
import type { MemoryBudget } from "../config/memory-budget.ts";
import { WindowSize } from "./window-size.ts";

/**
 * A proposal can be lost silently, for example when the leader fails. After this time it no longer counts against the
 * window.
 */
const COUNTED_MS_MAX = 2000;
/**
 * A proposal counts as late if the time to its deadline is less than this factor times the latency of the last
 * proposal.
 */
const TIME_MARGIN = 2;
/** The approximate memory overhead of a waiting call, excluding its data. */
const CALL_BYTES = 2048;
/** The share of the queue's capacity that is reserved for the first waiting proposal of each connection. */
const RESERVED_SHARE = 1 / 8;

export interface WindowedProposal {
  readonly data: Uint8Array;
  /** The low 48 bits of the request ID. */
  readonly suffix: number;
  /** The clock time at which the request times out. */
  readonly deadlineMs: number;
  /** Identifies the client connection. Only compared by identity. */
  readonly connection: unknown;
}

/** The limits of the window and of its queue. Each is soft: the last admitted proposal may exceed it. */
export type WindowLimits = Pick<MemoryBudget, "proposalWindowBytes" | "waitingProposalBytes">;

export interface ProposalWindowOwner {
  propose(data: Uint8Array, suffix: number): void;
  /** False once the request was applied or has failed. */
  isPending(suffix: number): boolean;
  /** Cancels the request if its caller no longer waits, and returns true in that case. May re-enter `add()`. */
  cancelIfUnwanted(suffix: number): boolean;
}

export class ProposalWindow {
  readonly #size: WindowSize;
  readonly #waitingBytesMax: number;
  readonly #owner: ProposalWindowOwner;
  /**
   * The waiting proposals by connection, in round-robin order. Each queue is non-empty, with the oldest proposal first.
   */
  readonly #waiting = new Map<unknown, WindowedProposal[]>();
  #waitingBytes = 0;
  #inFlight: { readonly suffix: number; readonly bytes: number; readonly sinceMs: number }[] = [];
  #inFlightBytes = 0;
  /** How long the most recently finished proposal was in flight. */
  #tookMs = 0;

  constructor(limits: WindowLimits, owner: ProposalWindowOwner, baseDelay?: { readonly ms: number }) {
    this.#size = new WindowSize(limits.proposalWindowBytes, baseDelay);
    this.#waitingBytesMax = limits.waitingProposalBytes;
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#inFlight.length === 0;
  }

  /**
   * Submits the proposal now, or queues it until the window has space. Returns false, and rejects the proposal, if the
   * queue is full.
   */
  add(proposal: WindowedProposal, nowMs: number): boolean {
    const queue = this.#waiting.get(proposal.connection);
    if (queue === undefined && !this.#isFull) {
      this.#propose(proposal, nowMs);
      return true;
    }
    if (this.#waitingBytes >= this.#waitingBytesMax * (queue === undefined ? 1 : 1 - RESERVED_SHARE)) return false;
    this.#waitingBytes += waitingBytes(proposal);
    if (queue === undefined) this.#waiting.set(proposal.connection, [proposal]);
    else queue.push(proposal);
    return true;
  }

  /** Removes finished proposals from the window, and fills the free space with waiting proposals. */
  advance(nowMs: number): void {
    if (this.#inFlight.length === 0) return;
    this.#removeFinished(nowMs);
    if (this.#waiting.size === 0) return;
    // Prefer proposals that can still meet their deadline, and then the newest. In plain FIFO order under overload,
    // each proposal would be submitted just before its deadline, and none would succeed.
    this.#fill(firstInTime(nowMs + TIME_MARGIN * this.#tookMs), nowMs);
    this.#fill((queue) => queue.length - 1, nowMs);
  }

  /** Drops waiting proposals whose clients have gone, to free their memory. Call at every tick. */
  tick(nowMs: number): void {
    for (const [connection, queue] of this.#waiting) {
      for (const proposal of queue.splice(0)) {
        if (this.#owner.cancelIfUnwanted(proposal.suffix)) this.#waitingBytes -= waitingBytes(proposal);
        else queue.push(proposal);
      }
      if (queue.length === 0) this.#waiting.delete(connection);
    }
    this.advance(nowMs);
  }

  get #isFull(): boolean {
    return this.#inFlightBytes >= this.#size.bytes;
  }

  #removeFinished(nowMs: number): void {
    this.#inFlight = this.#inFlight.filter(({ suffix, bytes, sinceMs }) => {
      if (nowMs - sinceMs < COUNTED_MS_MAX && this.#owner.isPending(suffix)) return true;
      this.#inFlightBytes -= bytes;
      this.#tookMs = nowMs - sinceMs;
      if (this.#waiting.size > 0) this.#size.observe({ bytes, sinceMs }, nowMs);
      return false;
    });
  }

  /** Submits proposals, round-robin over the connections, while the window has space. */
  #fill(choose: Choice, nowMs: number): void {
    for (const [connection, queue] of this.#waiting) {
      if (this.#isFull) return;
      const at = choose(queue);
      if (at < 0) continue;
      const proposal = queue.splice(at, 1)[0]!;
      this.#waitingBytes -= waitingBytes(proposal);
      // Move the connection to the end of the map, where this loop visits it again.
      this.#waiting.delete(connection);
      if (queue.length > 0) this.#waiting.set(connection, queue);
      if (!this.#owner.cancelIfUnwanted(proposal.suffix)) this.#propose(proposal, nowMs);
    }
  }

  #propose({ data, suffix }: WindowedProposal, nowMs: number): void {
    this.#inFlight.push({ suffix, bytes: data.length, sinceMs: nowMs });
    this.#inFlightBytes += data.length;
    this.#owner.propose(data, suffix);
  }
}

function waitingBytes({ data }: WindowedProposal): number {
  return data.length + CALL_BYTES;
}

/** Picks the next proposal to remove from a connection's queue. Returns its index, or -1 for none. */
type Choice = (queue: readonly WindowedProposal[]) => number;

/**
 * Picks the oldest proposal whose deadline is not before `deadlineMsMin`. Remembers how many proposals it has skipped
 * in each queue, because tens of thousands may be late.
 */
function firstInTime(deadlineMsMin: number): Choice {
  const lateCounts = new Map<readonly WindowedProposal[], number>();
  return (queue) => {
    let at = lateCounts.get(queue) ?? 0;
    while (at < queue.length && queue[at]!.deadlineMs < deadlineMsMin) at++;
    lateCounts.set(queue, at);
    return at < queue.length ? at : -1;
  };
}
