/**
 * What a server holds in memory for its clients, and what it does when that fills its free memory.
 *
 *     ClientMemory  <-  MemoryAccount of a connection  <-  Charge of a call
 *
 * - *Lasting* bytes are those of connections, open streams and watches. At their bound, new ones are not admitted.
 *   Nobody is closed for them.
 * - Bytes *in transit* are those of requests and responses. When they are tight, large reads wait, large requests are
 *   refused, and connections whose clients take nothing are closed. Beyond their bound, those that hold most are.
 *
 * DIVERGES: etcd has no such bound (ADR 0053). Source: client eviction in Redis (`maxmemory-clients`).
 *
 * Invariants:
 * - The bytes in transit are those of the open accounts, except that bytes which wait for several clients count once.
 * - Requests that arrive, or wait for their turn, fill the bound more slowly than other bytes: they leave no garbage.
 * - The largest answer comes on top of their bound, up to a limit of its own.
 * - Nobody is evicted within the call that exceeds the bound.
 */
import { Fifo } from "../../../base/collections/fifo.ts";
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";
import { type Evictable, type LastingKind, MemoryAccount, type Newcomer, partBytes } from "./memory-account.ts";
import { TLS_RECORD_BYTES } from "./tls-write-buffer.ts";

/** From this share of the bound for bytes in transit on, memory is tight. */
const TIGHT_SHARE = 5 / 8;
/** From this one on, a large request that has begun to arrive is refused too. */
const FULL_SHARE = 7 / 8;
/**
 * Of the bound for lasting bytes. A client with very many watches leaves a reserve for the watches and streams of
 * others, and those leave one for guests (`../server/guests.ts`).
 */
const ADMITTED_SHARES: Readonly<Record<Newcomer, number>> = { any: 15 / 16, modest: 31 / 32, connection: 31 / 32 };
/** Of the same bound, for what TLS keeps of large writes (`tls-write-buffer.ts`). */
const LARGE_TLS_SHARE = 1 / 8;
/** One page, where the free memory does not hold a full record for each connection. */
const SMALL_TLS_WRITE_BYTES = 4096;
const TURNOVER_BYTES = 2 << 20;
const STALL_CHECK_MS = 500;
const EVICTION_TOLD_EVERY_MS = 1000;
const REFUSAL_TOLD_EVERY_MS = 60_000;

export interface ClientMemoryLimits {
  readonly lastingBytesMax: number;
  /** The bound for bytes in transit beside so many lasting ones. */
  transitBytesMax(lastingBytes: number): number;
  /** The same if all of them are requests that no handler has seen yet, where that is more. */
  arrivingBytesMax?(lastingBytes: number): number;
  /** How much of the largest answer does not count against that. */
  readonly answerBytesMax: number;
}

export const UNLIMITED: ClientMemoryLimits = {
  lastingBytesMax: Number.POSITIVE_INFINITY,
  transitBytesMax: () => Number.POSITIVE_INFINITY,
  answerBytesMax: 0,
};

export class ClientMemory {
  /** Connections that were closed for want of memory. */
  evictions: number;
  /** Times that a connection, a call or a watch was refused or put off. */
  refusals: number;
  /** Called after every few megabytes that were in transit: they leave garbage. */
  onTurnover: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #accounts: TransientSet<MemoryAccount>;
  /** In how many queues each waits. */
  readonly #parts: TransientMap<Uint8Array, number>;
  readonly #lasting: Record<LastingKind, number>;
  /** Reads that go on when memory is no longer tight. */
  readonly #waiting: Fifo<() => void>;
  #limits: ClientMemoryLimits;
  /** What admitted connections have not used yet of their first bytes. */
  #promisedBytes: number;
  #turnoverBytes: number;
  #transitBytes: number;
  #transitBytesMax: number;
  /** Of the bytes in transit, and the share of each that does not count against their bound. */
  #arrivingBytes: number;
  #arrivingDiscount: number;
  #largeTlsBytes: number;
  /**
   * What does not count: at least the largest answer that is held, within its limit, and at most all but arriving
   * requests.
   */
  #answerBytes: number;
  #isEvictionDue: boolean;
  #isReleaseDue: boolean;
  #stallCheck: Timer | undefined;
  #evictionToldUntilMs: number;
  #refusalToldUntilMs: number;

  constructor(limits: ClientMemoryLimits, outside: { readonly clock: Clock; readonly logger: Logger }) {
    this.evictions = 0;
    this.refusals = 0;
    this.onTurnover = undefined;
    this.#turnoverBytes = 0;
    this.#clock = outside.clock;
    this.#logger = outside.logger;
    this.#accounts = new TransientSet();
    this.#parts = new TransientMap();
    this.#lasting = { connections: 0, streams: 0, watches: 0 };
    this.#waiting = new Fifo();
    this.#limits = limits;
    this.#promisedBytes = 0;
    this.#transitBytes = 0;
    this.#transitBytesMax = limits.transitBytesMax(0);
    this.#arrivingBytes = 0;
    this.#arrivingDiscount = 0;
    this.#largeTlsBytes = 0;
    this.#answerBytes = 0;
    this.#isEvictionDue = false;
    this.#isReleaseDue = false;
    this.#stallCheck = undefined;
    this.#evictionToldUntilMs = Number.NEGATIVE_INFINITY;
    this.#refusalToldUntilMs = Number.NEGATIVE_INFINITY;
    this.resize(limits);
  }

  /** The free memory has changed. */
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
    return connections + streams + watches + Math.max(0, this.#promisedBytes);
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

  /** What can wait, or be refused without harm, should. */
  get isTight(): boolean {
    return this.#isAbove(TIGHT_SHARE);
  }

  /** Evictions are near. */
  get isFull(): boolean {
    return this.#isAbove(FULL_SHARE);
  }

  #isAbove(share: number): boolean {
    const uncountedBytes = this.#answerBytes + this.#arrivingDiscount * this.#arrivingBytes;
    return this.#transitBytes - uncountedBytes > share * this.#transitBytesMax;
  }

  /** Up to which size the write buffer of a TLS connection may grow now. */
  get tlsWriteBytesMax(): number {
    if (this.#largeTlsBytes < LARGE_TLS_SHARE * this.#limits.lastingBytesMax) return Number.POSITIVE_INFINITY;
    // A write leaves about as much garbage as its buffer keeps.
    const roomBytes = this.#limits.arrivingBytesMax?.(this.lastingBytes) ?? this.#transitBytesMax;
    return 2 * TLS_RECORD_BYTES * this.#accounts.size <= roomBytes ? TLS_RECORD_BYTES : SMALL_TLS_WRITE_BYTES;
  }

  /** To be closed with its connection. */
  open(connection: Evictable): MemoryAccount {
    const account = new MemoryAccount(this, connection);
    this.#accounts.add(account);
    return account;
  }

  /** Whether there is memory for something new that lasts. If not, that counts as a refusal. */
  admits(newcomer: Newcomer, remoteAddress: string): boolean {
    if (this.lastingBytes < ADMITTED_SHARES[newcomer] * this.#limits.lastingBytesMax) return true;
    this.refused(newcomer === "connection" ? "connections" : "watches and streams", remoteAddress);
    return false;
  }

  refused(what: string, remoteAddress: string): void {
    this.refusals++;
    const nowMs = this.#clock.now();
    if (nowMs < this.#refusalToldUntilMs) return;
    this.#refusalToldUntilMs = nowMs + REFUSAL_TOLD_EVERY_MS;
    this.#logger.warn(`clients have used up the free memory; new ${what} must wait`, {
      "remote-addr": remoteAddress,
      "watch-bytes": this.#lasting.watches,
      "connection-bytes": this.#lasting.connections + this.#lasting.streams,
      "request-and-response-bytes": this.#transitBytes,
      "refusals-total": this.refusals,
      "next-step": "raise the memory limit, or fix a client that leaks watches or connections",
    });
  }

  /** Calls back in a later turn, when memory is no longer tight. At each check for stalls, one goes on anyway. */
  afterTightness(goOn: () => void): void {
    this.#waiting.push(goOn);
    this.#scheduleRelease();
  }

  addLasting(kind: LastingKind, bytes: number): void {
    this.#lasting[kind] += bytes;
    this.resize(this.#limits);
  }

  /** So many more bytes are set aside for the first streams and watches of connections, or fewer. */
  promise(bytes: number): void {
    this.#promisedBytes += bytes;
  }

  // ---- for accounts -------------------------------------------------------------------------------------------------

  add(bytes: number): void {
    this.#transitBytes += bytes;
    if (bytes > 0 && (this.#turnoverBytes += bytes) >= TURNOVER_BYTES) {
      this.#turnoverBytes = 0;
      this.onTurnover?.();
    }
    this.#answerBytes = Math.min(this.#answerBytes, this.#transitBytes - this.#arrivingBytes);
    if (this.isTight) this.#onTight();
    else if (this.#waiting.length > 0) this.#scheduleRelease();
  }

  /** So many more of the bytes in transit, or fewer, are requests that no handler has seen yet. */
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

  /** So many of the bytes that were added are one answer. */
  sawAnswer(bytes: number): void {
    if (bytes > this.#answerBytes) this.#answerBytes = Math.min(bytes, this.#transitBytes, this.#limits.answerBytesMax);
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
    // Well below the threshold: otherwise those that remain would make memory tight again with each large response.
    this.#evict(stalled, TIGHT_SHARE / 2, "a connection that does not read or finish its requests");
    if (!isFirstCheck) this.#waiting.shift()?.();
  }

  /** One in each turn, since its response may make memory tight again. */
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

  /** Closes those that hold most, until the bytes in transit are within that share of their bound. */
  #evict(accounts: readonly MemoryAccount[], share: number, whom: string): void {
    const weighed = accounts.map((account) => ({ account, weight: account.weigh() }));
    for (const { account } of weighed.sort((a, b) => b.weight - a.weight)) {
      if (!this.#isAbove(share)) break;
      this.evictions++;
      this.#tell(account, whom);
      account.close();
      account.connection.evict();
    }
  }

  #tell({ connection, bytes }: MemoryAccount, whom: string): void {
    const nowMs = this.#clock.now();
    if (nowMs < this.#evictionToldUntilMs) return;
    this.#evictionToldUntilMs = nowMs + EVICTION_TOLD_EVERY_MS;
    this.#logger.warn(`clients hold too much memory; closing ${whom}`, {
      "remote-addr": connection.remoteAddress,
      "connection-bytes": bytes,
      "all-connections-bytes": this.#transitBytes,
      "limit-bytes": this.#transitBytesMax,
      "closed-connections-total": this.evictions,
    });
  }
}
