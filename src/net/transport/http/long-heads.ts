/**
 * Counts what node:http holds of the heads of a connection's requests: the one that is arriving, those whose answers
 * have not left, and the last one. Heads of a usual size do not count, nor does the first read of one.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { MemoryAccount } from "../socket/memory-account.ts";

const USUAL_BYTES_MAX = 4096;
/** Two strings, and their places in the list. */
const FIELD_OVERHEAD_BYTES = 64;

/**
 * llhttp reads from the socket by itself. The callback for each read is the only sign of a head that does not end; it
 * is old, though not documented.
 */
interface ReadParser {
  readonly constructor: { readonly kOnExecute?: number };
  [slot: number]: ((parsed: unknown) => void) | null | undefined;
}

export class LongHeads {
  readonly #account: MemoryAccount;
  #last: IncomingMessage | undefined;
  /** The read that is being parsed began in a head, and has not ended it. */
  #isInHead: boolean;
  /** What the next head takes the place of: its own beginning, and the last one once that is answered. */
  #passingBytes: number;

  constructor(account: MemoryAccount) {
    this.#account = account;
    this.#last = undefined;
    this.#isInHead = true;
    this.#passingBytes = 0;
  }

  /** node:http has given the socket a new parser. */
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
      this.#passingBytes += bytes;
      this.#account.add(bytes);
    }
    this.#isInHead = this.#last?.complete ?? true;
  }

  /** A head has arrived. No response: it asks for another protocol. */
  ended(request: IncomingMessage, response?: ServerResponse): void {
    this.#last = request;
    this.#isInHead = false;
    this.#account.add(-this.#passingBytes);
    this.#passingBytes = 0;
    let bytes = (request.url?.length ?? 0) + (FIELD_OVERHEAD_BYTES * request.rawHeaders.length) / 2;
    for (const text of request.rawHeaders) bytes += text.length;
    if (bytes <= USUAL_BYTES_MAX) return;
    this.#account.add(bytes);
    const answered = (): void => {
      if (this.#last === request) this.#passingBytes += bytes;
      else this.#account.add(-bytes);
    };
    if (response === undefined) answered();
    else response.once("close", answered);
  }
}
