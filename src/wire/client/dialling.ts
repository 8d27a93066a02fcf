/**
 * Dials a gRPC connection: opens the socket, performs the TLS handshake, and waits for the server's first SETTINGS
 * frame, which proves that it speaks HTTP/2.
 */

import { connect as connectTcp, type Socket } from "node:net";
import { basename } from "node:path";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { splitHostPort, tlsServerName } from "../../base/go/go-address.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import { TurnBudget } from "../../base/io/turn-budget.ts";
import { Deadlines } from "../grpc/deadlines.ts";
import { FlushQueue } from "../http2/flush-queue.ts";
import type { KeepaliveOptions } from "../http2/keepalive.ts";
import { alternativeNames, matchesHost } from "../socket/certificate-names.ts";
import { type LookupSettings, withHostLookup } from "../socket/host-lookup.ts";
import { DEFAULT_LIMITS, type TransportLimits } from "../socket/limits.ts";
import { type DialTls, useSecondOpinion } from "../socket/second-opinion.ts";
import { InputBuffer } from "../socket/socket-input.ts";
import { OutputBufferPool } from "../socket/socket-output.ts";
import { tlsErrorText } from "../socket/tls-error-text.ts";
import { ClientConnection } from "./client-connection.ts";
import { GrpcError } from "./grpc-error.ts";
import { type HttpProxy, requestTunnel } from "./proxy-tunnel.ts";

export interface DialOptions {
  readonly clock: Clock;
  readonly address: { readonly host: string; readonly port: number } | { readonly socketPath: string };
  /** An HTTP proxy to tunnel through. It is ignored for Unix sockets. */
  readonly proxy?: HttpProxy | undefined;
  /** Enables TLS, with ALPN "h2". `servername` defaults to the host, or to the file name of a Unix socket. */
  readonly tls?: DialTls | undefined;
  /** The total timeout for connecting, the TLS handshake and the server's first SETTINGS frame. */
  readonly dialTimeoutMs?: number | undefined;
  /** Pings are off by default. With `permitWithoutStream`, they are also sent while there are no calls. */
  readonly keepalive?: Partial<KeepaliveOptions> | undefined;
  readonly limits?: Partial<TransportLimits> | undefined;
  /** Tells the server that the owner has other endpoints, and repeats a refused call there (ADR 0069). */
  readonly hasOtherEndpoints?: boolean | undefined;
  /** `onDraining` and `onClosed` are called only if the dial succeeded. */
  readonly onDraining?: ((reason: string) => void) | undefined;
  readonly onClosed?: ((reason: string) => void) | undefined;
}

/** Like Go clients, accept responses of up to 2 GiB by default. */
const LIMITS: TransportLimits = {
  ...DEFAULT_LIMITS,
  messageBytesMax: 0x7fffffff,
  streamWindowBytes: 4 * 1024 * 1024,
};
const KEEPALIVE: KeepaliveOptions = { intervalMs: 0, timeoutMs: 20_000, minTimeMs: 0, permitWithoutStream: false };
/**
 * The default dial timeout. As in grpc-go, it covers the name lookup, the TCP connection, TLS and the first SETTINGS
 * frame together.
 */
export const GRPC_DIAL_TIMEOUT_MS = 20_000;
/**
 * The idle time before TCP keepalive probes start. Without them, and with pings off, a watch would never notice that
 * the server's machine has lost power.
 */
const IDLE_BEFORE_PROBES_MS = 15_000;

export class Dialling {
  readonly #options: DialOptions;
  #socket: Socket | undefined;
  readonly #timer: Timer;
  readonly #outcome: PromiseWithResolvers<ClientConnection> = Promise.withResolvers();
  #isOver = false;

  constructor(options: DialOptions) {
    const { address, clock, proxy } = options;
    this.#options = options;
    this.#timer = clock.setTimer(options.dialTimeoutMs ?? GRPC_DIAL_TIMEOUT_MS, () => this.#fail("dial timed out"));
    if (proxy === undefined || "socketPath" in address) {
      this.#connect();
      return;
    }
    const tunnel = withHostLookup((byName) => connectTcp({ port: proxy.port, host: proxy.host, ...byName }));
    this.#socket = tunnel;
    tunnel.once("error", (error) => this.#failWith(error));
    tunnel.once("connect", () =>
      requestTunnel(tunnel, address, proxy, (refusal) => {
        if (refusal !== undefined) this.#fail(refusal);
        if (!this.#isOver) this.#connect(tunnel);
      }),
    );
  }

  /** `tunnel` is an established connection to the server through a proxy. */
  #connect(tunnel?: Socket): void {
    let socket: Socket;
    try {
      socket = withHostLookup((byName) => openSocket(this.#options, byName, tunnel));
    } catch (error) {
      // Node rejected the socket options, for example a certificate or key that is not valid PEM.
      this.#failWith(error as Error);
      return;
    }
    this.#socket = socket;
    useSecondOpinion(socket, this.#options.tls?.secondOpinion);
    let isConnected = false;
    socket.on("error", (error) => {
      // Once connected, `ClientConnection` reports errors itself.
      if (!isConnected) this.#failWith(error);
      // Node leaves a TLS socket open after a record error.
      socket.destroy();
    });
    const onConnected = (): void => {
      isConnected = true;
      // Set no-delay and keepalive by method calls, because node:tls ignores both as connect options.
      socket.setNoDelay(true);
      socket.setKeepAlive(true, IDLE_BEFORE_PROBES_MS);
      this.#startHttp2(socket);
    };
    if (this.#options.tls !== undefined) socket.once("secureConnect", onConnected);
    else if (tunnel === undefined) socket.once("connect", onConnected);
    else {
      onConnected();
      // The socket was paused when the proxy tunnel was established.
      socket.resume();
    }
  }

  /** Resolves to the established connection. Rejects with {@link GrpcError} Unavailable. */
  get connection(): Promise<ClientConnection> {
    return this.#outcome.promise;
  }

  giveUp(): void {
    this.#fail("dial was given up");
  }

  #fail(message: string, cause?: unknown): void {
    if (this.#isOver) return;
    this.#end();
    this.#socket?.destroy();
    const status = { code: GrpcCode.Unavailable, message, trailers: [], unprocessed: true };
    this.#outcome.reject(new GrpcError(status, cause));
  }

  #failWith(error: Error): void {
    this.#fail(`connection error: ${tlsErrorText(error)}`, error);
  }

  #end(): void {
    this.#isOver = true;
    this.#timer.cancel();
  }

  #startHttp2(socket: Socket): void {
    const { clock, limits, keepalive, onDraining, onClosed } = this.#options;
    const deadlines = new Deadlines(clock);
    let isMade = false;
    const connection = new ClientConnection(
      {
        socket,
        clock,
        limits: { ...LIMITS, ...limits },
        outputBuffers: new OutputBufferPool(),
        // With a proxy, read through "data" events, because bytes that followed the proxy's response are buffered in
        // the socket's stream.
        input: new InputBuffer(this.#options.proxy !== undefined),
        flushes: new FlushQueue(),
        reads: new TurnBudget(clock),
        hasOtherEndpoints: this.#options.hasOtherEndpoints,
      },
      { ...KEEPALIVE, ...keepalive },
      deadlines,
      {
        onReady: () => {
          if (this.#isOver) return;
          isMade = true;
          this.#end();
          this.#outcome.resolve(connection);
        },
        onDraining: (reason) => {
          if (isMade) onDraining?.(reason);
        },
        onClosed: (reason) => {
          sweeper.cancel();
          deadlines.stop();
          if (isMade) onClosed?.(reason);
          else this.#fail(reason);
        },
      },
    );
    const sweeper = clock.setRepeating(connection.limits.sweepIntervalMs, () => connection.sweep(clock.now()));
  }
}

/**
 * The name that etcd's clients expect in the server's certificate: the host or, for a Unix socket, its file name
 * without a port (`etcd.sock` for `/run/etcd.sock`, `member` for `member:2379`).
 */
export function serverNameOf(address: DialOptions["address"]): string {
  if ("host" in address) return address.host;
  const name = basename(address.socketPath);
  const parts = splitHostPort(name);
  return parts.ok ? parts.host : name;
}

/** Opens a TCP, Unix or TLS socket. Throws if Node rejects the options. */
function openSocket({ address, tls }: DialOptions, byName: LookupSettings, tunnel?: Socket): Socket {
  const target =
    "socketPath" in address ? { path: address.socketPath } : { host: address.host, port: address.port, ...byName };
  if (tls === undefined) return tunnel ?? connectTcp(target);
  const transport = tunnel === undefined ? target : { ...target, socket: tunnel };
  // Load node:tls lazily. Loading it would take a tenth of the run time of a program that makes one plaintext call.
  const { connect, checkServerIdentity } = process.getBuiltinModule("node:tls");
  const secure = { ...transport, ALPNProtocols: ["h2"], ...tls };
  const name = tls.servername ?? serverNameOf(address);
  const servername = tlsServerName(name);
  // Accept a certificate if either Go's or Node's host name rules match.
  const either: typeof checkServerIdentity = (host, certificate) =>
    matchesHost(alternativeNames(certificate.subjectaltname), host)
      ? undefined
      : checkServerIdentity(host, certificate);
  const check = tls.checkServerIdentity ?? either;
  if (servername !== "" || name === "") return connect({ ...secure, servername, checkServerIdentity: check });
  // An IP address is not sent as SNI: RFC 6066 forbids it, and Node 26 and later reject it. The certificate is still
  // checked against the address.
  return connect({ ...secure, servername, checkServerIdentity: (_host, certificate) => check(name, certificate) });
}
