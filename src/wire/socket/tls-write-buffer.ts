/**
 * Accounts for Node's TLS write buffers. Node encrypts each write into a buffer of the write's size, and keeps the last
 * two buffers until the socket closes. So one large watch event would stay in memory once per watcher. These buffers
 * count against the limit for long-lived client memory (client-memory.ts). Once large buffers have used up their share
 * of that limit, a connection sends in chunks that fit its existing buffer.
 */
import type { MemoryAccount } from "./memory-account.ts";

/** One TLS record. Node always allocates at least this much, but only the pages that were written use memory. */
export const TLS_RECORD_BYTES: number = 16 << 10;
/** The part of each write that is reserved for frame headers and a few control frames. */
const FRAMING_BYTES = 1024;
/** The buffer space that the handshake has already used. It is counted in the connection's fixed cost. */
const HANDSHAKE_BYTES = 2048;

export class TlsWriteBuffer {
  readonly #account: MemoryAccount;
  #largestBytes: number = HANDSHAKE_BYTES;
  #keptBytes = 0;

  constructor(account: MemoryAccount) {
    this.#account = account;
  }

  /** The most DATA bytes allowed in one write. Infinite while there is memory for a larger buffer. */
  get chunkBytesMax(): number {
    return Math.max(this.#account.memory.tlsWriteBytesMax, this.#largestBytes) - FRAMING_BYTES;
  }

  /** Records that this many bytes were passed to the socket in one write. */
  wrote(bytes: number): void {
    if (bytes <= this.#largestBytes) return;
    // Node keeps the previous buffer and fills it first. A write that is only slightly larger still fits into it.
    const isOutgrown = bytes > this.#largestBytes + TLS_RECORD_BYTES;
    const keptBytes = isOutgrown
      ? bytes + this.#largestBytes - HANDSHAKE_BYTES
      : this.#keptBytes + bytes - this.#largestBytes;
    this.#largestBytes = bytes;
    this.#keep(keptBytes);
  }

  /** Releases the accounted memory. Called when the connection has closed. */
  close(): void {
    this.#largestBytes = Number.POSITIVE_INFINITY;
    this.#keep(0);
  }

  #keep(bytes: number): void {
    const large = (keptBytes: number): number => Math.max(0, keptBytes - TLS_RECORD_BYTES);
    this.#account.memory.addLargeTlsBuffers(large(bytes) - large(this.#keptBytes));
    // Add to the total of all clients, not to the connection's own account. Otherwise a large response would use up the
    // memory that the account reserves for the connection's first watches.
    this.#account.memory.addLasting("streams", bytes - this.#keptBytes);
    this.#keptBytes = bytes;
  }
}
