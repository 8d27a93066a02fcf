/**
 * Accounts for the memory that a server holds for its clients, and keeps it within the available memory.
 *
 *     ClientMemory  <-  MemoryAccount of a connection  <-  Charge of a call
 *
 * - *Lasting* (long-lived) bytes belong to connections, open streams and watches. At their limit, new ones are
 *   rejected. No connection is closed because of them.
 * - Bytes *in transit* belong to requests and responses. When they near their limit, memory is *tight*: large reads
 *   wait, large requests are rejected, and connections of stalled clients are closed. Above the limit, the connections
 *   that hold the most are closed (evicted).
 *
 * DIVERGES: etcd has no such limit (ADR 0053). Source: client eviction in Redis (`maxmemory-clients`).
 *
 * Invariants:
 * - The bytes in transit are the sum over the open accounts, except that bytes queued for several clients count once.
 * - Requests that no handler has seen yet (*arriving* bytes) count only in part. Other bytes in transit leave
 *   copies for the garbage collector, but these leave few.
 * - The largest response does not count against the limit for bytes in transit, up to a limit of its own.
 * - Eviction is never synchronous with the operation that exceeds the limit.
 */
import { Fifo } from "../../../base/collections/fifo.ts";
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";
import { type Evictable, type LastingKind, MemoryAccount, type Newcomer, partBytes } from "./memory-account.ts";
import { TLS_RECORD_BYTES } from "./tls-write-buffer.ts";

/** Memory is tight above this fraction of the limit for bytes in transit. */
const TIGHT_SHARE = 5 / 8;
/** Above this fraction, even a large request that is partly received is rejected. */
const FULL_SHARE = 7 / 8;
/**
 * The fraction of the limit for long-lived bytes up to which each kind of newcomer is admitted. "any" is a new watch or
 * stream of a client that already has very many. It must leave memory free for the watches and streams of other clients
 * ("modest") and for new connections. Those in turn leave memory free for health probes and operators (`guests.ts`).
 */
const ADMITTED_SHARES: Readonly<Record<Newcomer, number>> = { any: 15 / 16, modest: 31 / 32, connection: 31 / 32 };
/** The fraction of the limit for long-lived bytes that large TLS write buffers may use (`tls-write-buffer.ts`). */
const LARGE_TLS_SHARE = 1 / 8;
/** The TLS write size (one page) if there is not enough free memory for a full TLS record per connection. */
const SMALL_TLS_WRITE_BYTES = 4096;
const TURNOVER_BYTES = 2 << 20;
const STALL_CHECK_MS = 500;
const EVICTION_LOG_INTERVAL_MS = 1000;
const REFUSAL_LOG_INTERVAL_MS = 60_000;

export interface ClientMemoryLimits {
  readonly lastingBytesMax: number;
  /** The limit for bytes in transit, given the current number of long-lived bytes. */
  transitBytesMax(lastingBytes: number): number;
  /** A higher limit that applies if all bytes in transit are requests that no handler has seen yet. */
  arrivingBytesMax?(lastingBytes: number): number;
  /** How many bytes of the largest response are exempt from the limit for bytes in transit. */
  readonly exemptResponseBytesMax: number;
}

export const UNLIMITED: ClientMemoryLimits = {
  lastingBytesMax: Number.POSITIVE_INFINITY,
  transitBytesMax: () => Number.POSITIVE_INFINITY,
  exemptResponseBytesMax: 0,
};

export class ClientMemory {
  /** The number of connections closed for lack of memory. */
  evictions: number;
  /** How often a connection, a call or a watch was rejected or delayed. */
  refusals: number;
  /**
   * Called each time a few more megabytes of requests and responses have passed through, because they leave garbage to
   * collect.
   */
  onTurnover: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #accounts: TransientSet<MemoryAccount>;
  /** Reference counts: the number of send queues that hold each buffer. */
  readonly #parts: TransientMap<Uint8Array, number>;
  readonly #lasting: Record<LastingKind, number>;
  /** Callbacks of the reads that resume when memory is no longer tight. */
  readonly #waiting: Fifo<() => void>;
  #limits: ClientMemoryLimits;
  /**
   * The unused part of the memory that is reserved for each admitted connection's first streams and watches
   * (`FIRST_BYTES` in memory-account.ts).
   */
  #reservedBytes: number;
  #turnoverBytes: number;
  #transitBytes: number;
  #transitBytesMax: number;
  /**
   * `#arrivingBytes` are the bytes in transit that no handler has seen yet. `#arrivingDiscount` is the fraction of them
   * that does not count against the limit.
   */
  #arrivingBytes: number;
  #arrivingDiscount: number;
  #largeTlsBytes: number;
  /**
   * The bytes that do not count against the limit because they may belong to the largest response. The value rises to
   * the size of each larger response, up to `exemptResponseBytesMax`. It falls only when fewer bytes than that are in
   * transit, not counting arriving bytes.
   */
  #responseBytes: number;
  #isEvictionDue: boolean;
  #isReleaseDue: boolean;
  #stallCheck: Timer | undefined;
  #evictionLogMutedUntilMs: number;
  #refusalLogMutedUntilMs: number;

  constructor(limits: ClientMemoryLimits, dependencies: { readonly clock: Clock; readonly logger: Logger }) {
    this.evictions = 0;
    this.refusals = 0;
    this.onTurnover = undefined;
    this.#turnoverBytes = 0;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
    this.#accounts = new TransientSet();
    this.#parts = new TransientMap();
    this.#lasting = { connections: 0, streams: 0, watches: 0 };
    this.#waiting = new Fifo();
    this.#limits = limits;
    this.#reservedBytes = 0;
    this.#transitBytes = 0;
    this.#transitBytesMax = limits.transitBytesMax(0);
    this.#arrivingBytes = 0;
    this.#arrivingDiscount = 0;
    this.#largeTlsBytes = 0;
    this.#responseBytes = 0;
    this.#isEvictionDue = false;
    this.#isReleaseDue = false;
    this.#stallCheck = undefined;
    this.#evictionLogMutedUntilMs = Number.NEGATIVE_INFINITY;
    this.#refusalLogMutedUntilMs = Number.NEGATIVE_INFINITY;
    this.resize(limits);
  }

  /** Applies new limits after the amount of free memory has changed. */
  resize(limits: ClientMemoryLimits): void {
    this.#limits = limits;
    this.#transitBytesMax = limits.transitBytesMax(this.lastingBytes);
    const arrivingBytesMax = limits.arrivingBytesMax?.(this.lastingBytes) ?? 0;
    this.#arrivingDiscount =
      arrivingBytesMax > this.#transitBytesMax ? 1 - this.#transitBytesMax / arrivingBytesMax : 0;
  }

  get lasting(): Readonly<Record<LastingKind, number>> {
    return this.#lasting;
  }

  get lastingBytes(): number {
    const { connections, streams, watches } = this.#lasting;
    return connections + streams + watches + Math.max(0, this.#reservedBytes);
  }

  get lastingBytesMax(): number {
    return this.#limits.lastingBytesMax;
  }

  get transitBytes(): number {
    return this.#transitBytes;
  }

  get transitBytesMax(): number {
    return this.#transitBytesMax;
  }

  /** True if work should be delayed or rejected wherever that does no harm. */
  get isTight(): boolean {
    return this.#isAbove(TIGHT_SHARE);
  }

  /** True if memory is so nearly used up that evictions are imminent. */
  get isFull(): boolean {
    return this.#isAbove(FULL_SHARE);
  }

  #isAbove(share: number): boolean {
    const uncountedBytes = this.#responseBytes + this.#arrivingDiscount * this.#arrivingBytes;
    return this.#transitBytes - uncountedBytes > share * this.#transitBytesMax;
  }

  /** The size to which a TLS connection's write buffer may currently grow. */
  get tlsWriteBytesMax(): number {
    if (this.#largeTlsBytes < LARGE_TLS_SHARE * this.#limits.lastingBytesMax) return Number.POSITIVE_INFINITY;
    // The factor of 2 below allows for garbage: besides the retained buffer, a write leaves about as many bytes again
    // for the garbage collector.
    const freeBytes = this.#limits.arrivingBytesMax?.(this.lastingBytes) ?? this.#transitBytesMax;
    return 2 * TLS_RECORD_BYTES * this.#accounts.size <= freeBytes ? TLS_RECORD_BYTES : SMALL_TLS_WRITE_BYTES;
  }

  /** Opens a connection's account. The caller must close the account when the connection closes. */
  open(connection: Evictable): MemoryAccount {
    const account = new MemoryAccount(this, connection);
    this.#accounts.add(account);
    return account;
  }

  /** Whether there is memory for a new connection, stream or watch. If not, a refusal is counted and logged. */
  admits(newcomer: Newcomer, remoteAddress: string): boolean {
    if (this.lastingBytes < ADMITTED_SHARES[newcomer] * this.#limits.lastingBytesMax) return true;
    this.refused(newcomer === "connection" ? "connections" : "watches and streams", remoteAddress);
    return false;
  }

  refused(what: string, remoteAddress: string): void {
    this.refusals++;
    const nowMs = this.#clock.now();
    if (nowMs < this.#refusalLogMutedUntilMs) return;
    this.#refusalLogMutedUntilMs = nowMs + REFUSAL_LOG_INTERVAL_MS;
    this.#logger.warn(`clients have used up the free memory; new ${what} must wait`, {
      "remote-addr": remoteAddress,
      "watch-bytes": this.#lasting.watches,
      "connection-bytes": this.#lasting.connections + this.#lasting.streams,
      "request-and-response-bytes": this.#transitBytes,
      "refusals-total": this.refusals,
      "next-step": "raise the memory limit, or fix a client that leaks watches or connections",
    });
  }

  /**
   * Calls `resume` in a later event-loop iteration, when memory is no longer tight. One waiter also resumes at each
   * periodic check for stalled clients, even if memory is still tight.
   */
  whenNotTight(resume: () => void): void {
    this.#waiting.push(resume);
    this.#scheduleRelease();
  }

  addLasting(kind: LastingKind, bytes: number): void {
    this.#lasting[kind] += bytes;
    this.resize(this.#limits);
  }

  /** Adjusts the memory reserved for connections' first streams and watches. `bytes` may be negative. */
  reserve(bytes: number): void {
    this.#reservedBytes += bytes;
  }

  // ---- called by MemoryAccount --------------------------------------------------------------------------------------

  add(bytes: number): void {
    this.#transitBytes += bytes;
    if (bytes > 0 && (this.#turnoverBytes += bytes) >= TURNOVER_BYTES) {
      this.#turnoverBytes = 0;
      this.onTurnover?.();
    }
    this.#responseBytes = Math.min(this.#responseBytes, this.#transitBytes - this.#arrivingBytes);
    if (this.isTight) this.#onTight();
    else if (this.#waiting.length > 0) this.#scheduleRelease();
  }

  /** Adjusts how many of the bytes in transit are requests that no handler has seen yet. `bytes` may be negative. */
  markArriving(bytes: number): void {
    this.#arrivingBytes += bytes;
    if (bytes < 0 && this.isTight) this.#onTight();
  }

  addLargeTlsBuffers(bytes: number): void {
    this.#largeTlsBytes += bytes;
  }

  retain(part: Uint8Array): void {
    const queues = this.#parts.get(part) ?? 0;
    this.#parts.set(part, queues + 1);
    if (queues === 0) this.add(partBytes(part));
  }

  release(part: Uint8Array): void {
    const queues = this.#parts.get(part)!;
    if (queues > 1) this.#parts.set(part, queues - 1);
    else {
      this.#parts.take(part);
      this.add(-partBytes(part));
    }
  }

  /** Records that this many of the bytes in transit belong to a single response. */
  sawResponse(bytes: number): void {
    if (bytes > this.#responseBytes)
      this.#responseBytes = Math.min(bytes, this.#transitBytes, this.#limits.exemptResponseBytesMax);
  }

  closed(account: MemoryAccount): void {
    this.#accounts.delete(account);
    if (this.#accounts.size > 0) return;
    this.#stallCheck?.cancel();
    this.#stallCheck = undefined;
  }

  // ---- when memory is tight -----------------------------------------------------------------------------------------

  #onTight(): void {
    this.#watchStalls();
    if (this.#isEvictionDue || !this.#isAbove(1)) return;
    this.#isEvictionDue = true;
    this.#clock.nextTurn(() => {
      if (this.#isAbove(1)) this.#evict([...this.#accounts], 1, "the connection that holds the most");
      this.#isEvictionDue = false;
    });
  }

  #watchStalls(): void {
    this.#stallCheck ??= this.#clock.setTimer(0, () => this.#checkStalls(true));
  }

  #checkStalls(isFirstCheck: boolean): void {
    if (!isFirstCheck && !this.isTight && this.#waiting.length === 0) {
      this.#stallCheck = undefined;
      return;
    }
    this.#stallCheck = this.#clock.setTimer(STALL_CHECK_MS, () => this.#checkStalls(false));
    const stalled = [...this.#accounts].filter((account) => account.checkStall(this.#clock.now(), isFirstCheck));
    // Evict to well below the threshold. Otherwise each large response would make memory tight again.
    this.#evict(stalled, TIGHT_SHARE / 2, "a connection that does not read or finish its requests");
    if (!isFirstCheck) this.#waiting.shift()?.();
  }

  /** Resumes one waiting read per event-loop iteration, because its response may make memory tight again. */
  #scheduleRelease(): void {
    if (this.isTight) this.#watchStalls();
    if (this.isTight || this.#isReleaseDue || this.#waiting.length === 0) return;
    this.#isReleaseDue = true;
    this.#clock.nextTurn(() => {
      this.#isReleaseDue = false;
      if (!this.isTight) this.#waiting.shift()?.();
      this.#scheduleRelease();
    });
  }

  /** Closes the connections that hold the most memory, until the bytes in transit are within `share` of their limit. */
  #evict(accounts: readonly MemoryAccount[], share: number, victim: string): void {
    const weighed = accounts.map((account) => ({ account, weight: account.weigh() }));
    for (const { account } of weighed.sort((a, b) => b.weight - a.weight)) {
      if (!this.#isAbove(share)) break;
      this.evictions++;
      this.#logEviction(account, victim);
      account.close();
      account.connection.evict();
    }
  }

  #logEviction({ connection, bytes }: MemoryAccount, victim: string): void {
    const nowMs = this.#clock.now();
    if (nowMs < this.#evictionLogMutedUntilMs) return;
    this.#evictionLogMutedUntilMs = nowMs + EVICTION_LOG_INTERVAL_MS;
    this.#logger.warn(`clients hold too much memory; closing ${victim}`, {
      "remote-addr": connection.remoteAddress,
      "connection-bytes": bytes,
      "all-connections-bytes": this.#transitBytes,
      "limit-bytes": this.#transitBytesMax,
      "closed-connections-total": this.evictions,
    });
  }
}
