/**
 * Gathers the bytes that one turn of the loop produces for a socket and hands them over in one write. Small pieces are
 * copied into a buffer; big ones are passed by reference, in order, through writev. Buffers come from a pool that all
 * connections of a transport share: a plain socket usually takes a write at once, so one buffer serves thousands of
 * connections. TLS reports the end of a write in the next turn, and has the buffer until then.
 */
import type { Socket } from "node:net";
import { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { DirectWriter } from "./direct-write.ts";

const BUFFER_BYTES = 65536;
/** First buffer of a turn: most write no more. */
const SMALL_BUFFER_BYTES = 2048;
/** Pieces from this size on are not copied. */
export const BY_REFERENCE_BYTES = 4096;
/**
 * Smaller ones are copied all the same when the kernel will take all at once: one direct write costs less than several
 * through the socket's stream.
 */
const DIRECT_BYTES_MAX = 16384;
/** The largest piece that is copied when memory is short. A few of them fit the small buffer. */
const SPARING_COPY_BYTES_MAX = 512;
/** More unsent bytes than this in the socket: DATA waits for the socket's drain. */
const BLOCKED_BYTES = 262144;

/**
 * Free buffers that are kept for good: when a commit answers many connections at once, each holds one until its bytes
 * leave.
 */
const FREE_MAX = 16;
const SMALL_FREE_MAX = 1024;

/** Free gathering buffers. */
export class OutputBufferPool {
  readonly #free: Uint8Array[];
  readonly #small: Uint8Array[];
  /** Those beyond {@link FREE_MAX}: a turn that sends watch events may fill dozens. */
  readonly #spare: SpareMemory;

  constructor() {
    this.#free = [];
    this.#small = [];
    this.#spare = new SpareMemory((length) => Buffer.allocUnsafeSlow(length));
  }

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
  /** Writers fill `buffer` from `at` after `reserve`, and set `at` behind what they wrote. */
  buffer: Uint8Array;
  at: number;
  /** Bytes handed to the socket since the start. */
  sentBytes: number;
  /** The socket holds so much that DATA should wait for its drain. */
  blocked: boolean;
  /** The bytes go out in pieces, since memory is short: none of them is worth a large buffer. */
  isSparing: boolean;
  #chunkStart: number;
  #hasBuffer: boolean;
  #sealed: Uint8Array[];
  #used: Uint8Array[];
  #onWritten: (() => void)[] | undefined;

  constructor(socket: Socket, pool: OutputBufferPool) {
    this.#socket = socket;
    this.#direct = new DirectWriter(socket);
    this.#pool = pool;
    this.buffer = NO_BUFFER;
    this.at = 0;
    this.sentBytes = 0;
    this.blocked = false;
    this.isSparing = false;
    this.#chunkStart = 0;
    this.#hasBuffer = false;
    this.#sealed = [];
    this.#used = [];
    this.#onWritten = undefined;
  }

  /** Makes room for that many bytes (at most 64 KiB) in one piece. */
  reserve(bytes: number): void {
    if (this.at + bytes > this.buffer.length) this.#nextBuffer(bytes);
  }

  /** Appends bytes, by copy when small. They must not change until sent. */
  append(bytes: Uint8Array): void {
    const { length } = bytes;
    if (
      this.isSparing ? length > SPARING_COPY_BYTES_MAX : length >= BY_REFERENCE_BYTES && !this.#leavesAtOnce(length)
    ) {
      this.#seal();
      this.#sealed.push(bytes);
      return;
    }
    this.reserve(bytes.length);
    copyInto(this.buffer, this.at, bytes);
    this.at += bytes.length;
  }

  /** Not for a peer that reads slowly: a whole buffer would wait for it with the bytes. */
  #leavesAtOnce(bytes: number): boolean {
    return bytes < DIRECT_BYTES_MAX && this.#socket.writableLength === 0;
  }

  /** True when nothing waits for `flush`. */
  get empty(): boolean {
    return this.#sealed.length === 0 && this.at === this.#chunkStart;
  }

  /** Bytes that the socket has not passed to the kernel yet. */
  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  /**
   * Calls back when the kernel has all that was gathered so far, which must be something. Never if the socket fails
   * before.
   */
  whenWritten(callback: () => void): void {
    this.#onWritten ??= [];
    this.#onWritten.push(callback);
  }

  /** Hands everything gathered to the socket. */
  flush(): void {
    const socket = this.#socket;
    if (this.#sealed.length === 0) {
      const length = this.at - this.#chunkStart;
      if (length === 0) return;
      this.sentBytes += length;
      // Only a plain socket takes anything here.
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

  /** Moves the buffers and callbacks of the gathered bytes into a function, to be called when their write has ended. */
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

  /** The socket has drained. */
  unblock(): void {
    this.blocked = false;
  }

  /** Drops what was gathered (the socket is gone). */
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
   * What a small buffer holds moves into the next: the kernel takes one piece at once, and several go through the
   * socket's stream.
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

/** Copies short runs in a loop, which beats the call of TypedArray.set below about 40 bytes. */
export function copyInto(into: Uint8Array, at: number, bytes: Uint8Array): void {
  const n = bytes.length;
  if (n > 40) {
    into.set(bytes, at);
    return;
  }
  for (let i = 0; i < n; i++) into[at + i] = bytes[i]!;
}
