/**
 * The server side of the network layer. Its listeners serve gRPC over HTTP/2, and plain HTTP over HTTP/2 and HTTP/1.1,
 * on one port, with or without TLS.
 *
 * ```
 * accept -> [TLS handshake] -> first bytes -> preface: ServerConnection (gRPC calls, HTTP exchanges)
 *                                          -> else:    node:http (HTTP exchanges)
 * ```
 */

import type { Socket } from "node:net";
import { Interned } from "../../base/collections/interned.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { TurnBudget } from "../../base/io/turn-budget.ts";
import { Deadlines } from "../grpc/deadlines.ts";
import { Inflater } from "../grpc/inflater.ts";
import { ReplyMemory } from "../grpc/reply-memory.ts";
import type { GrpcRouter } from "../grpc/server-call.ts";
import type { HttpHandler } from "../http/http-exchange.ts";
import { Http1Server } from "../http/http1-server.ts";
import type { UpgradeHandler } from "../http/upgrade.ts";
import { FlushQueue } from "../http2/flush-queue.ts";
import { HeldPings } from "../http2/held-pings.ts";
import { DEFAULT_KEEPALIVE, type KeepaliveOptions } from "../http2/keepalive.ts";
import { ClientMemory, UNLIMITED } from "../socket/client-memory.ts";
import type { ConnectionObserver } from "../socket/connection-info.ts";
import { DEFAULT_LIMITS, type TransportLimits } from "../socket/limits.ts";
import { socketInfo } from "../socket/socket-info.ts";
import { InputBuffer } from "../socket/socket-input.ts";
import { OutputBufferPool } from "../socket/socket-output.ts";
import type { ListenerTls } from "../socket/tls-context.ts";
import type { Tracer } from "../tracing/tracer.ts";
import type { ClientShedder } from "./client-shedder.ts";
import type { OriginHeaders, ServerConnectionContext } from "./connection-context.ts";
import { type BoundAddress, IncomingSockets, type ListenAddress, type ListenOptions } from "./incoming-sockets.ts";
import { serverPreface } from "./preface.ts";
import { RequestHead } from "./request-head.ts";
import { RequestTurns } from "./request-turns.ts";
import { ServerConnection } from "./server-connection.ts";
import { TransportMetrics } from "./transport-metrics.ts";

const NO_ROUTES: GrpcRouter = new Map();

export interface TransportOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Without a router, gRPC requests go to the HTTP handler like any other request. */
  readonly router?: GrpcRouter | undefined;
  /** Without a handler only gRPC is served. */
  readonly http?: HttpHandler | undefined;
  /** Takes over HTTP/1.1 connections whose requests ask for another protocol (WebSocket). */
  readonly upgrade?: UpgradeHandler | undefined;
  /** The path that receives large HTTP/1.1 request bodies. Their chunks are views of a reused buffer. */
  readonly uploadPath?: string | undefined;
  /** Supplies the CORS headers for responses to gRPC calls over TLS that have an `Origin` header. */
  readonly originHeaders?: OriginHeaders | undefined;
  readonly limits?: Partial<TransportLimits> | undefined;
  readonly keepalive?: Partial<KeepaliveOptions> | undefined;
  /**
   * If true, TLS clients may ping more often than `keepalive` allows, even without open calls. A flood still closes
   * their connection.
   */
  readonly allowsTlsPings?: boolean | undefined;
  readonly metrics?: TransportMetrics | undefined;
  /** The memory budget for clients, which may be shared with other transports. Default: unlimited. */
  readonly clientMemory?: ClientMemory | undefined;
  /**
   * If true, connections are accepted even when `clientMemory` is used up, so that probes and monitoring get through.
   */
  readonly isForMonitoring?: boolean | undefined;
  /** Starts the trace spans of gRPC calls. */
  readonly tracer?: Tracer | undefined;
  /** Sends gRPC clients elsewhere while the member cannot keep up. */
  readonly shedder?: ClientShedder | undefined;
  /** Called for each new connection, before it has sent anything. */
  readonly onAccepted?: (() => void) | undefined;
  readonly observer?: ConnectionObserver | undefined;
  /** The shared buffer into which sockets are read. */
  readonly input?: InputBuffer | undefined;
}

export class Transport {
  readonly metrics: TransportMetrics;
  readonly #clock: Clock;
  readonly #limits: TransportLimits;
  readonly #incoming: IncomingSockets;
  readonly #context: ServerConnectionContext;
  readonly #http1: Http1Server | undefined;
  readonly #buffers = new OutputBufferPool();
  readonly #input: InputBuffer;
  readonly #flushes = new FlushQueue();
  readonly #reads: TurnBudget;
  readonly #deadlines: Deadlines;
  readonly #connections = new Set<ServerConnection>();
  readonly #observer: ConnectionObserver | undefined;
  readonly #sweeper: Timer;

  constructor(options: TransportOptions) {
    this.metrics = options.metrics ?? new TransportMetrics();
    this.#clock = options.clock;
    this.#observer = options.observer;
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
    const memory = options.isForMonitoring === true ? undefined : options.clientMemory;
    this.#incoming = new IncomingSockets(
      { clock: options.clock, logger: options.logger, limits: this.#limits, metrics: this.metrics, memory },
      {
        connected: () => options.onAccepted?.(),
        acceptHttp1: (socket, first) => this.#acceptHttp1(socket, first),
        acceptHttp2: (socket, first) => {
          if (options.shedder?.isOn !== true) this.#acceptHttp2(socket, first);
          else options.shedder.admit(socket, first, (bytes) => this.#acceptHttp2(socket, bytes));
        },
      },
    );
    this.#deadlines = new Deadlines(options.clock);
    const clientMemory = options.clientMemory ?? new ClientMemory(UNLIMITED, options);
    this.#context = {
      router: options.router,
      http: options.http,
      originHeaders: options.originHeaders,
      logger: options.logger,
      metrics: this.metrics,
      tracer: options.tracer,
      shedder: options.shedder,
      deadlines: this.#deadlines,
      heldPings: new HeldPings(options.clock),
      heads: new Interned(),
      makeHead: (fields) => new RequestHead(fields, options.router ?? NO_ROUTES, this.metrics),
      replyBlocks: new Interned(),
      replyMemory: new ReplyMemory(),
      clientMemory,
      replyTurns: new TurnBudget(options.clock),
      largeTurns: new RequestTurns(options.clock),
      smallTurns: new RequestTurns(options.clock),
      inflater: new Inflater(this.#limits.messageBytesMax),
      keepalive: { ...DEFAULT_KEEPALIVE, ...options.keepalive },
      allowsTlsPings: options.allowsTlsPings ?? false,
      preface: serverPreface(this.#limits),
      services: servicesOf(options.router),
    };
    this.#http1 =
      options.http === undefined
        ? undefined
        : new Http1Server({
            http: options.http,
            clock: options.clock,
            limits: this.#limits,
            logger: options.logger,
            clientMemory,
            upgrade: options.upgrade,
            uploadPath: options.uploadPath,
            observer: options.observer,
          });
    this.#input = options.input ?? new InputBuffer();
    this.#reads = new TurnBudget(options.clock);
    if (options.shedder !== undefined) options.shedder.connections = this.#connections;
    this.#sweeper = options.clock.setRepeating(this.#limits.sweepIntervalMs, () => {
      const now = this.#clock.now();
      for (const connection of this.#connections) connection.sweep(now);
    });
  }

  /** Opens a listener. Resolves to the bound address once it is listening, or rejects with the system error. */
  listen(address: ListenAddress, tls?: ListenerTls, options?: ListenOptions): Promise<BoundAddress> {
    return this.#incoming.listen(address, tls, options);
  }

  /** Returns a function that takes over sockets accepted by another listener. */
  acceptor(tls: ListenerTls | undefined, alsoPlain: boolean): (socket: Socket) => void {
    return this.#incoming.acceptor(tls, alsoPlain);
  }

  #acceptHttp1(socket: Socket, first: Uint8Array): void {
    if (this.#http1 === undefined || this.#incoming.isClosing) socket.destroy();
    else this.#http1.accept(socket, first);
  }

  #acceptHttp2(socket: Socket, first: Uint8Array): void {
    const connection = new ServerConnection(
      {
        socket,
        clock: this.#clock,
        limits: this.#limits,
        outputBuffers: this.#buffers,
        input: this.#input,
        flushes: this.#flushes,
        reads: this.#reads,
      },
      this.#context,
      socketInfo(socket),
      (gone) => {
        this.#connections.delete(gone);
        this.#observer?.onDisconnect(gone.info);
      },
    );
    this.#connections.add(connection);
    this.#observer?.onConnect(connection.info);
    // This callback runs when a connection beyond the memory budget (guests.ts) must close. Drain it in a later turn,
    // so that the error response of its rejected call is sent first.
    connection.account.admitGuest = this.#incoming.guestAdmission(socket, () =>
      this.#clock.nextTurn(() => connection.drain()),
    );
    // Pass a plain Uint8Array like all later reads, not a Buffer, so that the parsing code stays monomorphic in V8.
    connection.receive(new Uint8Array(first), first.length);
    if (this.#incoming.isClosing) connection.drain();
  }

  /**
   * Stops listening, lets calls and requests in flight finish, and closes the connections. Those still open after
   * `graceMs` are destroyed. Resolves when every socket is closed.
   */
  async close(graceMs: number): Promise<void> {
    if (!this.#incoming.isClosing) {
      this.#incoming.close();
      this.#context.shedder?.close();
      this.#http1?.drain();
      for (const connection of this.#connections) connection.drain();
    }
    const force = this.#clock.setTimer(graceMs, () => this.destroy());
    await this.#incoming.allClosed();
    force.cancel();
    this.#stopTimers();
  }

  /** Closes all listeners and connections immediately. */
  destroy(): void {
    this.#http1?.destroy();
    this.#incoming.destroy();
    this.#context.shedder?.close();
    this.#stopTimers();
  }

  #stopTimers(): void {
    this.#sweeper.cancel();
    this.#deadlines.stop();
    this.#context.largeTurns.stop();
    this.#context.smallTurns.stop();
  }
}

function servicesOf(router: GrpcRouter | undefined): ReadonlySet<string> {
  const services = new Set<string>();
  if (router !== undefined) for (const path of router.keys()) services.add(path.slice(1, path.lastIndexOf("/")));
  return services;
}
