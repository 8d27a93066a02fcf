/**
 * Batches linearizable reads into ReadIndex rounds: all reads that arrive during one round share the next (etcd
 * server/etcdserver/read). A round requests a read index from Raft, and finishes when this member has applied that
 * index. The request is resent every 500 ms, at the first commit of a term, and when the leader changes. The round
 * fails with Timeout after the request timeout.
 * DIVERGES: etcd fails the round with LeaderChanged when the leader changes (ADR 0033).
 *
 * This class does no I/O. Its owner calls `takeRequest()` and passes the request to Raft.
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { uint64Bytes } from "../../../base/uint64.ts";
import type { RequestCall } from "./pending-requests.ts";

/**
 * Called once per read. `error` is undefined if the read may now be served from the applied state, and also if the
 * client's call was cancelled.
 */
export type ReadWaiter = (error: EtcdError | undefined) => void;

interface WaitingRead {
  readonly waiter: ReadWaiter;
  readonly call: RequestCall | undefined;
}

/** A ReadIndex request is resent after this long without a response. */
export const RETRY_MS = 500;

export interface ReadIndexCounters {
  slowReadIndexes: number;
  readIndexesFailed: number;
}

export class ReadIndexRounds {
  readonly #timeoutMs: number;
  readonly #nextId: () => number;
  readonly counters: ReadIndexCounters = { slowReadIndexes: 0, readIndexesFailed: 0 };
  /** Reads that wait for the next round. */
  #queued: WaitingRead[] = [];
  /** The reads of the current round. */
  #current: WaitingRead[] = [];
  #requestIds = new Set<number>();
  /** True if a ReadIndex request must be sent or resent. */
  #mustSend = false;
  #startMs = 0;
  #sentMs = 0;
  /** The index that must be applied before the round finishes, or -1 until Raft has responded. */
  #confirmedIndex = -1;

  constructor(options: { timeoutMs: number; nextId: () => number }) {
    this.#timeoutMs = options.timeoutMs;
    this.#nextId = options.nextId;
  }

  get idle(): boolean {
    return this.#queued.length === 0 && this.#current.length === 0;
  }

  add(waiter: ReadWaiter, call?: RequestCall): void {
    this.#queued.push({ waiter, call });
  }

  /**
   * Starts a round if one is due. Returns the ID of the ReadIndex request to send, or -1 if there is nothing to send.
   */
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

  /** Records Raft's ReadIndex response. Returns false for a response to an older round, which is counted as slow. */
  confirm(id: number, index: number): boolean {
    if (this.#current.length === 0 || this.#confirmedIndex >= 0) return true;
    if (!this.#requestIds.has(id)) {
      this.counters.slowReadIndexes++;
      return false;
    }
    this.#confirmedIndex = index;
    return true;
  }

  /**
   * Finishes the round if its index is applied. Returns true if reads were released, in which case a new round may be
   * due.
   */
  applied(appliedIndex: number): boolean {
    if (this.#confirmedIndex < 0 || appliedIndex < this.#confirmedIndex) return false;
    this.#finish(undefined);
    return true;
  }

  /** Marks the request for resending, since no response can be expected from the old leader. */
  leaderChanged(): void {
    if (this.#current.length === 0 || this.#confirmedIndex >= 0) return;
    this.counters.readIndexesFailed++;
    this.#mustSend = true;
  }

  firstCommitInTerm(): void {
    if (this.#current.length > 0 && this.#confirmedIndex < 0) this.#mustSend = true;
  }

  /**
   * Retries or times out the current round if that is due, and returns which it did. The owner should then call
   * `takeRequest()`.
   *
   * Once a round has its read index, it waits for the entries without a timeout, but only while there is a leader.
   * DIVERGES: if a member is partitioned after it got the read index, etcd's reads wait until it reconnects.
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
   * Releases the reads whose calls were cancelled. While the disk is stalled no round finishes, and reads would pile
   * up.
   */
  dropCancelled(): void {
    const cancelled: WaitingRead[] = [];
    const isWanted = (read: WaitingRead): boolean => {
      if (read.call?.cancelled !== true) return true;
      cancelled.push(read);
      return false;
    };
    this.#queued = this.#queued.filter(isWanted);
    // Keep the first read, so that the round stays active: Raft's response is still to come.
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
 * Encodes a request ID as the 8-byte context of a ReadIndex request, as etcd does. The member ID prefix matters to a
 * leader running etcd 3.6 or older, which identifies reads by the context alone. Given two equal contexts, such a
 * leader drops the second read, or confirms it with late heartbeat responses that were meant for the first.
 */
export function readContext(id: bigint): Uint8Array {
  // Avoid DataView and subarray, here and in `readContextId`: they make V8 move a small array off the heap, at ten
  // times the cost.
  const context = uint64Bytes(Number(BigInt.asUintN(48, id)));
  const memberPart = Number(id >> 48n);
  context[0] = memberPart >>> 8;
  context[1] = memberPart;
  return context;
}

/** Returns the low 48 bits of the request ID in a ReadIndex context, or -1 if the context holds no ID. */
export function readContextId(context: Uint8Array): number {
  if (context.length !== 8) return -1;
  let suffix = 0;
  for (let at = 2; at < 8; at++) suffix = suffix * 256 + context[at]!;
  return suffix;
}
