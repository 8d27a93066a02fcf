/**
 * A transport's listeners and the sockets that they accept, from the TCP connection through the TLS handshake to the
 * first bytes, which identify the protocol.
 */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { TurnBudget } from "../../base/io/turn-budget.ts";
import { bindHost, LISTENING } from "../socket/bind-host.ts";
import { type ClientMemory, UNLIMITED } from "../socket/client-memory.ts";
import type { TransportLimits } from "../socket/limits.ts";
import { FIRST_BYTES } from "../socket/memory-account.ts";
import { socketBelow } from "../socket/node-internals.ts";
import { enableTcpKeepalive } from "../socket/tcp-keepalive.ts";
import type { ListenerTls } from "../socket/tls-context.ts";
import { ConnectionLimit } from "./connection-limit.ts";
import { type Guest, Guests, looksLikeGrpc } from "./guests.ts";
import { mayBePreface } from "./preface.ts";
import { ProtocolSniffer } from "./protocol-sniffer.ts";
import type { ReservedPort } from "./reserved-port.ts";
import { TlsListener, type TlsListenerOwner } from "./tls-listener.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

/** Where to listen: a TCP port (0 for any) or a Unix socket. */
export type ListenAddress = { readonly host: string; readonly port: number } | { readonly socketPath: string };

export interface BoundAddress {
  readonly host: string;
  readonly port: number;
}

export interface ListenOptions {
  /** On a TLS listener, also serve connections that do not start with a TLS handshake, in plaintext. */
  readonly alsoPlain?: boolean;
  /** Sets SO_REUSEPORT, if this version of Node supports it. */
  readonly reusePort?: boolean;
  /** A port that is already listening on the address. The transport takes it over. */
  readonly reserved?: ReservedPort | undefined;
}

const PREFACE_BYTES = 24;
/** The content type of a TLS handshake record (RFC 8446, 5.1). */
const TLS_HANDSHAKE = 0x16;
const SOCKET_OPTIONS = { noDelay: true };
/** Memory of an idle connection, in the process and the kernel together (`bench/many-clients.ts`). */
const CONNECTION_BYTES = 12 << 10;
const TLS_CONNECTION_BYTES = 52 << 10;

/** Takes over a socket once its protocol is known, along with the bytes read so far. */
export interface SocketTaker {
  /** Called for each new connection, before its protocol is known. */
  connected(): void;
  acceptHttp1(socket: Socket, first: Uint8Array): void;
  acceptHttp2(socket: Socket, first: Uint8Array): void;
}

interface IncomingSocketsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: TransportLimits;
  readonly metrics: TransportMetrics;
  /**
   * The memory budget that connections count against. Once it is used up, new connections become guests (guests.ts).
   */
  readonly memory?: ClientMemory | undefined;
}

export class IncomingSockets {
  readonly #logger: Logger;
  readonly #limits: TransportLimits;
  readonly #metrics: TransportMetrics;
  readonly #memory: ClientMemory | undefined;
  readonly #guests: Guests;
  readonly #guestsBySocket = new WeakMap<Socket, Guest>();
  readonly #taker: SocketTaker;
  readonly #connectionLimit: ConnectionLimit;
  readonly #servers: Server[] = [];
  readonly #tlsListeners: TlsListener[] = [];
  /** All open sockets, including those that were passed on to the HTTP/1.1 or HTTP/2 code. */
  readonly #sockets = new Set<Socket>();
  readonly #sniffer: ProtocolSniffer;
  readonly #handshakes: HandshakeQueue;
  #isClosing = false;
  #onAllClosed: (() => void) | undefined;

  constructor(options: IncomingSocketsOptions, taker: SocketTaker) {
    const { clock, logger, limits, metrics } = options;
    this.#logger = logger;
    this.#limits = limits;
    this.#metrics = metrics;
    this.#memory = options.memory;
    this.#guests = new Guests(clock, options.memory ?? UNLIMITED);
    this.#taker = taker;
    this.#connectionLimit = new ConnectionLimit(limits.connectionsMax, metrics, {
      clock,
      logger,
      sockets: this.#sockets,
    });
    this.#sniffer = new ProtocolSniffer(clock, Math.min(limits.handshakeTimeoutMs, limits.http1HeaderTimeoutMs));
    this.#handshakes = new HandshakeQueue(clock);
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Opens a listener. Resolves to the bound address once it is listening, or rejects with the system error. */
  async listen(address: ListenAddress, tls?: ListenerTls, options: ListenOptions = {}): Promise<BoundAddress> {
    const { reserved, alsoPlain = false } = options;
    const accept = this.acceptor(tls, alsoPlain);
    const server = reserved?.server ?? createServer(SOCKET_OPTIONS, accept);
    this.#servers.push(server);
    this.#connectionLimit.add(server);
    if (reserved !== undefined) reserved.serve(accept);
    else if ("socketPath" in address) {
      // A socket file left by a killed process would make the bind fail. etcd removes it too.
      rmSync(address.socketPath, { force: true });
      server.listen({ path: address.socketPath, ...LISTENING });
    } else {
      server.listen({
        port: address.port,
        host: bindHost(address.host),
        ...LISTENING,
        reusePort: options.reusePort,
      });
    }
    if (reserved === undefined) await once(server, "listening");
    server.on("error", (error) => this.#logger.warn("listener failed", { error: error.message }));
    const bound = server.address();
    if (bound === null || typeof bound === "string") return { host: bound ?? "", port: 0 };
    return { host: bound.address, port: bound.port };
  }

  acceptor(tls: ListenerTls | undefined, alsoPlain: boolean): (socket: Socket) => void {
    return tls === undefined ? this.#plainAcceptor() : this.#tlsAcceptor(tls, alsoPlain);
  }

  #plainAcceptor(): (socket: Socket) => void {
    return (socket) => {
      if (this.#track(socket, CONNECTION_BYTES)) this.#accept(socket);
    };
  }

  /** One address can serve both TLS and plaintext: a TLS handshake starts with byte 0x16, and no HTTP request does. */
  #tlsAcceptor(tls: ListenerTls, alsoPlain: boolean): (socket: Socket) => void {
    const { server: secure } = this.#tlsListener(tls);
    return (socket) => {
      if (!this.#track(socket, TLS_CONNECTION_BYTES)) return;
      this.#sniffer.sniff(socket, (bytes) => () => {
        if (bytes[0] === TLS_HANDSHAKE && this.#refusesGuest(socket, bytes)) return;
        socket.pause();
        socket.unshift(bytes);
        if (bytes[0] === TLS_HANDSHAKE || !alsoPlain)
          this.#handshakes.add(() => {
            if (this.#isClosing) socket.destroy();
            else if (!socket.destroyed) secure.emit("connection", socket);
          });
        else {
          this.#accept(socket);
          socket.resume();
        }
      });
    };
  }

  #tlsListener(tls: ListenerTls): TlsListener {
    const owner: TlsListenerOwner = {
      logger: this.#logger,
      metrics: this.#metrics,
      isClosing: () => this.#isClosing,
      accept: (socket, onSilentEnd) => this.#accept(socket, onSilentEnd),
    };
    const listener = new TlsListener(tls, owner, this.#limits.handshakeTimeoutMs, SOCKET_OPTIONS);
    this.#tlsListeners.push(listener);
    return listener;
  }

  /** Registers a new socket. If there is no memory for it, closes it and returns false. */
  #track(socket: Socket, bytes: number): boolean {
    let guest: Guest | undefined;
    if (this.#memory?.admits("connection", socket.remoteAddress ?? "") === false) {
      guest = this.#guests.enter(socket.remoteAddress ?? "", bytes, () => socket.destroy());
      if (guest === undefined) {
        socket.destroy();
        return false;
      }
      this.#guestsBySocket.set(socket, guest);
    } else this.#count(bytes, 1);
    enableTcpKeepalive(socket);
    this.#taker.connected();
    this.#sockets.add(socket);
    this.#metrics.connections++;
    this.#metrics.connectionsTotal++;
    this.#connectionLimit.check();
    socket.on("close", () => {
      if (guest === undefined || !this.#guests.remove(guest)) this.#count(bytes, -1);
      this.#sockets.delete(socket);
      this.#metrics.connections--;
      this.#connectionLimit.check();
      this.#checkClosed();
    });
    // A socket may fail before any other error listener is attached. A "close" event follows.
    socket.on("error", ignoreError);
    return true;
  }

  #count(bytes: number, sign: 1 | -1): void {
    this.#memory?.reserve(sign * FIRST_BYTES);
    this.#memory?.addLasting("connections", sign * bytes);
  }

  /**
   * Closes the socket and returns true if it is a guest whose first bytes show a gRPC client, and `Guests.takesGrpc`
   * turns it away. The failed dial makes the client back off.
   */
  #refusesGuest(socket: Socket, first: Uint8Array): boolean {
    const guest = this.#guestsBySocket.get(socket);
    if (guest === undefined || !looksLikeGrpc(first) || this.#guests.takesGrpc(guest)) return false;
    socket.destroy();
    return true;
  }

  /**
   * If the socket is a guest, returns the callback for `MemoryAccount.admitGuest`. The callback makes the guest a
   * regular connection if there is memory by then. Otherwise it calls `end`, which must close the connection
   * gracefully, and returns false.
   */
  guestAdmission(socket: Socket, end: () => void): (() => boolean) | undefined {
    const guest = this.#guestsBySocket.get(socketBelow(socket) ?? socket);
    if (guest === undefined) return undefined;
    guest.end = end;
    return () => {
      if (guest.isLeaving || this.#memory?.admits("connection", guest.host) === false) {
        this.#guests.disconnect(guest);
        return false;
      }
      if (this.#guests.remove(guest)) this.#count(guest.bytes, 1);
      return true;
    };
  }

  /** Reads until HTTP/1.1 and HTTP/2 can be told apart, then hands the socket over. */
  #accept(socket: Socket, onSilentEnd?: () => void): void {
    const decide = (bytes: Uint8Array): (() => void) | undefined => {
      if (!mayBePreface(bytes)) return () => this.#taker.acceptHttp1(socket, bytes);
      if (bytes.length < PREFACE_BYTES) return undefined;
      return () => {
        if (!this.#refusesGuest(socket, bytes)) this.#taker.acceptHttp2(socket, bytes);
      };
    };
    this.#sniffer.sniff(socket, decide, () => {
      if (!this.#isClosing) onSilentEnd?.();
    });
  }

  /** Stops listening, and closes the sockets whose protocol is not known yet. */
  close(): void {
    this.#isClosing = true;
    for (const server of this.#servers) server.close();
    for (const listener of this.#tlsListeners) listener.destroyUnsecured();
    this.#sniffer.destroy();
  }

  /** Stops listening and closes all sockets. */
  destroy(): void {
    this.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Resolves when every socket is closed. */
  async allClosed(): Promise<void> {
    if (this.#sockets.size > 0) {
      await new Promise<void>((resolve) => {
        const before = this.#onAllClosed;
        this.#onAllClosed = () => {
          before?.();
          resolve();
        };
      });
    }
    // During the wait, a slow certificate check may have completed. Its socket then waits for its first bytes in the
    // protocol sniffer, which must be stopped again.
    this.#sniffer.destroy();
  }

  #checkClosed(): void {
    if (this.#sockets.size > 0) return;
    const done = this.#onAllClosed;
    this.#onAllClosed = undefined;
    done?.();
  }
}

function ignoreError(): void {
  // Ignore the error. The "close" event that follows does the cleanup.
}

/**
 * Spreads TLS handshakes over turns. Each takes about a millisecond of CPU, and after a restart a thousand clients
 * connect at once. Run together, their handshakes would block the event loop for a third of a second.
 */
export class HandshakeQueue {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  readonly #budget: TurnBudget;
  #isRunning = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#budget = new TurnBudget(clock);
  }

  /** Queues a handshake. `begin` must pass a socket, whose first bytes have been read, to a TLS server. */
  add(begin: () => void): void {
    this.#waiting.push(begin);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      if (this.#budget.isSpent) await new Promise<void>((resolve) => this.#budget.wait(resolve));
      const startMs = this.#clock.now();
      this.#waiting.shift()!();
      // Node processes the already buffered bytes in the next tick, so wait for it before measuring the time.
      await new Promise<void>((resolve) => process.nextTick(resolve));
      this.#budget.spend(this.#clock.now() - startMs);
    }
    this.#isRunning = false;
  }
}
