/**
 * A request of node:http that counts the pieces of its body which have arrived and were not read. A piece may be a
 * single byte.
 */
import { IncomingMessage } from "node:http";
import type { MemoryAccount } from "../socket/memory-account.ts";

/** A Buffer with memory of its own, and its place in the stream's list. */
const PIECE_OVERHEAD_BYTES = 256;

export class CountedRequest extends IncomingMessage {
  #account: MemoryAccount | undefined = undefined;
  #bytes = 0;

  /** From now on; undefined: not any more. */
  countIn(account: MemoryAccount | undefined): void {
    this.#count(0);
    this.#account = account;
  }

  override push(piece: Uint8Array | null): boolean {
    if (piece !== null) this.#count(this.#bytes + piece.length + PIECE_OVERHEAD_BYTES);
    return super.push(piece);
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
