/**
 * The listeners of a transport, and the sockets that they accept: from the connection over the TLS handshake to the
 * first bytes, which tell what is spoken.
 */
import { once } from "node:events";
import { rmSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import type { Clock } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";
import { TurnBudget } from "../../../io/turn-budget.ts";
import { bindHost, LISTENING } from "../socket/bind-host.ts";
import { type ClientMemory, UNLIMITED } from "../socket/client-memory.ts";
import type { TransportLimits } from "../socket/limits.ts";
import { FIRST_BYTES } from "../socket/memory-account.ts";
import { socketBelow } from "../socket/node-internals.ts";
import { probeWhenSilent } from "../socket/tcp-keepalive.ts";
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
  /** With TLS: connections that do not start with a handshake are served without it. */
  readonly alsoPlain?: boolean;
  /** SO_REUSEPORT, where Node can. */
  readonly reusePort?: boolean;
  /** Already listens on the address, and is taken over. */
  readonly reserved?: ReservedPort | undefined;
}

const PREFACE_BYTES = 24;
/** The content type of a TLS handshake record (RFC 8446, 5.1). */
const TLS_HANDSHAKE = 0x16;
const SOCKET_OPTIONS = { noDelay: true };
/** An idle connection in the process and in the kernel (`bench/many-clients.ts`). */
const CONNECTION_BYTES = 12 << 10;
const TLS_CONNECTION_BYTES = 52 << 10;

/** Takes over sockets with the bytes that have arrived. */
export interface SocketTaker {
  /** One more has come, whose protocol is not known yet. */
  connected(): void;
  acceptHttp1(socket: Socket, first: Uint8Array): void;
  acceptHttp2(socket: Socket, first: Uint8Array): void;
}

interface IncomingSocketsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: TransportLimits;
  readonly metrics: TransportMetrics;
  /** Where connections count, and become guests when it is used up. */
  readonly memory?: ClientMemory | undefined;
}

export class IncomingSockets {
  readonly #logger: Logger;
  readonly #limits: TransportLimits;
  readonly #metrics: TransportMetrics;
  readonly #memory: ClientMemory | undefined;
  readonly #guests: Guests;
  readonly #guestsBySocket: WeakMap<Socket, Guest>;
  readonly #taker: SocketTaker;
  readonly #connectionLimit: ConnectionLimit;
  readonly #servers: Server[];
  readonly #tlsListeners: TlsListener[];
  /** All that are open, whoever has them now. */
  readonly #sockets: Set<Socket>;
  readonly #sniffer: ProtocolSniffer;
  readonly #handshakes: HandshakeQueue;
  #isClosing: boolean;
  #onAllClosed: (() => void) | undefined;

  constructor(options: IncomingSocketsOptions, taker: SocketTaker) {
    const { clock, logger, limits, metrics } = options;
    this.#logger = logger;
    this.#limits = limits;
    this.#metrics = metrics;
    this.#memory = options.memory;
    this.#guests = new Guests(clock, options.memory ?? UNLIMITED);
    this.#guestsBySocket = new WeakMap();
    this.#taker = taker;
    this.#sockets = new Set();
    this.#connectionLimit = new ConnectionLimit(limits.connectionsMax, metrics, {
      clock,
      logger,
      sockets: this.#sockets,
    });
    this.#servers = [];
    this.#tlsListeners = [];
    this.#sniffer = new ProtocolSniffer(clock, Math.min(limits.handshakeTimeoutMs, limits.http1HeaderTimeoutMs));
    this.#handshakes = new HandshakeQueue(clock);
    this.#isClosing = false;
    this.#onAllClosed = undefined;
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Opens a listener. Resolves to its address once it accepts; rejects with the system's error. */
  async listen(address: ListenAddress, tls?: ListenerTls, options: ListenOptions = {}): Promise<BoundAddress> {
    const { reserved, alsoPlain = false } = options;
    const accept = this.acceptor(tls, alsoPlain);
    const server = reserved?.server ?? createServer(SOCKET_OPTIONS, accept);
    this.#servers.push(server);
    this.#connectionLimit.add(server);
    if (reserved !== undefined) reserved.serve(accept);
    else if ("socketPath" in address) {
      // A socket left by a process that was killed would refuse the bind; etcd removes it too.
      rmSync(address.socketPath, { force: true });
      server.listen({ path: address.socketPath, ...LISTENING });
    } else {
      server.listen({
        port: address.port,
        host: bindHost(address.host),
        ...LISTENING,
        // Known to Node since 22.12; earlier ones ignore it.
        ...(options.reusePort ? { reusePort: true } : {}),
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

  /** One address may be for both: a TLS handshake starts with byte 0x16, which no request does. */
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

  /** False when there is no memory for it: it is closed then. */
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
    probeWhenSilent(socket);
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
    // A socket may fail before anybody else listens; "close" follows.
    socket.on("error", ignoreError);
    return true;
  }

  #count(bytes: number, sign: 1 | -1): void {
    this.#memory?.promise(sign * FIRST_BYTES);
    this.#memory?.addLasting("connections", sign * bytes);
  }

  /** True when it is a guest whose first bytes show a client that must back off: it is closed then. */
  #refusesGuest(socket: Socket, first: Uint8Array): boolean {
    const guest = this.#guestsBySocket.get(socket);
    if (guest === undefined || !looksLikeGrpc(first) || this.#guests.takesGrpc(guest)) return false;
    socket.destroy();
    return true;
  }

  /** For `MemoryAccount.admitGuest`, if the socket that was taken over is a guest's. `end` ends it gracefully. */
  guestAdmission(socket: Socket, end: () => void): (() => boolean) | undefined {
    const guest = this.#guestsBySocket.get(socketBelow(socket) ?? socket);
    if (guest === undefined) return undefined;
    guest.end = end;
    return () => {
      if (guest.isLeaving || this.#memory?.admits("connection", guest.host) === false) {
        this.#guests.sendAway(guest);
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

  /** Stops listening, and closes what nobody has taken over yet. */
  close(): void {
    this.#isClosing = true;
    for (const server of this.#servers) server.close();
    for (const listener of this.#tlsListeners) listener.destroyUnsecured();
    this.#sniffer.destroy();
  }

  /** Closes all sockets as well. */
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
    // A peer whose certificate took long to look at may have come since.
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
  // The "close" event that follows does the work.
}

/**
 * TLS handshakes that are to begin. Each has the processor for a millisecond or so, and after a restart a thousand
 * clients come at the same moment: all at once they held the loop for a third of a second.
 */
export class HandshakeQueue {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[];
  readonly #budget: TurnBudget;
  #isRunning: boolean;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#waiting = [];
    this.#budget = new TurnBudget(clock);
    this.#isRunning = false;
  }

  /** `begin` gives a socket, whose first bytes have been read, to a TLS server. */
  add(begin: () => void): void {
    this.#waiting.push(begin);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      if (this.#budget.isSpent) await new Promise<void>((resolve) => this.#budget.wait(resolve));
      const begunMs = this.#clock.now();
      this.#waiting.shift()!();
      // Node handles bytes that were read before in the next tick.
      await new Promise<void>((resolve) => process.nextTick(resolve));
      this.#budget.spend(this.#clock.now() - begunMs);
    }
    this.#isRunning = false;
  }
}
