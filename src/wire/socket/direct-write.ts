/**
 * Writes directly to a socket's file descriptor, bypassing Node's stream. A stream write allocates a request object,
 * tracks a completion that has already happened, and calls back in a later tick. That costs 3 us of a response's 20 us
 * (linearizable get, 100 clients of etcd's benchmark). The kernel accepts nearly every response immediately, and
 * whatever it does not accept is written through the stream.
 */
import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { descriptorOf, handleOf } from "./node-internals.ts";

export class DirectWriter {
  readonly #socket: Socket;
  /**
   * The socket's handle at the time of the descriptor lookup. A closing socket drops its handle before the descriptor
   * can be reused, so a different handle means that the descriptor is stale.
   */
  #handle: unknown;
  /** The file descriptor, or -1 if none is usable (TLS, or systems such as Windows). */
  #descriptor = -1;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /**
   * Writes as much of `buffer[start, start + length)` as the kernel accepts now, and returns that count. Returns 0 if
   * the stream still buffers earlier bytes, if there is no descriptor, or on an error, which the stream's own write
   * will report.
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
