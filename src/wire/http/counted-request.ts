/**
 * A node:http request that counts its received but unread body chunks in its connection's memory account
 * (memory-account.ts). A chunk may be as small as one byte, so a fixed overhead is added for each.
 */
import { IncomingMessage } from "node:http";
import type { MemoryAccount } from "../socket/memory-account.ts";

/** The overhead of one chunk: a Buffer with its own allocation, and its entry in the stream's list. */
const CHUNK_OVERHEAD_BYTES = 256;

export class CountedRequest extends IncomingMessage {
  #account: MemoryAccount | undefined = undefined;
  #bytes = 0;

  /** Charges chunks to `account` from now on. Undefined stops the accounting. */
  countIn(account: MemoryAccount | undefined): void {
    this.#count(0);
    this.#account = account;
  }

  override push(chunk: Uint8Array | null): boolean {
    if (chunk !== null) this.#count(this.#bytes + chunk.length + CHUNK_OVERHEAD_BYTES);
    return super.push(chunk);
  }

  override read(size?: number): unknown {
    const taken: unknown = super.read(size);
    if (this.readableLength === 0) this.#count(0);
    return taken;
  }

  #count(bytes: number): void {
    if (bytes !== this.#bytes) this.#account?.add(bytes - this.#bytes);
    this.#bytes = bytes;
  }
}
