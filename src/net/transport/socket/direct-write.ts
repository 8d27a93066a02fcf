/**
 * Writing to the kernel at once, past the socket's stream. A stream's write makes a request object, keeps state for a
 * completion that has happened already, and calls back in a later tick: 3 us of a reply's 20 (linearizable get, 100
 * clients of etcd's benchmark). The kernel takes nearly every reply at once, so it is simply asked to; what it does not
 * take goes the stream's way.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { descriptorOf, handleOf } from "./node-internals.ts";

export class DirectWriter {
  readonly #socket: Socket;
  /**
   * The socket's handle when its descriptor was looked up. The socket lets go of it when it closes, before the number
   * can belong to another one.
   */
  #handle: unknown;
  /** -1 when there is none to be had (TLS, other systems). */
  #descriptor: number;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#handle = undefined;
    this.#descriptor = -1;
  }

  /**
   * Writes `buffer[start, start + length)` as far as the kernel takes it now. Returns the bytes written: 0 when earlier
   * bytes wait in the socket, when there is no descriptor, or when the socket has a problem, which its own write
   * reports.
   */
  write(buffer: Uint8Array, start: number, length: number): number {
    const socket = this.#socket;
    if (socket.writableLength > 0 || !socket.writable) return 0;
    const handle = handleOf(socket);
    if (handle !== this.#handle) {
      this.#handle = handle;
      this.#descriptor = "encrypted" in socket ? -1 : descriptorOf(handle);
    }
    if (this.#descriptor < 0) return 0;
    try {
      return writeSync(this.#descriptor, buffer, start, length);
    } catch {
      return 0;
    }
  }
}
