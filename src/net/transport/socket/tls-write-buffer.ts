/**
 * Node encrypts each write to a TLS socket into a buffer of that size, and keeps the last two buffers until the socket
 * closes. One large event would so stay in memory once for each of its watchers. These buffers count as lasting bytes,
 * and when the large ones have used up their share, a connection sends in pieces that fit the buffer it has.
 */
import type { MemoryAccount } from "./memory-account.ts";

/** Node allocates so much in any case. Only the part that has been written to takes memory. */
export const TLS_RECORD_BYTES: number = 16 << 10;
/** Of a write, for frame headers and a few control frames. */
const FRAMING_BYTES = 1024;
/** The handshake has used as much, which is counted with the connection. */
const HANDSHAKE_BYTES = 2048;

export class TlsWriteBuffer {
  readonly #account: MemoryAccount;
  #largestBytes: number;
  #keptBytes: number;

  constructor(account: MemoryAccount) {
    this.#account = account;
    this.#largestBytes = HANDSHAKE_BYTES;
    this.#keptBytes = 0;
  }

  /** How much DATA one write may have. Infinite while there is memory for a larger buffer. */
  get pieceBytesMax(): number {
    return Math.max(this.#account.memory.tlsWriteBytesMax, this.#largestBytes) - FRAMING_BYTES;
  }

  /** The socket was given so many bytes at once. */
  wrote(bytes: number): void {
    if (bytes <= this.#largestBytes) return;
    // The earlier buffer stays, and is filled first. A write that is only a little larger still fits it.
    const isOutgrown = bytes > this.#largestBytes + TLS_RECORD_BYTES;
    const keptBytes = isOutgrown
      ? bytes + this.#largestBytes - HANDSHAKE_BYTES
      : this.#keptBytes + bytes - this.#largestBytes;
    this.#largestBytes = bytes;
    this.#keep(keptBytes);
  }

  /** When the connection has closed. */
  close(): void {
    this.#largestBytes = Number.POSITIVE_INFINITY;
    this.#keep(0);
  }

  #keep(bytes: number): void {
    const large = (keptBytes: number): number => Math.max(0, keptBytes - TLS_RECORD_BYTES);
    this.#account.memory.addLargeTlsBuffers(large(bytes) - large(this.#keptBytes));
    // Past the account: a large response must not use up what is set aside for the first watches.
    this.#account.memory.addLasting("streams", bytes - this.#keptBytes);
    this.#keptBytes = bytes;
  }
}
