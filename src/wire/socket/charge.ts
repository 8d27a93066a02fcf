/**
 * Tracks the memory held for one call, as part of its connection's account (`client-memory.ts`). All of it is released
 * when the call finishes.
 */
import type { MemoryAccount } from "./memory-account.ts";

/**
 * The kinds of memory that are charged to a call:
 * - `frames`: HTTP/2 or WebSocket frames that were received but not yet consumed
 * - `body`: a JSON request body, while it arrives
 * - `request`: a request that is waiting to be served
 * - `watches`: a stream's watches, or a waiting lock or election. Only this kind counts as long-lived memory
 * - `replies`: a watch stream's responses to requests, which the client has not read
 * - `list`: the data from which a chunked response is built, or a chunk of a snapshot
 * - `unsent`: response messages that are queued outside the transport
 * - `json`: the part of a long response that was converted to JSON, until the client reads it
 */
export type ChargeKind = "frames" | "body" | "request" | "watches" | "replies" | "list" | "unsent" | "json";

export class Charge {
  #account: MemoryAccount | undefined;
  readonly #bytes: Record<ChargeKind, number> = {
    frames: 0,
    body: 0,
    request: 0,
    watches: 0,
    replies: 0,
    list: 0,
    unsent: 0,
    json: 0,
  };

  /** Without an account, nothing is tracked. */
  constructor(account?: MemoryAccount) {
    this.#account = account;
  }

  /** Whether there is memory for one more watch or lock waiter. */
  admits(): boolean {
    return this.#account?.admits() ?? true;
  }

  /**
   * The bytes that are waiting for the server rather than for the client. They do not count when deciding whether the
   * client has stalled.
   */
  get waitingBytes(): number {
    return this.#bytes.request + this.#bytes.list;
  }

  /** Sets the number of bytes of this kind that the call currently holds. */
  set(kind: ChargeKind, bytes: number): void {
    const held = this.#bytes;
    if (bytes === held[kind]) return;
    if (kind === "watches") this.#account?.addLasting(kind, bytes - held[kind]);
    else this.#account?.add(bytes - held[kind]);
    held[kind] = bytes;
    this.#account?.memory.sawResponse(held.list + held.unsent);
  }

  /**
   * Charges a queued message whose parts may also be queued for other clients; shared parts count once. The parts stay
   * charged until the returned function is called, even after {@link end}.
   */
  share(parts: readonly Uint8Array[], responseBytes: number): () => void {
    const account = this.#account;
    account?.share(parts, responseBytes);
    return () => account?.unshare(parts);
  }

  /** Releases everything charged through {@link set}. Later charges are ignored. */
  end(): void {
    const { frames, body, request, watches, replies, list, unsent, json } = this.#bytes;
    this.#account?.addLasting("watches", -watches);
    this.#account?.add(-(frames + body + request + replies + list + unsent + json));
    this.#account = undefined;
  }
}
