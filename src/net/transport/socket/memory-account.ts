/** What a server holds for one connection, as a part of what it holds for all clients (`client-memory.ts`). */

/** An array and its place in a queue, beside its bytes: one of 45 bytes takes 290 on the heap. */
const PART_OVERHEAD_BYTES = 256;
/** Set aside when a connection is admitted: two streams and a few watches. So the order of arrival does not matter. */
export const FIRST_BYTES: number = 8 << 10;
/** A connection with fewer lasting bytes may use the reserve. */
const MODEST_BYTES = 64 << 10;
/** With less in transit, a connection is not worth closing. */
const STALLED_BYTES_MIN = 4096;
/**
 * A client is stalled if it moves less than a share of what waits for it in this time. Go's client retries for 2.5 s.
 */
const STALL_MS = 1400;
const PROGRESS_SHARE_MIN = 1 / 64;

export interface Progress {
  /** Sent and received since the connection was opened. */
  readonly movedBytes: number;
  /** The bytes in transit that wait for the server, not for the client: complete requests, and lists being made. */
  readonly waitingBytes: number;
}

/** The connection of an account. */
export interface Evictable {
  readonly remoteAddress: string;
  /** Ends the connection, and gives up all parts that it retains before it returns. */
  evict(): void;
  /** Asked only while memory is tight. */
  progress(): Progress;
}

export type Newcomer = "any" | "modest" | "connection";
export type LastingKind = "connections" | "streams" | "watches";

/** What an account uses of `ClientMemory`, which describes each. */
export interface SharedMemory {
  readonly isTight: boolean;
  readonly isFull: boolean;
  readonly tlsWriteBytesMax: number;
  readonly transitBytesMax: number;
  admits(newcomer: Newcomer, remoteAddress: string): boolean;
  refused(what: string, remoteAddress: string): void;
  afterTightness(goOn: () => void): void;
  addLasting(kind: LastingKind, bytes: number): void;
  promise(bytes: number): void;
  add(bytes: number): void;
  markArriving(bytes: number): void;
  addLargeTlsBuffers(bytes: number): void;
  retain(part: Uint8Array): void;
  release(part: Uint8Array): void;
  sawAnswer(bytes: number): void;
  closed(account: MemoryAccount): void;
}

export function partBytes(part: Uint8Array): number {
  return part.length + PART_OVERHEAD_BYTES;
}

export class MemoryAccount {
  readonly memory: SharedMemory;
  readonly connection: Evictable;
  /** Set while the connection is a guest. Admits it if there is memory by now, and otherwise ends it. */
  admitGuest: (() => boolean) | undefined;
  #lastingBytes: number;
  /** Of those. */
  #watchBytes: number;
  #ownBytes: number;
  /** Of those. */
  #arrivingBytes: number;
  /** Of parts, which others may retain too. */
  #partBytes: number;
  /** Made for the first of {@link share}. */
  #shared: Set<readonly Uint8Array[]> | undefined;
  #weighedBytes: number;
  /** While memory is tight and bytes wait for the client. */
  #lastProgress: { readonly atMs: number; readonly movedBytes: number } | undefined;
  #isClosed: boolean;

  /** Use `ClientMemory.open`. */
  constructor(memory: SharedMemory, connection: Evictable) {
    this.memory = memory;
    this.connection = connection;
    this.admitGuest = undefined;
    this.#lastingBytes = 0;
    this.#watchBytes = 0;
    this.#ownBytes = 0;
    this.#arrivingBytes = 0;
    this.#partBytes = 0;
    this.#shared = undefined;
    this.#weighedBytes = 0;
    this.#lastProgress = undefined;
    this.#isClosed = false;
  }

  /** In transit. */
  get bytes(): number {
    return this.#ownBytes + this.#partBytes;
  }

  /** Whether the connection may begin something that lasts: a stream, a watch, the wait for a lock. */
  admits(): boolean {
    if (!this.admitsConnection()) return false;
    if (this.#lastingBytes < FIRST_BYTES) return true;
    return this.memory.admits(this.#lastingBytes < MODEST_BYTES ? "modest" : "any", this.connection.remoteAddress);
  }

  /** Whether the connection itself may last. */
  admitsConnection(): boolean {
    if (this.admitGuest?.() === false) return false;
    this.admitGuest = undefined;
    return true;
  }

  /** Whether bytes have waited for the client for some time, in which it has hardly moved any. */
  checkStall(nowMs: number, isFirstCheck: boolean): boolean {
    const before = isFirstCheck ? undefined : this.#lastProgress;
    this.#lastProgress = undefined;
    if (this.bytes < STALLED_BYTES_MIN) return false;
    const { movedBytes, waitingBytes } = this.connection.progress();
    const awaitedBytes = this.bytes - waitingBytes;
    if (awaitedBytes < STALLED_BYTES_MIN) return false;
    const standsStill = before !== undefined && movedBytes - before.movedBytes < PROGRESS_SHARE_MIN * awaitedBytes;
    this.#lastProgress = standsStill ? before : { atMs: nowMs, movedBytes };
    return nowMs - this.#lastProgress.atMs >= STALL_MS;
  }

  /**
   * For an eviction. What it held at the last one too counts twice: a client that reads holds an answer only for a
   * moment.
   */
  weigh(): number {
    const { bytes } = this;
    const keptBytes = Math.min(bytes, this.#weighedBytes);
    this.#weighedBytes = bytes;
    return bytes + keptBytes;
  }

  /** So many more lasting bytes, or fewer. */
  addLasting(kind: "streams" | "watches", bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    const usedBytes = Math.min(this.#lastingBytes, FIRST_BYTES);
    this.#lastingBytes += bytes;
    this.memory.promise(usedBytes - Math.min(this.#lastingBytes, FIRST_BYTES));
    if (kind === "watches") this.#watchBytes += bytes;
    this.memory.addLasting(kind, bytes);
  }

  /** So many more in transit, or fewer. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#ownBytes += bytes;
    this.memory.add(bytes);
  }

  /** So many more of those, or fewer, are requests that no handler has seen yet. */
  markArriving(bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    this.#arrivingBytes += bytes;
    this.memory.markArriving(bytes);
  }

  /**
   * A part waits to be sent, with which its queue has `answerBytes`. It is to be released, also when the account is
   * closed.
   */
  retain(part: Uint8Array, answerBytes: number): void {
    this.#partBytes += partBytes(part);
    this.memory.retain(part);
    this.memory.sawAnswer(answerBytes);
  }

  release(part: Uint8Array): void {
    this.#partBytes -= partBytes(part);
    this.memory.release(part);
  }

  /**
   * Retains the parts of a message outside of a stream's queue, until {@link unshare} gets the same list or the account
   * is closed.
   */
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
    this.markArriving(-this.#arrivingBytes);
    this.add(-this.#ownBytes);
    this.addLasting("watches", -this.#watchBytes);
    this.addLasting("streams", -this.#lastingBytes);
    this.#isClosed = true;
    this.memory.closed(this);
  }
}
