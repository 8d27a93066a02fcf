/**
 * One connection of HTTP/1.1: its latest request, and the memory that node:http holds for it, as a part of the budget
 * of all clients (ADR 0053).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { ClientMemory } from "../socket/client-memory.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import type { MemoryAccount, Progress } from "../socket/memory-account.ts";
import { readControlOf } from "../socket/node-internals.ts";
import { socketInfo } from "../socket/socket-info.ts";
import { CountedRequest } from "./counted-request.ts";
import { Http1Exchange } from "./http1-exchange.ts";
import { LongHeads } from "./long-heads.ts";

/** Requests that wait for their answers, from which on no more are read: Go's server reads one at a time. */
const UNANSWERED_MAX = 100;
/** What node:http makes of a request. One read may bring thousands. */
const PIPELINED_BYTES = 4096;

/** What node:http and a request that stays open, such as a watch, take beside the socket. */
const PARSER_BYTES = 12 << 10;

export class Http1Client {
  readonly connection: ConnectionInfo;
  readonly account: MemoryAccount;
  readonly heads: LongHeads;
  /** To the last request that has arrived. */
  lastResponse: ServerResponse | undefined;
  /** Another protocol has taken the connection over. */
  isUpgraded: boolean;
  /** Tells that protocol of a drain. */
  onDraining: (() => void) | undefined;
  readonly #socket: Socket;
  /** The last one that was begun. */
  #exchange: Http1Exchange | undefined;
  #unanswered: number;

  /** The socket is open. */
  constructor(socket: Socket, memory: ClientMemory) {
    this.connection = socketInfo(socket);
    this.account = memory.open({
      remoteAddress: this.connection.remoteAddress,
      evict: () => socket.destroy(),
      progress: () => this.#progress(),
    });
    memory.addLasting("connections", PARSER_BYTES);
    socket.once("close", () => {
      this.account.close();
      memory.addLasting("connections", -PARSER_BYTES);
    });
    this.heads = new LongHeads(this.account);
    this.lastResponse = undefined;
    this.isUpgraded = false;
    this.onDraining = undefined;
    this.#socket = socket;
    this.#exchange = undefined;
    this.#unanswered = 0;
  }

  /** The only request that waits, if its answer has not begun. */
  get onlyUnanswered(): Http1Exchange | undefined {
    return this.#unanswered === 1 && this.#exchange?.hasResponded === false ? this.#exchange : undefined;
  }

  /**
   * The head of a request has arrived. Until its answer has left, the head counts, its unread body, and its place in
   * the queue.
   */
  arrived(request: IncomingMessage, response: ServerResponse): void {
    this.lastResponse = response;
    this.heads.ended(request, response);
    if (request instanceof CountedRequest) {
      request.countIn(this.account);
      response.once("close", () => request.countIn(undefined));
    }
    // Those behind the one that is being served.
    if (this.#unanswered++ > 0) this.account.add(PIPELINED_BYTES);
    // Past node:http, which knows nothing of it: its own pause ends with the next answer.
    if (this.#unanswered >= UNANSWERED_MAX) readControlOf(this.#socket)?.readStop();
    response.on("finish", () => this.#answered());
  }

  /** It is the turn of a request that has arrived. */
  begin(request: IncomingMessage, response: ServerResponse, uploaded?: AsyncIterable<Uint8Array>): Http1Exchange {
    this.#exchange = new Http1Exchange(request, response, this, uploaded);
    return this.#exchange;
  }

  /** The server drains: closes the connection if all its requests have come, and the kernel has all their answers. */
  drain(): void {
    if (this.isUpgraded) this.onDraining?.();
    else if (this.#unanswered === 0 && this.lastResponse?.req.complete !== false) this.#socket.destroy();
  }

  #progress(): Progress {
    const { bytesRead, bytesWritten, writableLength } = this.#socket;
    const isServersTurn = this.onlyUnanswered !== undefined && this.lastResponse?.req.complete === true;
    return {
      movedBytes: bytesRead + bytesWritten - writableLength,
      waitingBytes: isServersTurn ? this.account.bytes : 0,
    };
  }

  #answered(): void {
    if (--this.#unanswered > 0) this.account.add(-PIPELINED_BYTES);
    const handle = readControlOf(this.#socket);
    // The last one may wait for the rest of its body.
    if (this.#unanswered === 1 && handle?.reading === true) handle.readStart();
  }
}
