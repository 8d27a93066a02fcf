/**
 * Bounds the bytes that a member has proposed and not yet applied. The log and the streams between members keep their
 * order, so whatever is in them delays every later write and linearizable read. What waits here delays nobody, and
 * costs the cluster nothing if its client gives up. Connections take turns.
 *
 * DIVERGES: etcd proposes all that comes (ADR 0052).
 *
 * Invariants:
 * - A proposal leaves at most once.
 * - Nothing waits while the window has room, as of the last `advance`.
 */
import type { MemoryBudget } from "../../config/memory-budget.ts";
import { WindowSize } from "./window-size.ts";

/** A proposal may be lost, with its leader say, and nobody tells. After so long it no longer takes room. */
const COUNTED_MS_MAX = 2000;
/** A proposal is late when it has less time left than so many times what the last one took. */
const TIME_MARGIN = 2;
/** What a waiting call takes in memory beside its data, about. */
const CALL_BYTES = 2048;
/** Of the room for waiting, what is kept for the first proposal of each connection. */
const RESERVED_SHARE = 1 / 8;

export interface WindowedProposal {
  readonly data: Uint8Array;
  /** Of its request ID. */
  readonly suffix: number;
  /** Clock time at which its request fails. */
  readonly deadlineMs: number;
  /** The same for all of one client's connection. */
  readonly connection: unknown;
}

/** The last proposal that is let in may exceed each. */
export type WindowLimits = Pick<MemoryBudget, "proposalWindowBytes" | "waitingProposalBytes">;

export interface ProposalWindowOwner {
  propose(data: Uint8Array, suffix: number): void;
  /** False once the request was applied or has failed. */
  isPending(suffix: number): boolean;
  /** Ends the request once nobody waits for it, and says whether it did. May add another one. */
  cancelIfUnwanted(suffix: number): boolean;
}

export class ProposalWindow {
  readonly #size: WindowSize;
  readonly #waitingBytesMax: number;
  readonly #owner: ProposalWindowOwner;
  /** By connection, in the order of their turns. Each has some, the oldest first. */
  readonly #waiting: Map<unknown, WindowedProposal[]>;
  #waitingBytes: number;
  #inFlight: { readonly suffix: number; readonly bytes: number; readonly sinceMs: number }[];
  #inFlightBytes: number;
  /** For how long the last one that has ended was in flight. */
  #tookMs: number;

  constructor(limits: WindowLimits, owner: ProposalWindowOwner, baseDelay?: { readonly ms: number }) {
    this.#size = new WindowSize(limits.proposalWindowBytes, baseDelay);
    this.#waitingBytesMax = limits.waitingProposalBytes;
    this.#owner = owner;
    this.#waiting = new Map();
    this.#waitingBytes = 0;
    this.#inFlight = [];
    this.#inFlightBytes = 0;
    this.#tookMs = 0;
  }

  get isEmpty(): boolean {
    return this.#inFlight.length === 0;
  }

  /** Proposes it now, or when there is room. False when too much waits already: it is not taken. */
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

  /** Requests may have ended: others take their room. */
  advance(nowMs: number): void {
    if (this.#inFlight.length === 0) return;
    this.#forgetEnded(nowMs);
    if (this.#waiting.size === 0) return;
    // In the order of their arrival alone, each would get its turn just before its deadline once too many come, and
    // none would succeed.
    this.#fill(firstInTime(nowMs + TIME_MARGIN * this.#tookMs), nowMs);
    this.#fill((queue) => queue.length - 1, nowMs);
  }

  /** Time passes: those whose clients are gone free their memory. */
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

  #forgetEnded(nowMs: number): void {
    this.#inFlight = this.#inFlight.filter(({ suffix, bytes, sinceMs }) => {
      if (nowMs - sinceMs < COUNTED_MS_MAX && this.#owner.isPending(suffix)) return true;
      this.#inFlightBytes -= bytes;
      this.#tookMs = nowMs - sinceMs;
      if (this.#waiting.size > 0) this.#size.observe({ bytes, sinceMs }, nowMs);
      return false;
    });
  }

  /** Goes round the connections while there is room. */
  #fill(choose: Choice, nowMs: number): void {
    for (const [connection, queue] of this.#waiting) {
      if (this.#isFull) return;
      const at = choose(queue);
      if (at < 0) continue;
      const proposal = queue.splice(at, 1)[0]!;
      this.#waitingBytes -= waitingBytes(proposal);
      // To the end of the map, where this loop meets it again.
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

/** The place of a connection's next proposal, which is then taken out; -1 for none. */
type Choice = (queue: readonly WindowedProposal[]) => number;

/** Looks at each proposal once, however often it is asked: tens of thousands may be late. */
function firstInTime(deadlineMsMin: number): Choice {
  const lateCounts = new Map<readonly WindowedProposal[], number>();
  return (queue) => {
    let at = lateCounts.get(queue) ?? 0;
    while (at < queue.length && queue[at]!.deadlineMs < deadlineMsMin) at++;
    lateCounts.set(queue, at);
    return at < queue.length ? at : -1;
  };
}
