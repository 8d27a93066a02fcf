/**
 * Serves HTTP/1.1 on a port that also serves HTTP/2. Sockets that do not start with the HTTP/2 preface are passed to a
 * node:http server that never listens itself. Its timeouts close incomplete requests (Slowloris). Each request becomes
 * an `HttpExchange`.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { TransientSet } from "../../base/collections/transient-set.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { Charge } from "../socket/charge.ts";
import type { ClientMemory } from "../socket/client-memory.ts";
import type { ConnectionObserver } from "../socket/connection-info.ts";
import type { TransportLimits } from "../socket/limits.ts";
import { currentResponseOf, httpParserOf } from "../socket/node-internals.ts";
import { CountedRequest } from "./counted-request.ts";
import { type HttpHandler, headerOf, serveExchange, splitTarget } from "./http-exchange.ts";
import { Http1Client } from "./http1-client.ts";
import type { Http1Exchange } from "./http1-exchange.ts";
import type { UpgradeHandler } from "./upgrade.ts";
import { takeUpload } from "./upload.ts";

/** How often node:http checks for incomplete requests that have timed out. */
const CHECK_INTERVAL_MS = 1000;
/** How long a connection stays open for its response after the client has half-closed it. */
const HALF_CLOSED_MS_MAX = 1000;

export interface Http1ServerOptions {
  readonly http: HttpHandler;
  readonly clock: Clock;
  readonly limits: TransportLimits;
  readonly logger: Logger;
  readonly clientMemory: ClientMemory;
  /** Without this handler, upgrade requests are served as plain requests. */
  readonly upgrade?: UpgradeHandler | undefined;
  /** The path that receives large request bodies (upload.ts). */
  readonly uploadPath?: string | undefined;
  readonly observer?: ConnectionObserver | undefined;
}

export class Http1Server {
  readonly #server: Server<typeof CountedRequest>;
  readonly #options: Http1ServerOptions;
  readonly #clients = new WeakMap<Duplex, Http1Client>();
  /** The clients whose sockets are open. */
  readonly #open = new TransientSet<Http1Client>();
  #draining = false;

  constructor(options: Http1ServerOptions) {
    this.#options = options;
    const { limits, upgrade } = options;
    this.#server = createServer(
      {
        headersTimeout: Math.min(limits.http1HeaderTimeoutMs, limits.http1RequestTimeoutMs || Number.POSITIVE_INFINITY),
        requestTimeout: limits.http1RequestTimeoutMs,
        connectionsCheckingInterval: Math.min(CHECK_INTERVAL_MS, limits.http1HeaderTimeoutMs),
        maxHeaderSize: limits.headerListBytesMax,
        keepAliveTimeout: limits.http1IdleTimeoutMs,
        IncomingMessage: CountedRequest,
      },
      (request, response) => this.#onRequest(request, response),
    );
    // Lets each socket's own `allowHalfOpen` decide what a half-close does. This option is undocumented but
    // long-standing.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    this.#server.on("connection", leaveUpgradeBodies);
    this.#server.on("connection", (socket: Socket) => this.#clientOf(socket).heads.follow(socket));
    this.#server.on("clientError", (error: ClientError, socket) => this.#onClientError(error, socket));
    if (upgrade !== undefined)
      this.#server.on("upgrade", (request: IncomingMessage, socket: Socket, first: Uint8Array) =>
        this.#onUpgrade(upgrade, request, socket, first),
      );
    // node:http starts its timeout checks on "listening", but this server never listens: sockets are passed to it.
    this.#server.emit("listening");
  }

  /** Takes over a socket and the bytes read from it so far. */
  accept(socket: Socket, first: Uint8Array): void {
    const { uploadPath, clock } = this.#options;
    const upload = uploadPath === undefined ? undefined : takeUpload(socket, first, uploadPath, clock);
    if (upload !== undefined) {
      this.#onRequest(upload.request, upload.response, upload.chunks);
      return;
    }
    socket.prependListener("end", () => this.#onClientEnd(socket));
    this.#server.emit("connection", socket);
    // Replay the bytes that were already read.
    socket.emit("data", withCarriageReturns(first));
  }

  #onRequest(request: IncomingMessage, response: ServerResponse, uploaded?: AsyncIterable<Uint8Array>): void {
    const client = this.#clientOf(request.socket);
    client.arrived(request, response);
    const serve = (): void => {
      if (request.socket.destroyed) return;
      const status = headRefusal(request);
      if (status === undefined) this.#serve(client, client.begin(request, response, uploaded), response);
      else refuse(request.socket, status);
    };
    // Serve pipelined requests in order, one per turn, so that other clients are served in between. Wait until the
    // response owns the socket, because only then is it notified of a disconnect. After node:http has rejected a
    // request itself, no later response gets the socket.
    if (response.socket !== null) serve();
    else response.once("socket", () => this.#options.clock.nextTurn(serve));
  }

  #serve(client: Http1Client, exchange: Http1Exchange, response: ServerResponse): void {
    response.on("finish", () => {
      // Drain in the next turn, because the end of the request may not have been read yet.
      if (this.#draining) this.#options.clock.nextTurn(() => client.drain());
    });
    serveExchange(exchange, this.#options.http, this.#options.logger);
  }

  /** Returns the socket's client state, and creates it on first use. The socket must be open at that time. */
  #clientOf(socket: Socket): Http1Client {
    return this.#clients.get(socket) ?? this.#newClient(socket);
  }

  #newClient(socket: Socket): Http1Client {
    const client = new Http1Client(socket, this.#options.clientMemory);
    this.#clients.set(socket, client);
    this.#open.add(client);
    this.#options.observer?.onConnect(client.connection);
    socket.once("close", () => {
      this.#open.delete(client);
      this.#options.observer?.onDisconnect(client.connection);
      this.#closeIfDrained();
    });
    return client;
  }

  /**
   * Handles the client's FIN. The client may be gone, or may only have half-closed, as `nc -N` does. As in Go's server,
   * a single pending request is cancelled but may still get a response. In any other state the socket closes now.
   */
  #onClientEnd(socket: Socket): void {
    const exchange = this.#clients.get(socket)?.onlyPending;
    if (exchange === undefined) return;
    socket.allowHalfOpen = true;
    const timer = this.#options.clock.setTimer(HALF_CLOSED_MS_MAX, () => socket.destroy());
    socket.once("close", () => timer.cancel());
    exchange.cancel();
  }

  #onClientError(error: ClientError, socket: Duplex): void {
    const code = error.code ?? "";
    const response = this.#clients.get(socket)?.lastResponse;
    if (code.startsWith("HPE_") && response?.req.complete === true && !response.writableFinished) {
      // The malformed bytes follow a complete request. Send that request's response first, and then close.
      response.shouldKeepAlive = false;
      return;
    }
    const isHttp = !NOT_HTTP.has(code) || REQUEST_LINE.test(Buffer.from(error.rawPacket ?? []).toString("latin1"));
    if (isHttp && code !== "ECONNRESET" && isResponseDue(response)) refuse(socket, REFUSALS[code] ?? 400);
    else socket.destroy();
  }

  #onUpgrade(upgrade: UpgradeHandler, request: IncomingMessage, socket: Socket, first: Uint8Array): void {
    const before = this.#clients.get(socket)?.lastResponse;
    if (before !== undefined && !before.writableFinished) {
      // node:http has detached from the socket, so forward "drain" to the earlier responses that are still being
      // written.
      const onDrain = (): void => void currentResponseOf(socket)?.emit("drain");
      socket.on("drain", onDrain);
      before.on("finish", () => {
        socket.off("drain", onDrain);
        this.#onUpgrade(upgrade, request, socket, first);
      });
      return;
    }
    if (socket.destroyed) return;
    const status = headRefusal(request);
    if (status !== undefined) {
      refuse(socket, status);
      return;
    }
    if (first.length > 0) socket.unshift(first);
    const client = this.#clientOf(socket);
    const { connection, account, heads } = client;
    heads.ended(request);
    client.isUpgraded = upgrade({
      method: request.method ?? "GET",
      ...splitTarget(request.url ?? "/"),
      connection,
      charge: new Charge(account),
      header: (name) => headerOf(request, name),
      socket,
      whenDraining: (callback) => {
        client.onDraining = callback;
      },
    });
    if (client.isUpgraded) return;
    // The upgrade was declined. Push the request back, so that node:http parses it again as a plain request.
    socket.unshift(plainHead(request));
    this.#server.emit("connection", socket);
  }

  /** Closes idle connections. Busy connections close after their response. */
  drain(): void {
    this.#draining = true;
    for (const client of this.#open) client.drain();
    this.#closeIfDrained();
  }

  /**
   * Closes the node:http server only after all connections have closed. `close()` would destroy a connection whose
   * response has ended, even with unsent bytes in its socket.
   */
  #closeIfDrained(): void {
    if (this.#draining && this.#open.size === 0) this.#server.close();
  }

  destroy(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}

/**
 * Whether bytes written now would be taken as the response to the request that is being read. `last` is the response to
 * the last request whose headers arrived.
 */
function isResponseDue(last: ServerResponse | undefined): boolean {
  if (last === undefined) return true;
  return last.req.complete ? last.writableFinished : last.socket !== null && !last.headersSent;
}

/** Writes an error response directly to the socket and closes it, because the start of the next request is unknown. */
function refuse(socket: Duplex, status: number): void {
  const text = `${status} ${STATUS_CODES[status]}`;
  const head = `HTTP/1.1 ${text}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n`;
  if (socket.writable) socket.write(head + text);
  socket.destroy();
}

/**
 * The return value that tells llhttp that a message has no body, and that the following bytes belong to another
 * protocol.
 */
const ENDS_WITH_HEAD = 2;

/**
 * Keeps the body of an upgrade request in the socket, so that it can be parsed again if the upgrade is declined. Node
 * 26 would consume it. Node's `shouldUpgradeCallback` is no alternative, because it loses the requests that follow a
 * declined upgrade.
 */
function leaveUpgradeBodies(socket: Socket): void {
  const parser = httpParserOf(socket);
  if (!parser) return;
  const onIncoming = parser.onIncoming.bind(parser);
  parser.onIncoming = (request, keepAlive) => {
    const next = onIncoming(request, keepAlive);
    return request.upgrade ? ENDS_WITH_HEAD : next;
  };
}

/** Serializes a request's headers without the upgrade headers, to be parsed again as a plain request. */
function plainHead(request: IncomingMessage): Uint8Array {
  let head = `${request.method} ${request.url} HTTP/${request.httpVersion}\r\n`;
  const { rawHeaders } = request;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    if (/^(upgrade|http2-settings)$/i.test(rawHeaders[i]!)) continue;
    head += `${rawHeaders[i]}: ${rawHeaders[i + 1]}\r\n`;
  }
  return Buffer.from(`${head}\r\n`, "latin1");
}

/**
 * Converts bare LF line endings in request headers to CRLF. Scripts may send them, and Go's server accepts them (RFC
 * 9112 section 2.2), but node:http does not. Only a connection's first bytes are converted, which is enough for a
 * script's request.
 */
function withCarriageReturns(first: Uint8Array): Uint8Array {
  const lineEnd = first.indexOf(0x0a);
  if (lineEnd < 1 || first[lineEnd - 1] === 0x0d) return first;
  const text = Buffer.from(first).toString("latin1");
  const head = /^.*?\n\r?\n/s.exec(text)?.[0] ?? text;
  return Buffer.from(head.replace(/\r?\n/g, "\r\n") + text.slice(head.length), "latin1");
}

/** The error of node:http's "clientError" event, such as a parse error. */
interface ClientError extends NodeJS.ErrnoException {
  readonly rawPacket?: Uint8Array;
}

const REFUSALS: Readonly<Record<string, number>> = {
  HPE_INVALID_METHOD: 405,
  HPE_HEADER_OVERFLOW: 431,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};
/**
 * Parse errors that may mean that the first line is not HTTP at all. The connection is then closed without a response,
 * as etcd's connection multiplexer does.
 */
const NOT_HTTP: ReadonlySet<string> = new Set(["HPE_INVALID_METHOD", "HPE_INVALID_CONSTANT", "HPE_INVALID_VERSION"]);
const REQUEST_LINE = /^\S+ \S+ HTTP\/1\.\d\r?\n/;

/**
 * Guards against request smuggling: detects headers that node:http accepts although a proxy in front of it may have
 * parsed them differently. Returns the error status, after which the connection must close, or undefined if the request
 * can be served.
 */
function headRefusal({ rawHeaders, headers, httpVersion }: IncomingMessage): number | undefined {
  // At most one Host header is allowed (RFC 9112 section 3.2).
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) if (rawHeaders[i]!.toLowerCase() === "host") hosts++;
  if (hosts > 1) return 400;
  // Only chunked transfer coding is supported, and not on HTTP/1.0 (RFC 9112 section 6.1).
  const coding = headers["transfer-encoding"];
  if (coding === undefined) return undefined;
  if (httpVersion === "1.0") return 400;
  return coding.toLowerCase() === "chunked" ? undefined : 501;
}
