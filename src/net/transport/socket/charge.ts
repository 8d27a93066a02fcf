/**
 * What those who serve one call hold for it, as a part of its connection's account (`client-memory.ts`). All of it is
 * given back when the call ends.
 */
import type { MemoryAccount } from "./memory-account.ts";

/**
 * - `frames`: of HTTP/2 or WebSocket, that have arrived and were not taken
 * - `body`: JSON as it arrives
 * - `request`: while it waits
 * - `watches`: those of a stream, or the wait of a lock or an election. These alone are lasting bytes
 * - `replies`: of a stream of watches, to requests whose client does not read them
 * - `list`: what an answer in pieces is made from, or the piece of a snapshot
 * - `unsent`: messages of an answer, where the transport does not queue them itself
 * - `json`: the part of a long answer that has been converted, while its client does not take it
 */
export type ChargeKind = "frames" | "body" | "request" | "watches" | "replies" | "list" | "unsent" | "json";

export class Charge {
  #account: MemoryAccount | undefined;
  readonly #bytes: Record<ChargeKind, number>;

  /** Without an account nothing counts. */
  constructor(account?: MemoryAccount) {
    this.#account = account;
    this.#bytes = { frames: 0, body: 0, request: 0, watches: 0, replies: 0, list: 0, unsent: 0, json: 0 };
  }

  /** Whether there is memory for one more watch, or the wait for a lock. */
  admits(): boolean {
    return this.#account?.admits() ?? true;
  }

  /** What waits for the server, not for the client. */
  get waitingBytes(): number {
    return this.#bytes.request + this.#bytes.list;
  }

  /** So many bytes of that kind are held now. */
  set(kind: ChargeKind, bytes: number): void {
    const held = this.#bytes;
    if (bytes === held[kind]) return;
    if (kind === "watches") this.#account?.addLasting(kind, bytes - held[kind]);
    else this.#account?.add(bytes - held[kind]);
    held[kind] = bytes;
    this.#account?.memory.sawAnswer(held.list + held.unsent);
  }

  /**
   * A message waits whose parts may wait for others too, and then count once. They count until the result is called,
   * also after the end.
   */
  share(parts: readonly Uint8Array[], answerBytes: number): () => void {
    const account = this.#account;
    account?.share(parts, answerBytes);
    return () => account?.unshare(parts);
  }

  /** What is set afterwards does not count. */
  end(): void {
    const { frames, body, request, watches, replies, list, unsent, json } = this.#bytes;
    this.#account?.addLasting("watches", -watches);
    this.#account?.add(-(frames + body + request + replies + list + unsent + json));
    this.#account = undefined;
  }
}
