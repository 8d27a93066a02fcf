/**
 * Counts the large request headers that node:http holds for one connection in its memory account (memory-account.ts).
 * These are headers that are still arriving, those of requests whose response was not sent yet, and those of the last
 * request. Headers of ordinary size are not counted, nor are the bytes of the socket read in which a request starts.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { MemoryAccount } from "../socket/memory-account.ts";

const USUAL_BYTES_MAX = 4096;
/** The overhead of one header field: two strings and their array slots. */
const FIELD_OVERHEAD_BYTES = 64;

/**
 * Node's llhttp parser, which reads from the socket directly. Its per-read callback is the only way to notice headers
 * that never end. The callback is undocumented but long-standing.
 */
interface ReadParser {
  readonly constructor: { readonly kOnExecute?: number };
  [slot: number]: ((parsed: unknown) => void) | null | undefined;
}

export class LongHeads {
  readonly #account: MemoryAccount;
  #last: IncomingMessage | undefined;
  /** True if the read being parsed started inside request headers and has not completed them. */
  #isInHead = true;
  /**
   * The counted bytes to release when the next request's headers are complete. They are the part of those headers read
   * so far, plus the previous request's headers if its response was sent.
   */
  #transientBytes = 0;

  constructor(account: MemoryAccount) {
    this.#account = account;
  }

  /** Hooks the per-read callback. Call this whenever node:http gives the socket a new parser. */
  follow(socket: Socket): void {
    const { parser } = socket as Socket & { readonly parser?: ReadParser | null };
    const slot = parser?.constructor.kOnExecute;
    if (!parser || slot === undefined) return;
    const onExecute = parser[slot];
    if (!onExecute) return;
    parser[slot] = (parsed) => {
      if (typeof parsed === "number") this.#read(parsed);
      onExecute(parsed);
    };
  }

  #read(bytes: number): void {
    if (this.#isInHead) {
      this.#transientBytes += bytes;
      this.#account.add(bytes);
    }
    this.#isInHead = this.#last?.complete ?? true;
  }

  /** Called when a request's headers are complete. `response` is absent for an upgrade request. */
  ended(request: IncomingMessage, response?: ServerResponse): void {
    this.#last = request;
    this.#isInHead = false;
    this.#account.add(-this.#transientBytes);
    this.#transientBytes = 0;
    let bytes = (request.url?.length ?? 0) + (FIELD_OVERHEAD_BYTES * request.rawHeaders.length) / 2;
    for (const text of request.rawHeaders) bytes += text.length;
    if (bytes <= USUAL_BYTES_MAX) return;
    this.#account.add(bytes);
    const onResponded = (): void => {
      if (this.#last === request) this.#transientBytes += bytes;
      else this.#account.add(-bytes);
    };
    if (response === undefined) onResponded();
    else response.once("close", onResponded);
  }
}
