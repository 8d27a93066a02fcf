/**
 * What a server holds in memory for its clients: open calls, requests that are arriving, watches, answers that have not left. When all of it exceeds a
 * budget, the connection that holds the most is closed.
 *
 *     ClientMemory  <-  MemoryAccount of a connection  <-  Charge of a call
 *
 * DIVERGES: etcd has no such bound (ADR 0053). Source: client eviction in Redis (`maxmemory-clients`).
 *
 * Invariants:
 * - The sum is that of the open accounts, except that bytes which wait for several clients count once.
 * - The largest answer comes on top of the budget, up to a limit of its own.
 * - Nobody is evicted within the call that exceeds the budget.
 */
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import type { Clock } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";

/** From this share of the budget on, memory is tight. */
const TIGHT_SHARE = 3 / 4;
/** An array and its place in a queue, beside its bytes: one of 45 bytes takes 290 on the heap. */
const PART_OVERHEAD_BYTES = 256;
const EVICTION_TOLD_EVERY_MS = 1000;

/** The connection of an account. */
export interface Evictable {
  readonly remoteAddress: string;
  /** Ends the connection, and gives up all parts that it retains before it returns. */
  evict(): void;
}

export interface ClientMemoryLimits {
  /** The budget. */
  readonly bytesMax: number;
  /** How much of the largest answer does not count against it. */
  readonly answerBytesMax: number;
}

export const UNLIMITED: ClientMemoryLimits = { bytesMax: Number.POSITIVE_INFINITY, answerBytesMax: 0 };

export class ClientMemory {
  readonly bytesMax: number;
  /** Connections that were closed for want of memory. */
  evictions: number;
  readonly #answerBytesMax: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #accounts: TransientSet<MemoryAccount>;
  /** In how many queues each waits. */
  readonly #parts: TransientMap<Uint8Array, number>;
  #bytes: number;
  /** What does not count: at least the largest answer that is held, within its limit, and at most all. */
  #answerBytes: number;
  #isEvictionDue: boolean;
  #toldUntilMs: number;

  constructor(
    { bytesMax, answerBytesMax }: ClientMemoryLimits,
    outside: { readonly clock: Clock; readonly logger: Logger },
  ) {
    this.bytesMax = bytesMax;
    this.evictions = 0;
    this.#answerBytesMax = answerBytesMax;
    this.#clock = outside.clock;
    this.#logger = outside.logger;
    this.#accounts = new TransientSet();
    this.#parts = new TransientMap();
    this.#bytes = 0;
    this.#answerBytes = 0;
    this.#isEvictionDue = false;
    this.#toldUntilMs = Number.NEGATIVE_INFINITY;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Evictions are near: what can be refused without harm should be. */
  get isTight(): boolean {
    return this.#bytes - this.#answerBytes > TIGHT_SHARE * this.bytesMax;
  }

  get #isExceeded(): boolean {
    return this.#bytes - this.#answerBytes > this.bytesMax;
  }

  /** To be closed with its connection. */
  open(connection: Evictable): MemoryAccount {
    const account = new MemoryAccount(this, connection);
    this.#accounts.add(account);
    return account;
  }

  // ---- for accounts ----------------------------------------------------------------------------------------------------

  add(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < this.#answerBytes) this.#answerBytes = this.#bytes;
    else if (this.#isExceeded && !this.#isEvictionDue) {
      this.#isEvictionDue = true;
      this.#clock.nextTurn(() => this.#evict());
    }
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
    if (bytes > this.#answerBytes) this.#answerBytes = Math.min(bytes, this.#bytes, this.#answerBytesMax);
  }

  closed(account: MemoryAccount): void {
    this.#accounts.delete(account);
  }

  #evict(): void {
    const weighed = this.#isExceeded
      ? [...this.#accounts].map((account) => ({ account, weight: account.weigh() }))
      : [];
    for (const { account } of weighed.sort((a, b) => b.weight - a.weight)) {
      if (!this.#isExceeded) break;
      this.evictions++;
      this.#tell(account);
      account.close();
      account.connection.evict();
    }
    this.#isEvictionDue = false;
  }

  #tell({ connection, bytes }: MemoryAccount): void {
    const nowMs = this.#clock.now();
    if (nowMs < this.#toldUntilMs) return;
    this.#toldUntilMs = nowMs + EVICTION_TOLD_EVERY_MS;
    this.#logger.warn("clients hold too much memory; closing the connection that holds the most", {
      "remote-addr": connection.remoteAddress,
      "connection-bytes": bytes,
      "all-connections-bytes": this.#bytes,
      "limit-bytes": this.bytesMax,
      "closed-connections-total": this.evictions,
    });
  }
}

function partBytes(part: Uint8Array): number {
  return part.length + PART_OVERHEAD_BYTES;
}

/** What is held for one connection. */
export class MemoryAccount {
  readonly memory: ClientMemory;
  readonly connection: Evictable;
  #ownBytes: number;
  /** Of parts, which others may retain too. */
  #partBytes: number;
  /** Made for the first of {@link share}. */
  #shared: Set<readonly Uint8Array[]> | undefined;
  #weighedBytes: number;
  #isClosed: boolean;

  /** Use {@link ClientMemory.open}. */
  constructor(memory: ClientMemory, connection: Evictable) {
    this.memory = memory;
    this.connection = connection;
    this.#ownBytes = 0;
    this.#partBytes = 0;
    this.#shared = undefined;
    this.#weighedBytes = 0;
    this.#isClosed = false;
  }

  get bytes(): number {
    return this.#ownBytes + this.#partBytes;
  }

  /** For an eviction. What it held at the last one too counts twice: a client that reads holds an answer only for a moment. */
  weigh(): number {
    const { bytes } = this;
    const lastingBytes = Math.min(bytes, this.#weighedBytes);
    this.#weighedBytes = bytes;
    return bytes + lastingBytes;
  }

  /** So many more, or fewer. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#ownBytes += bytes;
    this.memory.add(bytes);
  }

  /** A part waits to be sent, with which its queue has `answerBytes`. It is to be released, also when the account is closed. */
  retain(part: Uint8Array, answerBytes: number): void {
    this.#partBytes += partBytes(part);
    this.memory.retain(part);
    this.memory.sawAnswer(answerBytes);
  }

  release(part: Uint8Array): void {
    this.#partBytes -= partBytes(part);
    this.memory.release(part);
  }

  /** Retains the parts of a message outside of a stream's queue, until {@link unshare} gets the same list or the account is closed. */
  share(parts: readonly Uint8Array[], answerBytes: number): void {
    if (this.#isClosed) return;
    (this.#shared ??= new Set()).add(parts);
    for (const part of parts) this.retain(part, answerBytes);
  }

  unshare(parts: readonly Uint8Array[]): void {
    if (this.#shared?.delete(parts)) for (const part of parts) this.release(part);
  }

  /** Repeated calls do nothing. */
  close(): void {
    for (const parts of this.#shared ?? []) this.unshare(parts);
    this.add(-this.#ownBytes);
    this.#isClosed = true;
    this.memory.closed(this);
  }
}
