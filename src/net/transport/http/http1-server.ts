/**
 * HTTP/1.1 on a port that also speaks HTTP/2: sockets whose first bytes are not the HTTP/2 preface are handed to a
 * node:http server that never listens itself. Its timeouts end half-sent requests (slow loris); requests become
 * HttpExchange.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import type { Clock } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";
import { Charge } from "../socket/charge.ts";
import type { ClientMemory } from "../socket/client-memory.ts";
import type { TransportLimits } from "../socket/limits.ts";
import { currentResponseOf, httpParserOf } from "../socket/node-internals.ts";
import { CountedRequest } from "./counted-request.ts";
import { type HttpHandler, headerOf, serveExchange, splitTarget } from "./http-exchange.ts";
import { Http1Client } from "./http1-client.ts";
import type { Http1Exchange } from "./http1-exchange.ts";
import type { UpgradeHandler } from "./upgrade.ts";
import { takeUpload } from "./upload.ts";

/** How often half-sent requests are looked for. */
const CHECK_INTERVAL_MS = 1000;
/** How long a connection waits for a response after the client has closed its half. */
const HALF_CLOSED_MS_MAX = 1000;

export interface Http1ServerOptions {
  readonly http: HttpHandler;
  readonly clock: Clock;
  readonly limits: TransportLimits;
  readonly logger: Logger;
  readonly clientMemory: ClientMemory;
  /** Without one, requests for another protocol are served as plain ones. */
  readonly upgrade?: UpgradeHandler | undefined;
  /** Where large bodies are sent to. */
  readonly uploadPath?: string | undefined;
}

export class Http1Server {
  readonly #server: Server<typeof CountedRequest>;
  readonly #options: Http1ServerOptions;
  readonly #clients: WeakMap<Duplex, Http1Client>;
  /** Those whose sockets are open. */
  readonly #open: TransientSet<Http1Client>;
  #draining: boolean;

  constructor(options: Http1ServerOptions) {
    this.#options = options;
    this.#clients = new WeakMap();
    this.#open = new TransientSet();
    this.#draining = false;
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
    // Leaves it to each socket's `allowHalfOpen`. The switch is old, though not documented.
    Object.assign(this.#server, { httpAllowHalfOpen: true });
    this.#server.on("connection", leaveUpgradeBodies);
    this.#server.on("connection", (socket: Socket) => this.#clientOf(socket).heads.follow(socket));
    this.#server.on("clientError", (error: ClientError, socket) => this.#onClientError(error, socket));
    if (upgrade !== undefined)
      this.#server.on("upgrade", (request: IncomingMessage, socket: Socket, first: Uint8Array) =>
        this.#onUpgrade(upgrade, request, socket, first),
      );
    // node:http starts its timeout checks when it listens; this server only ever gets sockets handed over.
    this.#server.emit("listening");
  }

  /** Takes over a socket and the bytes read from it so far. */
  accept(socket: Socket, first: Uint8Array): void {
    const { uploadPath, clock } = this.#options;
    const upload = uploadPath === undefined ? undefined : takeUpload(socket, first, uploadPath, clock);
    if (upload !== undefined) {
      this.#onRequest(upload.request, upload.response, upload.pieces);
      return;
    }
    socket.prependListener("end", () => this.#onClientEnd(socket));
    this.#server.emit("connection", socket);
    // As if it had been read just now.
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
    // One at a time and a turn for each, as they come: others are served in between.
    // Only the response that has the socket hears of its end. Behind a refusal that node:http makes itself, none gets
    // it.
    if (response.socket !== null) serve();
    else response.once("socket", () => this.#options.clock.nextTurn(serve));
  }

  #serve(client: Http1Client, exchange: Http1Exchange, response: ServerResponse): void {
    response.on("finish", () => {
      // The end of the request may be read a little later.
      if (this.#draining) this.#options.clock.nextTurn(() => client.drain());
    });
    serveExchange(exchange, this.#options.http, this.#options.logger);
  }

  /** The first time, the socket is open. */
  #clientOf(socket: Socket): Http1Client {
    return this.#clients.get(socket) ?? this.#newClient(socket);
  }

  #newClient(socket: Socket): Http1Client {
    const client = new Http1Client(socket, this.#options.clientMemory);
    this.#clients.set(socket, client);
    this.#open.add(client);
    socket.once("close", () => {
      this.#open.delete(client);
      this.#closeIfDrained();
    });
    return client;
  }

  /**
   * The client is gone, or has closed only its half, as `nc -N` does: nobody can tell. As in Go's server, its request
   * is cancelled and may still be answered. In all other states the socket ends now.
   */
  #onClientEnd(socket: Socket): void {
    const exchange = this.#clients.get(socket)?.onlyUnanswered;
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
      // What is wrong came behind a whole request, which is answered first.
      response.shouldKeepAlive = false;
      return;
    }
    const isHttp = !NOT_HTTP.has(code) || REQUEST_LINE.test(Buffer.from(error.rawPacket ?? []).toString("latin1"));
    if (isHttp && code !== "ECONNRESET" && isAnswerDue(response)) refuse(socket, REFUSALS[code] ?? 400);
    else socket.destroy();
  }

  #onUpgrade(upgrade: UpgradeHandler, request: IncomingMessage, socket: Socket, first: Uint8Array): void {
    const before = this.#clients.get(socket)?.lastResponse;
    if (before !== undefined && !before.writableFinished) {
      // node:http has let go of the socket, and no longer tells the answers before that there is room again.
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
    // Read again once node:http is done with what it has just read.
    socket.unshift(plainHead(request));
    this.#server.emit("connection", socket);
  }

  /** Closes idle connections; those in use close after their response. */
  drain(): void {
    this.#draining = true;
    for (const client of this.#open) client.drain();
    this.#closeIfDrained();
  }

  /**
   * Not earlier: node:http would close the connection of a response that has ended, whatever still waits in its socket.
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
 * Whether the next bytes to the client would begin the answer to the request that is being read. `last` belongs to the
 * last head that came.
 */
function isAnswerDue(last: ServerResponse | undefined): boolean {
  if (last === undefined) return true;
  return last.req.complete ? last.writableFinished : last.socket !== null && !last.headersSent;
}

/** Answers past node:http, and closes: where the next request would begin is not known. */
function refuse(socket: Duplex, status: number): void {
  const text = `${status} ${STATUS_CODES[status]}`;
  const head = `HTTP/1.1 ${text}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n`;
  if (socket.writable) socket.write(head + text);
  socket.destroy();
}

/** Tells llhttp that a message ends with its head, and that what follows is another protocol's. */
const ENDS_WITH_HEAD = 2;

/**
 * Leaves the body of an upgrade in the socket, from where it is read again if the upgrade is declined. Node 26 takes it
 * out. Its `shouldUpgradeCallback` is no way around that: it loses the requests behind one that it declines.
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

/** The head of a request without its wish for another protocol, to be read again. */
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
 * Scripts may end the lines of a head without a carriage return, and Go's server takes that (RFC 9112 section 2.2);
 * node:http does not. Only for the first bytes of a connection, which hold what a script says.
 */
function withCarriageReturns(first: Uint8Array): Uint8Array {
  const lineEnd = first.indexOf(0x0a);
  if (lineEnd < 1 || first[lineEnd - 1] === 0x0d) return first;
  const text = Buffer.from(first).toString("latin1");
  const head = /^.*?\n\r?\n/s.exec(text)?.[0] ?? text;
  return Buffer.from(head.replace(/\r?\n/g, "\r\n") + text.slice(head.length), "latin1");
}

/** What node:http says of bytes that it cannot read. */
interface ClientError extends NodeJS.ErrnoException {
  readonly rawPacket?: Uint8Array;
}

const REFUSALS: Readonly<Record<string, number>> = {
  HPE_INVALID_METHOD: 405,
  HPE_HEADER_OVERFLOW: 431,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
  ERR_HTTP_REQUEST_TIMEOUT: 408,
};
/** The first line may be no HTTP request: then the connection is closed without a word, as etcd's multiplexer does. */
const NOT_HTTP: ReadonlySet<string> = new Set(["HPE_INVALID_METHOD", "HPE_INVALID_CONSTANT", "HPE_INVALID_VERSION"]);
const REQUEST_LINE = /^\S+ \S+ HTTP\/1\.\d\r?\n/;

/**
 * From here on Node drops fields without a word, also a `Content-Length` that it obeys (CVE-2026-58044). Its newer
 * releases refuse them.
 */
const FIELDS_MAX = 1000;

/**
 * Heads that node:http lets through although a proxy before it may have read them differently. Their connections end
 * with the refusal.
 * The status that the head deserves; undefined for one that can be served.
 */
function headRefusal({ rawHeaders, headers, httpVersion }: IncomingMessage): number | undefined {
  if (rawHeaders.length >= 2 * FIELDS_MAX) return 431;
  // RFC 9112 section 3.2.
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) if (rawHeaders[i]!.toLowerCase() === "host") hosts++;
  if (hosts > 1) return 400;
  // Section 6.1.
  const coding = headers["transfer-encoding"];
  if (coding === undefined) return undefined;
  if (httpVersion === "1.0") return 400;
  return coding.toLowerCase() === "chunked" ? undefined : 501;
}
