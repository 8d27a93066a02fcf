/**
 * Bytes from a socket, without the price of a stream: Node reads each chunk into fresh memory of 64 KiB, cuts it to
 * size and passes it through the stream's queue. Here a socket reads into one buffer that all connections of a
 * transport share. A reader that is done with the bytes when its callback returns looks at that buffer itself; for
 * others what arrived is copied into a slab, so that views of it stay valid for as long as they are referenced.
 *
 * Node offers this for sockets that connect (`onread` of net.connect); for accepted ones the same fields are set on the
 * socket, found by their descriptions on a socket made with `onread`. Where they are missing, chunks come as "data"
 * events.
 *
 * Measured (etcd's benchmark, linearizable get, 100 clients): see ADR 0007.
 */
import type { Socket } from "node:net";
import { unfilledBuffer } from "../../../base/platform.ts";
import { findReadFields, type ReadFields, setOnRead } from "./node-internals.ts";

/** One read takes at most this much. */
const READ_BYTES = 65536;
const SLAB_BYTES = 65536;

/** Node calls it itself, for every read, and would read no more if it returned false. */
type OnBytes = (length: number, buffer: Uint8Array) => void;

/** Memory that a transport's connections read through. */
export class InputBuffer {
  readonly #shared: Uint8Array;
  /** "unknown" until there is a socket to read from. */
  #fields: ReadFields | undefined | "unknown";
  #slab: Uint8Array;
  #at: number;

  /** `byEvents`: "data" events also where the buffer could be shared. */
  constructor(byEvents = false) {
    this.#shared = new Uint8Array(READ_BYTES);
    this.#fields = byEvents ? undefined : "unknown";
    this.#slab = new Uint8Array(0);
    this.#at = 0;
  }

  /** Calls back with each chunk from now on, in place of "data" events. Chunks are never changed afterwards. */
  attach(socket: Socket, onChunk: (chunk: Uint8Array) => void): void {
    this.lend(socket, (length, buffer) => onChunk(buffer === this.#shared ? this.#keep(length) : buffer));
  }

  /** Calls back with the first `length` bytes of a buffer, which are there until the callback returns and no longer. */
  lend(socket: Socket, onBytes: OnBytes): void {
    const isTls = "encrypted" in socket;
    const isShared = this.#readThrough(socket, isTls ? unlessPaused(socket, onBytes) : onBytes);
    if (isTls || !isShared) socket.on("data", (chunk: Buffer) => onBytes(chunk.length, plain(chunk)));
  }

  /** False when this socket cannot read into the shared buffer. */
  #readThrough(socket: Socket, onRead: OnBytes): boolean {
    if (this.#fields === "unknown") this.#fields = findReadFields();
    const fields = this.#fields;
    if (fields === undefined || !setOnRead(socket, fields, this.#shared, onRead)) return false;
    // "end" needs a stream that flows.
    socket.resume();
    return true;
  }

  #keep(bytes: number): Uint8Array {
    // What fills a quarter of a slab gets memory of its own.
    if (bytes > SLAB_BYTES / 4) return new Uint8Array(this.#shared.subarray(0, bytes));
    if (this.#at + bytes > this.#slab.length) {
      this.#slab = new Uint8Array(unfilledBuffer(SLAB_BYTES));
      this.#at = 0;
    }
    const chunk = this.#slab.subarray(this.#at, this.#at + bytes);
    chunk.set(this.#shared.subarray(0, bytes));
    this.#at += bytes;
    return chunk;
  }
}

/**
 * TLS goes on decrypting what it has read after a pause. Those bytes wait in the socket's stream, and so do all that
 * follow them.
 */
function unlessPaused(socket: Socket, onBytes: OnBytes): OnBytes {
  return (length, buffer) =>
    socket.readableFlowing === true && socket.readableLength === 0
      ? onBytes(length, buffer)
      : socket.push(Buffer.from(buffer.subarray(0, length)));
}

/**
 * The same memory and no Buffer: its `slice` would not copy, and code that reads bytes is quicker when it meets one
 * kind of array.
 */
function plain(chunk: Buffer): Uint8Array {
  return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
}
