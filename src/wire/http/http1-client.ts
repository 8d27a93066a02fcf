/**
 * The server's state for one HTTP/1.1 connection: its latest request, and the memory that node:http holds for it, which
 * is charged to the clients' memory budget (ADR 0053).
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

/** Reading stops once this many pipelined requests await a response. Go's server reads one request at a time. */
const PENDING_REQUESTS_MAX = 100;
/** The memory that node:http allocates for each pipelined request. One read may contain thousands of requests. */
const PIPELINED_BYTES = 4096;

/** The memory of node:http's parser and of one long-lived request, such as a watch, in addition to the socket. */
const PARSER_BYTES = 12 << 10;

export class Http1Client {
  readonly connection: ConnectionInfo;
  readonly account: MemoryAccount;
  readonly heads: LongHeads;
  /** The response to the most recently received request. */
  lastResponse: ServerResponse | undefined;
  /** True once another protocol, such as WebSocket, has taken the connection over. */
  isUpgraded = false;
  /** Notifies the upgraded protocol that the server is shutting down. */
  onDraining: (() => void) | undefined;
  readonly #socket: Socket;
  /** The most recently started exchange. */
  #exchange: Http1Exchange | undefined;
  #pendingRequests = 0;

  /** Opens the connection's memory account. The socket must still be open. */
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
    this.#socket = socket;
  }

  /** The current exchange, if it is the only pending request and its response has not started. */
  get onlyPending(): Http1Exchange | undefined {
    return this.#pendingRequests === 1 && this.#exchange?.hasResponded === false ? this.#exchange : undefined;
  }

  /**
   * Called when a request's headers have arrived. Until its response is sent, its headers, its unread body and its
   * queue entry are charged to the connection.
   */
  arrived(request: IncomingMessage, response: ServerResponse): void {
    this.lastResponse = response;
    this.heads.ended(request, response);
    if (request instanceof CountedRequest) {
      request.countIn(this.account);
      response.once("close", () => request.countIn(undefined));
    }
    // Charge only the requests that are queued after the one being served.
    if (this.#pendingRequests++ > 0) this.account.add(PIPELINED_BYTES);
    // Stop reading on the native handle, bypassing node:http, which would undo its own pause after the next response.
    if (this.#pendingRequests >= PENDING_REQUESTS_MAX) readControlOf(this.#socket)?.readStop();
    response.on("finish", () => this.#onResponseSent());
  }

  /** Creates the exchange for a request that is next to be served. */
  begin(request: IncomingMessage, response: ServerResponse, uploaded?: AsyncIterable<Uint8Array>): Http1Exchange {
    this.#exchange = new Http1Exchange(request, response, this, uploaded);
    return this.#exchange;
  }

  /**
   * Called during shutdown. Closes the connection if all its requests are complete and all responses were written to
   * the kernel.
   */
  drain(): void {
    if (this.isUpgraded) this.onDraining?.();
    else if (this.#pendingRequests === 0 && this.lastResponse?.req.complete !== false) this.#socket.destroy();
  }

  #progress(): Progress {
    const { bytesRead, bytesWritten, writableLength } = this.#socket;
    const isServersTurn = this.onlyPending !== undefined && this.lastResponse?.req.complete === true;
    return {
      movedBytes: bytesRead + bytesWritten - writableLength,
      waitingBytes: isServersTurn ? this.account.bytes : 0,
    };
  }

  #onResponseSent(): void {
    if (--this.#pendingRequests > 0) this.account.add(-PIPELINED_BYTES);
    const handle = readControlOf(this.#socket);
    // Resume reading when one request is left, because it may be waiting for the rest of its body.
    if (this.#pendingRequests === 1 && handle?.reading === true) handle.readStart();
  }
}
