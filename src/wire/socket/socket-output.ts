/**
 * Buffers a socket's output and writes it in one call per flush. Small chunks are copied into a buffer; large ones are
 * passed by reference, in order, through writev. The buffers come from a pool that all connections of a transport
 * share. A plaintext socket usually accepts a write immediately, so one buffer serves thousands of connections. TLS
 * completes a write in the next turn, and holds the buffer until then.
 */
import type { Socket } from "node:net";
import { SpareMemory } from "../../base/memory/spare-memory.ts";
import { DirectWriter } from "./direct-write.ts";

const BUFFER_BYTES = 65536;
/** The size of the first buffer after a flush. Most flushes write no more than this. */
const SMALL_BUFFER_BYTES = 2048;
/** Chunks of at least this size are passed by reference instead of copied. */
export const BY_REFERENCE_BYTES = 4096;
/**
 * Chunks below this size are still copied if the socket has no backlog, because one direct write costs less than
 * several writes through the socket's stream.
 */
const DIRECT_BYTES_MAX = 16384;
/**
 * The largest chunk that is copied when the clients' memory budget (client-memory.ts) is nearly used up. Several such
 * chunks fit in the small first buffer.
 */
const LOW_MEMORY_COPY_BYTES_MAX = 512;
/** With more unsent bytes than this in the socket, DATA frames wait for the "drain" event. */
const BLOCKED_BYTES = 262144;

/**
 * How many free buffers are kept permanently. When one commit responds on many connections, each holds a buffer until
 * its bytes are sent.
 */
const FREE_MAX = 16;
const SMALL_FREE_MAX = 1024;

/** A pool of free output buffers. */
export class OutputBufferPool {
  readonly #free: Uint8Array[] = [];
  readonly #small: Uint8Array[] = [];
  /** Holds the free buffers beyond {@link FREE_MAX}. Sending watch events may fill dozens in one turn. */
  readonly #spare = new SpareMemory((length) => Buffer.allocUnsafeSlow(length));

  takeSmall(): Uint8Array {
    return this.#small.pop() ?? Buffer.allocUnsafeSlow(SMALL_BUFFER_BYTES);
  }

  take(): Uint8Array {
    return this.#free.pop() ?? this.#spare.take(BUFFER_BYTES);
  }

  give(buffer: Uint8Array): void {
    if (buffer.length === BUFFER_BYTES) {
      if (this.#free.length < FREE_MAX) this.#free.push(buffer);
      else this.#spare.giveBack(buffer);
    } else if (this.#small.length < SMALL_FREE_MAX) this.#small.push(buffer);
  }
}

export class SocketOutput {
  readonly #socket: Socket;
  readonly #direct: DirectWriter;
  readonly #pool: OutputBufferPool;
  /** To write in place, call `reserve`, fill `buffer` from offset `at`, and advance `at` past the written bytes. */
  buffer: Uint8Array = NO_BUFFER;
  at = 0;
  /** The total of bytes passed to the socket. */
  sentBytes = 0;
  /** True if the socket buffers so much that DATA frames should wait for its "drain" event. */
  blocked = false;
  /**
   * True while the clients' memory budget is nearly used up and output is sent in small chunks, none of which justifies
   * a large buffer.
   */
  isLowOnMemory = false;
  #chunkStart = 0;
  #hasBuffer = false;
  #sealed: Uint8Array[] = [];
  #used: Uint8Array[] = [];
  #onWritten: (() => void)[] | undefined;

  constructor(socket: Socket, pool: OutputBufferPool) {
    this.#socket = socket;
    this.#direct = new DirectWriter(socket);
    this.#pool = pool;
  }

  /** Ensures that `buffer` has this many contiguous free bytes (at most 64 KiB) at offset `at`. */
  reserve(bytes: number): void {
    if (this.at + bytes > this.buffer.length) this.#nextBuffer(bytes);
  }

  /**
   * Appends bytes. Small chunks are copied and large ones referenced, so the bytes must not change until they are sent.
   */
  append(bytes: Uint8Array): void {
    const { length } = bytes;
    if (
      this.isLowOnMemory
        ? length > LOW_MEMORY_COPY_BYTES_MAX
        : length >= BY_REFERENCE_BYTES && !this.#canWriteDirectly(length)
    ) {
      this.#seal();
      this.#sealed.push(bytes);
      return;
    }
    this.reserve(bytes.length);
    copyInto(this.buffer, this.at, bytes);
    this.at += bytes.length;
  }

  /**
   * Whether a medium-sized chunk should be copied. Not if the socket has a backlog, because a slow peer would then pin
   * a whole buffer.
   */
  #canWriteDirectly(bytes: number): boolean {
    return bytes < DIRECT_BYTES_MAX && this.#socket.writableLength === 0;
  }

  /** True if there is nothing to flush. */
  get empty(): boolean {
    return this.#sealed.length === 0 && this.at === this.#chunkStart;
  }

  /** Bytes that the socket has not passed to the kernel yet. */
  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  /**
   * Calls back when the kernel has accepted all output buffered so far, which must not be empty. Never calls back if
   * the socket fails first.
   */
  whenWritten(callback: () => void): void {
    this.#onWritten ??= [];
    this.#onWritten.push(callback);
  }

  /** Passes all buffered output to the socket. */
  flush(): void {
    const socket = this.#socket;
    if (this.#sealed.length === 0) {
      const length = this.at - this.#chunkStart;
      if (length === 0) return;
      this.sentBytes += length;
      // A direct write succeeds only on a plaintext socket.
      const written = this.#direct.write(this.buffer, this.#chunkStart, length);
      if (written < length)
        socket.write(this.buffer.subarray(this.#chunkStart + written, this.at), this.#takeRelease());
      else if (this.#onWritten === undefined) this.#pool.give(this.buffer);
      else this.#takeRelease()();
    } else {
      this.#seal();
      const chunks = this.#sealed;
      this.#sealed = [];
      socket.cork();
      for (let i = 0; i < chunks.length; i++) {
        this.sentBytes += chunks[i]!.length;
        socket.write(chunks[i]!, i === chunks.length - 1 ? this.#takeRelease() : undefined);
      }
      socket.uncork();
    }
    this.blocked = socket.writableLength > BLOCKED_BYTES;
    this.buffer = NO_BUFFER;
    this.#hasBuffer = false;
    this.at = 0;
    this.#chunkStart = 0;
  }

  /** Returns a write callback that gives the buffers in use back to the pool and runs the `whenWritten` callbacks. */
  #takeRelease(): (error?: Error | null) => void {
    const pool = this.#pool;
    const callbacks = this.#onWritten;
    const buffers = this.#used;
    if (this.#hasBuffer) buffers.push(this.buffer);
    this.#used = [];
    this.#onWritten = undefined;
    return (error) => {
      if (error) return;
      for (const buffer of buffers) pool.give(buffer);
      for (const callback of callbacks ?? []) callback();
    };
  }

  /** Called on the socket's "drain" event. */
  unblock(): void {
    this.blocked = false;
  }

  /** Drops the buffered output after the socket has closed. */
  discard(): void {
    this.#onWritten = undefined;
    this.#sealed = [];
    this.#used = [];
    this.buffer = NO_BUFFER;
    this.#hasBuffer = false;
    this.at = 0;
    this.#chunkStart = 0;
  }

  #seal(): void {
    if (this.at > this.#chunkStart) this.#sealed.push(this.buffer.subarray(this.#chunkStart, this.at));
    this.#chunkStart = this.at;
  }

  /**
   * Switches to a new buffer. A small buffer's contents are copied into it, because a single chunk can be written
   * directly, while several must go through the socket's stream.
   */
  #nextBuffer(bytes: number): void {
    const { buffer, at } = this;
    const hadBuffer = this.#hasBuffer;
    const moves = hadBuffer && this.#sealed.length === 0 && at + bytes <= BUFFER_BYTES;
    if (!moves) this.#seal();
    const small = !hadBuffer && bytes <= SMALL_BUFFER_BYTES;
    if (moves) this.#pool.give(buffer);
    else if (hadBuffer) this.#used.push(buffer);
    this.buffer = small ? this.#pool.takeSmall() : this.#pool.take();
    this.#hasBuffer = true;
    this.at = 0;
    this.#chunkStart = 0;
    if (moves) {
      this.buffer.set(buffer.subarray(0, at));
      this.at = at;
    }
  }
}

const NO_BUFFER: Uint8Array = new Uint8Array(0);

/** Copies bytes. Up to about 40 bytes, a loop is faster than calling TypedArray.set. */
export function copyInto(into: Uint8Array, at: number, bytes: Uint8Array): void {
  const n = bytes.length;
  if (n > 40) {
    into.set(bytes, at);
    return;
  }
  for (let i = 0; i < n; i++) into[at + i] = bytes[i]!;
}
