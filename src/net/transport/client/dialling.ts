/**
 * A connection that is being made: from the socket over the TLS handshake to the server's first SETTINGS, which show
 * that it speaks HTTP/2.
 */

import { connect as connectTcp, type Socket } from "node:net";
import { basename } from "node:path";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { splitHostPort, tlsServerName } from "../../../base/go/go-address.ts";
import { type Settlement, settlement } from "../../../base/settlement.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import { TurnBudget } from "../../../io/turn-budget.ts";
import { Deadlines } from "../grpc/deadlines.ts";
import { FlushQueue } from "../http2/flush-queue.ts";
import type { KeepaliveOptions } from "../http2/keepalive.ts";
import { alternativeNames, matchesHost } from "../socket/certificate-names.ts";
import { type LookupSettings, withHostLookup } from "../socket/host-lookup.ts";
import { DEFAULT_LIMITS, type TransportLimits } from "../socket/limits.ts";
import { askIfRefused, type DialTls } from "../socket/second-opinion.ts";
import { InputBuffer } from "../socket/socket-input.ts";
import { OutputBufferPool } from "../socket/socket-output.ts";
import { tlsErrorText } from "../socket/tls-error-text.ts";
import { ClientConnection } from "./client-connection.ts";
import { GrpcError } from "./grpc-error.ts";
import { askForTunnel, type HttpProxy } from "./proxy-tunnel.ts";

export interface DialOptions {
  readonly clock: Clock;
  readonly address: { readonly host: string; readonly port: number } | { readonly socketPath: string };
  /** On the way to a host, not to a Unix socket. */
  readonly proxy?: HttpProxy | undefined;
  /**
   * TLS when set; "h2" is negotiated, and `servername` is the host, or the name of the socket's file, unless it says
   * another.
   */
  readonly tls?: DialTls | undefined;
  /** For the connection, the TLS handshake and the server's first SETTINGS. */
  readonly dialTimeoutMs?: number | undefined;
  /** Pings are off by default; `permitWithoutStream` sends them without calls too. */
  readonly keepalive?: Partial<KeepaliveOptions> | undefined;
  readonly limits?: Partial<TransportLimits> | undefined;
  /** These two are called for a connection that was made. */
  readonly onDraining?: ((reason: string) => void) | undefined;
  readonly onClosed?: ((reason: string) => void) | undefined;
}

/** A reply of 2 GiB is what Go clients take by default. */
const LIMITS: TransportLimits = {
  ...DEFAULT_LIMITS,
  messageBytesMax: 0x7fffffff,
  streamWindowBytes: 4 * 1024 * 1024,
};
const KEEPALIVE: KeepaliveOptions = { intervalMs: 0, timeoutMs: 20_000, minTimeMs: 0, permitWithoutStream: false };
/** As in grpc-go: for the name, the connection, TLS and the first settings together. */
export const GRPC_DIAL_TIMEOUT_MS = 20_000;
/**
 * Then the system asks a silent server whether it lives. Of a machine that lost its power a watch would never hear,
 * where pings are off.
 */
const IDLE_BEFORE_PROBES_MS = 15_000;

export class Dialling {
  readonly #options: DialOptions;
  #socket: Socket | undefined;
  readonly #timer: Timer;
  readonly #outcome: Settlement<ClientConnection>;
  #isOver: boolean;

  constructor(options: DialOptions) {
    const { address, clock, proxy } = options;
    this.#options = options;
    this.#socket = undefined;
    this.#timer = clock.setTimer(options.dialTimeoutMs ?? GRPC_DIAL_TIMEOUT_MS, () => this.#fail("dial timed out"));
    this.#outcome = settlement();
    this.#isOver = false;
    if (proxy === undefined || "socketPath" in address) {
      this.#connect();
      return;
    }
    const tunnel = withHostLookup((byName) => connectTcp({ port: proxy.port, host: proxy.host, ...byName }));
    this.#socket = tunnel;
    tunnel.once("error", (error) => this.#failOf(error));
    tunnel.once("connect", () =>
      askForTunnel(tunnel, address, proxy, (refusal) => {
        if (refusal !== undefined) this.#fail(refusal);
        if (!this.#isOver) this.#connect(tunnel);
      }),
    );
  }

  /** `tunnel`: a connection to the server that is there already. */
  #connect(tunnel?: Socket): void {
    let socket: Socket;
    try {
      socket = withHostLookup((byName) => openSocket(this.#options, byName, tunnel));
    } catch (error) {
      // Certificates that are none, for example.
      this.#failOf(error as Error);
      return;
    }
    this.#socket = socket;
    askIfRefused(socket, this.#options.tls?.secondOpinion);
    let isConnected = false;
    socket.on("error", (error) => {
      // Behind the handshake the connection says what was lost.
      if (!isConnected) this.#failOf(error);
      // Node leaves a TLS socket open whose records break.
      socket.destroy();
    });
    const onConnected = (): void => {
      isConnected = true;
      // Not as options: node:tls takes neither.
      socket.setNoDelay(true);
      socket.setKeepAlive(true, IDLE_BEFORE_PROBES_MS);
      this.#greet(socket);
    };
    if (this.#options.tls !== undefined) socket.once("secureConnect", onConnected);
    else if (tunnel === undefined) socket.once("connect", onConnected);
    else {
      onConnected();
      // It paused when the way was free.
      socket.resume();
    }
  }

  /** Rejects with {@link GrpcError} Unavailable. */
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

  #failOf(error: Error): void {
    this.#fail(`connection error: ${tlsErrorText(error)}`, error);
  }

  #end(): void {
    this.#isOver = true;
    this.#timer.cancel();
  }

  #greet(socket: Socket): void {
    const { clock, limits, keepalive, onDraining, onClosed } = this.#options;
    const deadlines = new Deadlines(clock);
    let isMade = false;
    const connection = new ClientConnection(
      {
        socket,
        clock,
        limits: { ...LIMITS, ...limits },
        outputBuffers: new OutputBufferPool(),
        // What has come behind the proxy's answer waits in the socket's stream.
        input: new InputBuffer(this.#options.proxy !== undefined),
        flushes: new FlushQueue(),
        reads: new TurnBudget(clock),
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
 * What etcd's clients want a certificate to name: the host, or of a socket `etcd.sock` for `/run/etcd.sock` and
 * `member` for `member:2379`.
 */
export function serverNameOf(address: DialOptions["address"]): string {
  if ("host" in address) return address.host;
  const name = basename(address.socketPath);
  const parts = splitHostPort(name);
  return parts.ok ? parts.host : name;
}

/** Throws what Node finds wrong with the options. */
function openSocket({ address, tls }: DialOptions, byName: LookupSettings, tunnel?: Socket): Socket {
  const target =
    "socketPath" in address ? { path: address.socketPath } : { host: address.host, port: address.port, ...byName };
  if (tls === undefined) return tunnel ?? connectTcp(target);
  const transport = tunnel === undefined ? target : { ...target, socket: tunnel };
  // Loaded where it is needed: it costs a program that makes one plain call a tenth of its time.
  const { connect, checkServerIdentity } = process.getBuiltinModule("node:tls");
  const secure = { ...transport, ALPNProtocols: ["h2"], ...tls };
  const name = tls.servername ?? serverNameOf(address);
  const servername = tlsServerName(name);
  // What Go's clients accept, and what Node's do.
  const either: typeof checkServerIdentity = (host, certificate) =>
    matchesHost(alternativeNames(certificate.subjectaltname), host)
      ? undefined
      : checkServerIdentity(host, certificate);
  const check = tls.checkServerIdentity ?? either;
  if (servername !== "" || name === "") return connect({ ...secure, servername, checkServerIdentity: check });
  // An address is not sent: RFC 6066 forbids it, and Node from version 26 on refuses to. The certificate is checked for
  // it all the same.
  return connect({ ...secure, servername, checkServerIdentity: (_host, certificate) => check(name, certificate) });
}
