/**
 * Linearizable reads: all reads that arrive while a round is under way share the next one (etcd
 * server/etcdserver/read). A round asks raft for a read index and ends when that index is applied here. It is repeated
 * every 500 ms, sent again at the first commit of a term and to another leader, and fails with Timeout after the
 * request timeout. DIVERGES: etcd fails it with LeaderChanged when another leader appears (ADR 0033).
 *
 * The class decides; its owner carries messages: `takeRequest()` gives the context to hand to raft.
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { uint64Bytes } from "../../../base/uint64.ts";
import type { AskingCall } from "./pending-requests.ts";

/** Called once: undefined when the read may be served from the applied state now, or when its call is cancelled. */
export type ReadWaiter = (error: EtcdError | undefined) => void;

interface WaitingRead {
  readonly waiter: ReadWaiter;
  readonly call: AskingCall | undefined;
}

/** Raft is asked again when it has not answered for this long. */
export const RETRY_MS = 500;

export interface ReadIndexCounters {
  slowReadIndexes: number;
  readIndexesFailed: number;
}

export class ReadIndexRounds {
  readonly #timeoutMs: number;
  readonly #nextId: () => number;
  readonly counters: ReadIndexCounters;
  /** Reads that wait for the next round. */
  #queued: WaitingRead[];
  /** Reads of the round under way. */
  #current: WaitingRead[];
  #requestIds: Set<number>;
  /** Set when raft must be asked (again). */
  #mustSend: boolean;
  #startMs: number;
  #sentMs: number;
  /** Index that must be applied before the round ends; -1 while raft has not answered. */
  #confirmedIndex: number;

  constructor(options: { timeoutMs: number; nextId: () => number }) {
    this.#timeoutMs = options.timeoutMs;
    this.#nextId = options.nextId;
    this.counters = { slowReadIndexes: 0, readIndexesFailed: 0 };
    this.#queued = [];
    this.#current = [];
    this.#requestIds = new Set();
    this.#mustSend = false;
    this.#startMs = 0;
    this.#sentMs = 0;
    this.#confirmedIndex = -1;
  }

  get idle(): boolean {
    return this.#queued.length === 0 && this.#current.length === 0;
  }

  add(waiter: ReadWaiter, call?: AskingCall): void {
    this.#queued.push({ waiter, call });
  }

  /** Starts a round if one is due and returns the ID to ask raft with, or -1 when there is nothing to ask. */
  takeRequest(nowMs: number): number {
    if (this.#current.length === 0) {
      if (this.#queued.length === 0) return -1;
      this.#current = this.#queued;
      this.#queued = [];
      this.#requestIds.clear();
      this.#confirmedIndex = -1;
      this.#startMs = nowMs;
      this.#mustSend = true;
    }
    if (!this.#mustSend) return -1;
    this.#mustSend = false;
    this.#sentMs = nowMs;
    const id = this.#nextId();
    this.#requestIds.add(id);
    return id;
  }

  /** Raft's answer. Returns false for an answer to an older round (counted as slow). */
  confirm(id: number, index: number): boolean {
    if (this.#current.length === 0 || this.#confirmedIndex >= 0) return true;
    if (!this.#requestIds.has(id)) {
      this.counters.slowReadIndexes++;
      return false;
    }
    this.#confirmedIndex = index;
    return true;
  }

  /** Ends the round when its index is applied. Returns true when reads were released (a next round may be due). */
  applied(appliedIndex: number): boolean {
    if (this.#confirmedIndex < 0 || appliedIndex < this.#confirmedIndex) return false;
    this.#finish(undefined);
    return true;
  }

  /** A new leader: answers on the way are worthless. */
  leaderChanged(): void {
    if (this.#current.length === 0 || this.#confirmedIndex >= 0) return;
    this.counters.readIndexesFailed++;
    this.#mustSend = true;
  }

  firstCommitInTerm(): void {
    if (this.#current.length > 0 && this.#confirmedIndex < 0) this.#mustSend = true;
  }

  /**
   * Time passes: repeats or gives up, and says which of the two. The owner should look for a request to send then.
   *
   * A confirmed round waits for its entries as long as somebody leads. DIVERGES: not longer. In a member that was cut
   * off between the two, etcd's reads wait until it is connected again.
   */
  tick(nowMs: number, hasLeader: boolean): "retrying" | "timed out" | undefined {
    const isConfirmed = this.#confirmedIndex >= 0;
    if (this.#current.length === 0 || (isConfirmed && hasLeader)) return undefined;
    if (nowMs - this.#startMs >= this.#timeoutMs) {
      this.counters.slowReadIndexes++;
      this.#finish(etcdError("Timeout"));
      return "timed out";
    }
    if (isConfirmed || nowMs - this.#sentMs < RETRY_MS) return undefined;
    this.#mustSend = true;
    return "retrying";
  }

  /**
   * Lets go the reads whose clients have gone: while the storage stands still a round does not end, and others come.
   */
  dropCancelled(): void {
    const cancelled: WaitingRead[] = [];
    const isWanted = (read: WaitingRead): boolean => {
      if (read.call?.cancelled !== true) return true;
      cancelled.push(read);
      return false;
    };
    this.#queued = this.#queued.filter(isWanted);
    // One stays, and the round with it: raft's answer is on its way.
    this.#current = this.#current.filter((read, i) => i === 0 || isWanted(read));
    for (const { waiter } of cancelled) waiter(undefined);
  }

  failAll(error: EtcdError): void {
    const queued = this.#queued;
    this.#queued = [];
    this.#finish(error);
    for (const { waiter } of queued) waiter(error);
  }

  #finish(error: EtcdError | undefined): void {
    const current = this.#current;
    this.#current = [];
    this.#confirmedIndex = -1;
    this.#mustSend = false;
    for (const { waiter } of current) waiter(error);
  }
}

/**
 * Read index requests carry their whole ID as 8 bytes, as etcd's do. The member's part matters to a leader of etcd 3.6
 * or older, which tells reads apart by these bytes alone: of two equal ones it drops the second, or confirms it by late
 * answers to the heartbeats for the first.
 */
export function readContext(id: bigint): Uint8Array {
  // No DataView or subarray, here and below: they move so small an array off the heap, at ten times the cost.
  const context = uint64Bytes(Number(BigInt.asUintN(48, id)));
  const memberPart = Number(id >> 48n);
  context[0] = memberPart >>> 8;
  context[1] = memberPart;
  return context;
}

/** The suffix of the ID in a context; -1 when it holds no ID. */
export function readContextId(context: Uint8Array): number {
  if (context.length !== 8) return -1;
  let suffix = 0;
  for (let at = 2; at < 8; at++) suffix = suffix * 256 + context[at]!;
  return suffix;
}
