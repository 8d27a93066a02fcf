/**
 * Reads from sockets without the cost of Node's streams, which allocate 64 KiB for each read, trim it, and pass it
 * through a queue. Here all connections of a transport read into one shared buffer. A consumer that is done with the
 * bytes when its callback returns gets that buffer itself. For other consumers the bytes are copied into a slab (a
 * larger buffer that many chunks share), where they stay valid for as long as they are referenced.
 *
 * Node offers this only for outgoing sockets (the `onread` option of net.connect). For accepted sockets the same
 * private fields are set (node-internals.ts).
 *
 * ADR 0007 has the measurements (etcd's benchmark, linearizable get, 100 clients).
 */
import type { Socket } from "node:net";
import { uninitializedBuffer } from "../../base/platform.ts";
import { findReadFields, type ReadFields, setOnRead } from "./node-internals.ts";

/** The maximum size of one read. */
const READ_BYTES = 65536;
const SLAB_BYTES = 65536;

/** Node calls this callback directly for every read, and would stop reading if it returned false. */
type OnBytes = (length: number, buffer: Uint8Array) => void;

/** The read buffer that all connections of a transport share. */
export class InputBuffer {
  readonly #shared: Uint8Array = new Uint8Array(READ_BYTES);
  /**
   * Node's private `onread` fields. "unknown" until the first socket needs them, and undefined if they are not used.
   */
  #fields: ReadFields | undefined | "unknown";
  #slab: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** `byEvents` forces reading through "data" events, even if the shared buffer could be used. */
  constructor(byEvents = false) {
    this.#fields = byEvents ? undefined : "unknown";
  }

  /** Calls `onChunk` for each chunk read from now on, instead of "data" events. The chunks are never overwritten. */
  attach(socket: Socket, onChunk: (chunk: Uint8Array) => void): void {
    this.lend(socket, (length, buffer) => onChunk(buffer === this.#shared ? this.#keep(length) : buffer));
  }

  /**
   * Calls `onBytes` for each read with a buffer whose first `length` bytes are valid only until the callback returns.
   */
  lend(socket: Socket, onBytes: OnBytes): void {
    const isTls = "encrypted" in socket;
    const isShared = this.#readThrough(socket, isTls ? unlessPaused(socket, onBytes) : onBytes);
    if (isTls || !isShared) socket.on("data", (chunk: Buffer) => onBytes(chunk.length, plain(chunk)));
  }

  /** Makes the socket read into the shared buffer. Returns false if that is not possible. */
  #readThrough(socket: Socket, onRead: OnBytes): boolean {
    if (this.#fields === "unknown") this.#fields = findReadFields();
    const fields = this.#fields;
    if (fields === undefined || !setOnRead(socket, fields, this.#shared, onRead)) return false;
    // The socket emits "end" only in flowing mode.
    socket.resume();
    return true;
  }

  #keep(bytes: number): Uint8Array {
    // A chunk larger than a quarter of a slab gets its own allocation.
    if (bytes > SLAB_BYTES / 4) return new Uint8Array(this.#shared.subarray(0, bytes));
    if (this.#at + bytes > this.#slab.length) {
      this.#slab = new Uint8Array(uninitializedBuffer(SLAB_BYTES));
      this.#at = 0;
    }
    const chunk = this.#slab.subarray(this.#at, this.#at + bytes);
    chunk.set(this.#shared.subarray(0, bytes));
    this.#at += bytes;
    return chunk;
  }
}

/**
 * After a pause, TLS still decrypts what it has already read. Those bytes are queued in the socket's stream, and so are
 * all later bytes until that queue is empty.
 */
function unlessPaused(socket: Socket, onBytes: OnBytes): OnBytes {
  return (length, buffer) =>
    socket.readableFlowing === true && socket.readableLength === 0
      ? onBytes(length, buffer)
      : socket.push(Buffer.from(buffer.subarray(0, length)));
}

/**
 * Views a Buffer as a plain Uint8Array. Buffer's `slice` does not copy, and parsing code is faster in V8 when it sees
 * only one array type.
 */
function plain(chunk: Buffer): Uint8Array {
  return new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
}
