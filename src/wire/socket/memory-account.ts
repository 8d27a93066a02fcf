/**
 * Tracks the memory that a server holds for one connection, as part of the total for all clients (`client-memory.ts`).
 * *Lasting* (long-lived) bytes belong to connections, streams and watches. Bytes *in transit* belong to requests and
 * responses. Memory is *tight* when the bytes in transit of all clients are near their limit.
 */

/**
 * The overhead of a queued buffer (the array object and its queue slot). A buffer of 45 bytes takes 290 on the heap.
 */
const PART_OVERHEAD_BYTES = 256;
/**
 * Reserved for each admitted connection, enough for two streams and a few watches. It keeps earlier clients from using
 * up the memory before this one opens its streams.
 */
export const FIRST_BYTES: number = 8 << 10;
/**
 * A connection with fewer long-lived bytes than this is still admitted to the last part of the limit, which connections
 * with more must leave free (`LARGE_CLIENT_SHARE` in client-memory.ts).
 */
const MODEST_BYTES = 64 << 10;
/** A stalled connection with fewer bytes in transit is not worth closing. */
const STALLED_BYTES_MIN = 4096;
/**
 * A client is stalled if, within this time, it transfers less than `PROGRESS_SHARE_MIN` of the bytes that are waiting
 * on it. The time is shorter than the 2.5 s for which etcd's Go client retries a rejected request.
 */
const STALL_MS = 1400;
const PROGRESS_SHARE_MIN = 1 / 64;

export interface Progress {
  /** The bytes sent and received since the connection was opened. */
  readonly movedBytes: number;
  /**
   * The bytes in transit that wait for the server, not for the client: complete requests, and range responses being
   * built.
   */
  readonly waitingBytes: number;
}

/** The connection that an account belongs to. */
export interface Evictable {
  readonly remoteAddress: string;
  /** Closes the connection. It must release all its retained buffers before returning. */
  evict(): void;
  /** Reports the connection's progress, from which a stalled client is detected. Called only while memory is short. */
  progress(): Progress;
}

export type Newcomer = "any" | "modest" | "connection";
export type LastingKind = "connections" | "streams" | "watches";

/** The part of `ClientMemory` that an account uses. The members are documented there. */
export interface SharedMemory {
  readonly isTight: boolean;
  readonly isFull: boolean;
  readonly tlsWriteBytesMax: number;
  readonly transitBytesMax: number;
  admits(newcomer: Newcomer, remoteAddress: string): boolean;
  refused(what: string, remoteAddress: string): void;
  whenNotTight(resume: () => void): void;
  addLasting(kind: LastingKind, bytes: number): void;
  reserve(bytes: number): void;
  add(bytes: number): void;
  markArriving(bytes: number): void;
  addLargeTlsBuffers(bytes: number): void;
  retain(part: Uint8Array): void;
  release(part: Uint8Array): void;
  sawResponse(bytes: number): void;
  closed(account: MemoryAccount): void;
}

export function partBytes(part: Uint8Array): number {
  return part.length + PART_OVERHEAD_BYTES;
}

export class MemoryAccount {
  readonly memory: SharedMemory;
  readonly connection: Evictable;
  /**
   * Set while the connection is a guest: it arrived after the memory budget was used up, and may make only unary calls
   * (`guests.ts`). The function admits it as a regular connection if memory has become available, and otherwise closes
   * it and returns false.
   */
  admitGuest: (() => boolean) | undefined;
  #lastingBytes = 0;
  /** The part of `#lastingBytes` that belongs to watches. */
  #watchBytes = 0;
  #ownBytes = 0;
  /** The part of `#ownBytes` that is requests which no handler has seen yet. */
  #arrivingBytes = 0;
  /** The bytes of queued buffers, which other accounts may retain too. */
  #partBytes = 0;
  /** The lists passed to {@link share}. Created on first use. */
  #shared: Set<readonly Uint8Array[]> | undefined;
  #weighedBytes = 0;
  /** The last observed progress. Set only while memory is tight and bytes are waiting on the client. */
  #lastProgress: { readonly atMs: number; readonly movedBytes: number } | undefined;
  #isClosed = false;

  /** Create accounts with `ClientMemory.open`, not directly. */
  constructor(memory: SharedMemory, connection: Evictable) {
    this.memory = memory;
    this.connection = connection;
  }

  /** The connection's bytes in transit (requests and responses). */
  get bytes(): number {
    return this.#ownBytes + this.#partBytes;
  }

  /** The long-lived bytes of the connection's streams and watches. */
  get lastingBytes(): number {
    return this.#lastingBytes;
  }

  /** Whether the connection may start something long-lived: a stream, a watch, or waiting for a lock. */
  admits(): boolean {
    if (!this.admitsConnection()) return false;
    if (this.#lastingBytes < FIRST_BYTES) return true;
    return this.memory.admits(this.#lastingBytes < MODEST_BYTES ? "modest" : "any", this.connection.remoteAddress);
  }

  /** Whether the connection itself may stay open. False only for a guest (`guests.ts`) that cannot be admitted. */
  admitsConnection(): boolean {
    if (this.admitGuest?.() === false) return false;
    this.admitGuest = undefined;
    return true;
  }

  /**
   * Returns true if bytes have been waiting on the client for `STALL_MS`, and the client has transferred almost none of
   * them.
   */
  checkStall(nowMs: number, isFirstCheck: boolean): boolean {
    const before = isFirstCheck ? undefined : this.#lastProgress;
    this.#lastProgress = undefined;
    if (this.bytes < STALLED_BYTES_MIN) return false;
    const { movedBytes, waitingBytes } = this.connection.progress();
    const awaitedBytes = this.bytes - waitingBytes;
    if (awaitedBytes < STALLED_BYTES_MIN) return false;
    const isStalled = before !== undefined && movedBytes - before.movedBytes < PROGRESS_SHARE_MIN * awaitedBytes;
    this.#lastProgress = isStalled ? before : { atMs: nowMs, movedBytes };
    return nowMs - this.#lastProgress.atMs >= STALL_MS;
  }

  /**
   * Returns the connection's eviction priority. Bytes that it also held at the previous eviction count twice. They
   * suggest a stalled client, because a client that keeps reading holds a response only briefly.
   */
  weigh(): number {
    const { bytes } = this;
    const keptBytes = Math.min(bytes, this.#weighedBytes);
    this.#weighedBytes = bytes;
    return bytes + keptBytes;
  }

  /** Adjusts the long-lived bytes. `bytes` may be negative. */
  addLasting(kind: "streams" | "watches", bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    const usedBytes = Math.min(this.#lastingBytes, FIRST_BYTES);
    this.#lastingBytes += bytes;
    this.memory.reserve(usedBytes - Math.min(this.#lastingBytes, FIRST_BYTES));
    if (kind === "watches") this.#watchBytes += bytes;
    this.memory.addLasting(kind, bytes);
  }

  /** Adjusts the bytes in transit. `bytes` may be negative. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#ownBytes += bytes;
    this.memory.add(bytes);
  }

  /** Adjusts how many of the bytes in transit are requests that no handler has seen yet. `bytes` may be negative. */
  markArriving(bytes: number): void {
    if (this.#isClosed || bytes === 0) return;
    this.#arrivingBytes += bytes;
    this.memory.markArriving(bytes);
  }

  /**
   * Charges a buffer that is queued for sending. `responseBytes` is the size of its queue, including the buffer. Each
   * buffer must be released, even after the account has closed.
   */
  retain(part: Uint8Array, responseBytes: number): void {
    this.#partBytes += partBytes(part);
    this.memory.retain(part);
    this.memory.sawResponse(responseBytes);
  }

  release(part: Uint8Array): void {
    this.#partBytes -= partBytes(part);
    this.memory.release(part);
  }

  /**
   * Retains the parts of a message that is queued outside a stream, until {@link unshare} is called with the same array
   * or the account closes.
   */
  share(parts: readonly Uint8Array[], responseBytes: number): void {
    if (this.#isClosed) return;
    (this.#shared ??= new Set()).add(parts);
    for (const part of parts) this.retain(part, responseBytes);
  }

  unshare(parts: readonly Uint8Array[]): void {
    if (this.#shared?.delete(parts)) for (const part of parts) this.release(part);
  }

  /** Releases the account's bytes. Repeated calls do nothing. */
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
