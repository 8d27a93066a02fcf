/**
 * Accounts for the memory that a server holds for its clients, and keeps it within the available memory.
 *
 *     ClientMemory  <-  MemoryAccount of a connection  <-  Charge of a call
 *
 * - *Lasting* (long-lived) bytes belong to connections, open streams and watches. At their limit, new ones are
 *   rejected.
 * - Bytes *in transit* belong to requests and responses. When they near their limit, memory is *tight*: large reads
 *   wait, large requests are rejected, and connections of stalled clients are closed. Above the limit, the connections
 *   that hold the most are closed (evicted).
 *
 * Both limits are estimates, lowered to what the measured size of the process allows (`measured-memory.ts`). If the
 * process still grows towards the size at which it is killed, connections are closed whatever they hold.
 *
 * DIVERGES: etcd has no such limit (ADR 0053). Source: client eviction in Redis (`maxmemory-clients`).
 *
 * Invariants:
 * - The bytes in transit are the sum over the open accounts, except that bytes queued for several clients count once.
 * - Requests that no handler has seen yet (*arriving* bytes) count only in part. Other bytes in transit leave
 *   copies for the garbage collector, but these leave few.
 * - The largest response does not count against the limit for bytes in transit, up to a limit of its own, while
 *   the process has spare memory.
 * - Eviction is never synchronous with the operation that exceeds the limit.
 */
import { Fifo } from "../../base/collections/fifo.ts";
import { TransientMap } from "../../base/collections/transient-map.ts";
import { TransientSet } from "../../base/collections/transient-set.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import type { ProcessMemory } from "../../base/io/process-memory.ts";
import { type Measurement, MemoryMeter, TRANSIT_COST, UNMEASURED } from "./measured-memory.ts";
import {
  type Evictable,
  FIRST_BYTES,
  type LastingKind,
  MemoryAccount,
  type Newcomer,
  partBytes,
} from "./memory-account.ts";
import { TLS_RECORD_BYTES } from "./tls-write-buffer.ts";

/** Memory is tight above this fraction of the limit for bytes in transit. */
const TIGHT_SHARE = 5 / 8;
/** Above this fraction, even a large request that is partly received is rejected. */
const FULL_SHARE = 7 / 8;
/**
 * A client that already has very many watches or streams (the newcomer "any") gets more only up to this fraction of the
 * limit for long-lived bytes. The rest is for other clients.
 */
const LARGE_CLIENT_SHARE = 15 / 16;
/** The fraction of the limit for long-lived bytes that large TLS write buffers may use (`tls-write-buffer.ts`). */
const LARGE_TLS_SHARE = 1 / 8;
/** The TLS write size (one page) if there is not enough free memory for a full TLS record per connection. */
const SMALL_TLS_WRITE_BYTES = 4096;
/** A newcomer is refused only by a measurement that is at most this old. */
const MEASUREMENT_AGE_MS_MAX = 100;
/** How much of its traffic a connection may be keeping in buffers that nobody counts. */
const KEPT_BYTES_MAX = 256 << 10;
const STALL_CHECK_MS = 500;
const EVICTION_LOG_INTERVAL_MS = 1000;
const REFUSAL_LOG_INTERVAL_MS = 60_000;

export interface ClientMemoryLimits {
  readonly lastingBytesMax: number;
  /** The limit for bytes in transit, given the current number of long-lived bytes. */
  transitBytesMax(lastingBytes: number): number;
  /** A higher limit that applies if all bytes in transit are requests that no handler has seen yet. */
  arrivingBytesMax?(lastingBytes: number): number;
  /** A measurement does not lower the limit for bytes in transit below this, so that the largest request fits. */
  readonly transitBytesMin: number;
  /** How many bytes of the largest response are exempt from the limit for bytes in transit. */
  readonly exemptResponseBytesMax: number;
}

export const UNLIMITED: ClientMemoryLimits = {
  lastingBytesMax: Number.POSITIVE_INFINITY,
  transitBytesMax: () => Number.POSITIVE_INFINITY,
  transitBytesMin: 0,
  exemptResponseBytesMax: 0,
};

export class ClientMemory {
  /** The number of connections closed for lack of memory. */
  evictions = 0;
  /** How often a connection, a call or a watch was rejected or delayed. */
  refusals = 0;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #accounts = new TransientSet<MemoryAccount>();
  /** Reference counts: the number of send queues that hold each buffer. */
  readonly #parts = new TransientMap<Uint8Array, number>();
  readonly #lasting: Record<LastingKind, number> = { connections: 0, streams: 0, watches: 0 };
  /** Callbacks of the reads that resume when memory is no longer tight. */
  readonly #waiting = new Fifo<() => void>();
  #limits: ClientMemoryLimits;
  #meter: MemoryMeter | undefined;
  #measured: Measurement = UNMEASURED;
  #refusalMeasuredMs = Number.NEGATIVE_INFINITY;
  /**
   * The unused part of the memory that is reserved for each admitted connection's first streams and watches
   * (`FIRST_BYTES` in memory-account.ts).
   */
  #reservedBytes = 0;
  #turnoverBytes = 0;
  #transitBytes = 0;
  #transitBytesMax: number;
  /**
   * `#arrivingBytes` are the bytes in transit that no handler has seen yet. `#arrivingDiscount` is the fraction of them
   * that does not count against the limit.
   */
  #arrivingBytes = 0;
  #arrivingDiscount = 0;
  #largeTlsBytes = 0;
  /**
   * The bytes that do not count against the limit because they may belong to the largest response. The value rises to
   * the size of each larger response, up to `exemptResponseBytesMax`. It falls only when fewer bytes than that are in
   * transit, not counting arriving bytes.
   */
  #responseBytes = 0;
  #isEvictionDue = false;
  #isReleaseDue = false;
  #stallCheck: Timer | undefined;
  #evictionLogMutedUntilMs = Number.NEGATIVE_INFINITY;
  #refusalLogMutedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(limits: ClientMemoryLimits, dependencies: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
    this.#limits = limits;
    this.#transitBytesMax = limits.transitBytesMax(0);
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

  /** From now on, the size of `process` limits clients too. */
  measureWith(process: ProcessMemory): void {
    this.#meter = new MemoryMeter(process, this.#clock);
    this.measure();
  }

  /** Measures the process. Call it about once a second, because memory also comes and goes without clients. */
  measure(): void {
    this.#measure((measured) => this.#isAboveMeasured(TIGHT_SHARE, measured));
  }

  #measure(affectsClient: (measured: Measurement) => boolean): void {
    if (this.#meter === undefined) return;
    const { connections, streams, watches } = this.#lasting;
    const lastingBytes = connections + streams + watches;
    const counted = { lastingBytes, transitBytes: this.#transitBytes, connections: this.#accounts.size };
    this.#measured = this.#meter.measure(counted, affectsClient);
    this.#turnoverBytes = 0;
    const { excessBytes } = this.#measured;
    if (excessBytes > 0) this.#clock.nextTurn(() => this.#shed(excessBytes));
    if (this.isTight) this.#onTight();
  }

  get lasting(): Readonly<Record<LastingKind, number>> {
    return this.#lasting;
  }

  get lastingBytes(): number {
    const { connections, streams, watches } = this.#lasting;
    return connections + streams + watches + Math.max(0, this.#reservedBytes);
  }

  get lastingBytesMax(): number {
    return Math.min(this.#limits.lastingBytesMax, this.#measured.lastingBytesMax);
  }

  get transitBytes(): number {
    return this.#transitBytes;
  }

  get transitBytesMax(): number {
    return Math.min(this.#transitBytesMax, Math.max(this.#measured.transitBytesMax, this.#limits.transitBytesMin));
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
    if (this.#transitBytes - uncountedBytes > share * this.#transitBytesMax) return true;
    return this.#isAboveMeasured(share, this.#measured);
  }

  #isAboveMeasured(share: number, { spareBytes, transitBytesMax }: Measurement): boolean {
    const exemptBytes = spareBytes > 0 ? this.#responseBytes : 0;
    const bytesMax = Math.max(transitBytesMax - exemptBytes, spareBytes / TRANSIT_COST, this.#limits.transitBytesMin);
    return this.#transitBytes - exemptBytes > share * bytesMax;
  }

  /** The size to which a TLS connection's write buffer may currently grow. */
  get tlsWriteBytesMax(): number {
    if (this.#largeTlsBytes < LARGE_TLS_SHARE * this.lastingBytesMax) return Number.POSITIVE_INFINITY;
    // The factor of 2 below allows for garbage: besides the retained buffer, a write leaves about as many bytes again
    // for the garbage collector.
    const freeBytes = this.#limits.arrivingBytesMax?.(this.lastingBytes) ?? this.#transitBytesMax;
    const fits = 2 * TLS_RECORD_BYTES * this.#accounts.size <= Math.min(freeBytes, this.#measured.spareBytes);
    return fits ? TLS_RECORD_BYTES : SMALL_TLS_WRITE_BYTES;
  }

  /** Opens a connection's account. The caller must close the account when the connection closes. */
  open(connection: Evictable): MemoryAccount {
    const account = new MemoryAccount(this, connection);
    this.#accounts.add(account);
    return account;
  }

  /** Whether there is memory for a new connection, stream or watch. If not, a refusal is counted and logged. */
  admits(newcomer: Newcomer, remoteAddress: string): boolean {
    const share = newcomer === "any" ? LARGE_CLIENT_SHARE : 1;
    const neededBytes = this.lastingBytes / share;
    if (neededBytes < this.lastingBytesMax) return true;
    const isOnlyMeasured = neededBytes < this.#limits.lastingBytesMax;
    if (isOnlyMeasured && this.#clock.now() - this.#refusalMeasuredMs > MEASUREMENT_AGE_MS_MAX) {
      this.#measure(({ lastingBytesMax }) => neededBytes >= lastingBytesMax);
      this.#refusalMeasuredMs = this.#clock.now();
      if (neededBytes < this.lastingBytesMax) return true;
    }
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
   * Calls `resume` in a later turn, when memory is no longer tight. One waiter also resumes at each periodic check for
   * stalled clients, even if memory is still tight.
   */
  whenNotTight(resume: () => void): void {
    this.#waiting.push(resume);
    this.#scheduleRelease();
  }

  addLasting(kind: LastingKind, bytes: number): void {
    this.#lasting[kind] += bytes;
    this.resize(this.#limits);
    this.#turnOver(bytes);
  }

  #turnOver(bytes: number): void {
    if (bytes > 0 && (this.#turnoverBytes += bytes) >= this.#measured.validBytes) this.measure();
  }

  /** Adjusts the memory reserved for connections' first streams and watches. `bytes` may be negative. */
  reserve(bytes: number): void {
    this.#reservedBytes += bytes;
  }

  // ---- called by MemoryAccount --------------------------------------------------------------------------------------

  add(bytes: number): void {
    this.#transitBytes += bytes;
    this.#turnOver(bytes);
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

  /** Resumes one waiting read per turn, because its response may make memory tight again. */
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
      this.#close(account, victim);
    }
  }

  /**
   * The last resort, when the process has outgrown its limit although clients were refused. The cost may be one that
   * no account shows, so a connection is also suspected of keeping buffers from its traffic.
   */
  #shed(excessBytes: number): void {
    const weighed = [...this.#accounts].map((account) => {
      const keptBytes = Math.min(account.connection.progress().movedBytes, KEPT_BYTES_MAX);
      return { account, weight: account.lastingBytes + keptBytes };
    });
    let leftBytes = excessBytes;
    for (const { account, weight } of weighed.sort((a, b) => b.weight - a.weight)) {
      if (leftBytes <= 0) break;
      leftBytes -= Math.max(weight, FIRST_BYTES);
      this.#close(account, "a connection, because the process is at its memory limit");
    }
  }

  #close(account: MemoryAccount, victim: string): void {
    this.evictions++;
    this.#logEviction(account, victim);
    account.close();
    account.connection.evict();
  }

  #logEviction({ connection, bytes }: MemoryAccount, victim: string): void {
    const nowMs = this.#clock.now();
    if (nowMs < this.#evictionLogMutedUntilMs) return;
    this.#evictionLogMutedUntilMs = nowMs + EVICTION_LOG_INTERVAL_MS;
    this.#logger.warn(`clients hold too much memory; closing ${victim}`, {
      "remote-addr": connection.remoteAddress,
      "connection-bytes": bytes,
      "all-connections-bytes": this.#transitBytes,
      "limit-bytes": this.transitBytesMax,
      "closed-connections-total": this.evictions,
    });
  }
}
