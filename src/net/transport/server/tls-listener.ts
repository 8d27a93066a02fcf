/** TLS on a listener: certificates that may change, handshakes that fail, peers whose certificates are looked at. */
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type TLSSocket, type Server as TlsServer } from "node:tls";
import type { Logger } from "../../../io/logger.ts";
import { withoutMapping } from "../socket/bind-host.ts";
import { serverContextOf, socketBelow } from "../socket/node-internals.ts";
import { peerChain } from "../socket/peer-chain.ts";
import { askIfServerRefuses } from "../socket/second-opinion.ts";
import { remoteAddressOf } from "../socket/socket-info.ts";
import { type ListenerTls, TlsContext } from "../socket/tls-context.ts";
import { CLOSED_AFTER_HANDSHAKE, CLOSED_DURING_HANDSHAKE, tlsErrorText } from "../socket/tls-error-text.ts";
import { rejectionStep } from "./rejection-advice.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

/** The transport that the listener belongs to. */
export interface TlsListenerOwner {
  readonly logger: Logger;
  readonly metrics: TransportMetrics;
  readonly isClosing: () => boolean;
  /** A handshake has succeeded. `onSilentEnd`: to be called when the connection closes without a byte. */
  accept(socket: TLSSocket, onSilentEnd: (() => void) | undefined): void;
}

export class TlsListener {
  readonly server: TlsServer;
  readonly #tls: ListenerTls;
  readonly #owner: TlsListenerOwner;
  readonly #context: TlsContext;
  /** Connections whose handshake is not over. */
  readonly #unsecured: Set<Socket>;

  /** `socketOptions`: of net.createServer. Throws what the certificate's files are refused for. */
  constructor(tls: ListenerTls, owner: TlsListenerOwner, handshakeTimeoutMs: number, socketOptions: object) {
    this.#tls = tls;
    this.#owner = owner;
    this.#context = new TlsContext(tls);
    this.#unsecured = new Set();
    this.server = createServer({
      ...this.#context.material,
      requestCert: tls.requestCert ?? false,
      rejectUnauthorized: tls.rejectUnauthorized ?? false,
      ALPNProtocols: ["h2", "http/1.1"],
      handshakeTimeout: handshakeTimeoutMs,
      ...socketOptions,
    });
    trustGivenAuthorities(this.server, this.#context.material);
    if (this.#context.material.secondOpinion !== undefined)
      askIfServerRefuses(this.server, (chain, error) => this.#context.material.secondOpinion?.(chain, error) === true);
    this.server.prependListener("connection", (socket: Socket) => this.#onConnection(socket));
    this.server.on("tlsClientError", (error, socket) => this.#reject(socket, this.#reasonOf(error, socket)));
    this.server.on("secureConnection", (socket) => this.#onSecured(socket));
  }

  /** Closes connections whose handshake is not over: nobody is served there yet. */
  destroyUnsecured(): void {
    for (const socket of this.#unsecured) socket.destroy();
  }

  #onConnection(socket: Socket): void {
    this.#unsecured.add(socket);
    socket.on("close", () => this.#unsecured.delete(socket));
    // Node keeps an address that it was asked for while the socket was open: it is told when the handshake fails.
    remoteAddressOf(socket);
    // Certificates are looked at again before each handshake, as Go's GetCertificate does.
    try {
      if (this.#context.refresh()) {
        this.server.setSecureContext(this.#context.material);
        trustGivenAuthorities(this.server, this.#context.material);
      }
    } catch (error) {
      this.#owner.logger.warn("failed to load the TLS certificate", { error: String(error) });
    }
  }

  /** Why a handshake failed. A refused certificate shows as a lost connection: the reason is with the socket. */
  #reasonOf(error: NodeJS.ErrnoException, socket: TLSSocket): NodeJS.ErrnoException {
    const refusal: string | Error | undefined | null = socket.authorizationError;
    // Its type says Error; it is OpenSSL's name of what is wrong.
    if (refusal !== undefined && refusal !== null)
      return Object.assign(new Error(String(refusal)), { code: String(refusal) });
    // A peer that begins a handshake and goes away did not like this member's certificate.
    const hasBegun = error.code === "ECONNRESET" && (socketBelow(socket)?.bytesRead ?? 0) > 0;
    const isPeer = this.#tls.endpoint === "peer";
    return hasBegun && isPeer && !this.#owner.isClosing() ? new Error(CLOSED_DURING_HANDSHAKE) : error;
  }

  #onSecured(socket: TLSSocket): void {
    // Node leaves a socket open whose records break. Its older releases, such as 20.19, do not listen for errors any
    // more.
    socket.on("error", () => socket.destroy());
    const below = socketBelow(socket);
    if (below !== undefined) this.#unsecured.delete(below);
    const verdict = this.#tls.verifyPeer?.(peerChain(socket), withoutMapping(socket.remoteAddress ?? ""));
    if (verdict instanceof Promise) {
      verdict.then(
        (refusal) => this.#admit(socket, refusal),
        (error: unknown) => this.#admit(socket, String(error)),
      );
    } else this.#admit(socket, verdict);
  }

  #admit(socket: TLSSocket, refusal: string | undefined): void {
    if (refusal !== undefined) {
      this.#reject(socket, new Error(refusal));
      return;
    }
    // Clients may connect to see whether somebody listens; peers have no reason to.
    const isPeer = this.#tls.endpoint === "peer";
    this.#owner.accept(socket, isPeer ? () => this.#reject(socket, new Error(CLOSED_AFTER_HANDSHAKE)) : undefined);
  }

  #reject(socket: TLSSocket, error: NodeJS.ErrnoException): void {
    const { logger, metrics } = this.#owner;
    metrics.handshakeErrors++;
    const reason = tlsErrorText(error);
    const fields = {
      "remote-addr": remoteAddressOf(socketBelow(socket) ?? socket),
      "server-name": socket.servername === false ? "" : (socket.servername ?? ""),
      error: reason,
      "next-step": rejectionStep(reason, this.#tls.endpoint ?? "client"),
    };
    const message = `rejected connection on ${this.#tls.endpoint ?? "client"} endpoint`;
    // Port scans and probes that only connect are no news.
    if (error.code === "ECONNRESET") logger.debug(message, fields);
    else logger.warn(message, fields);
    socket.destroy();
  }
}

/**
 * `allowPartialTrustChain` for a server: Node (20 to 24) leaves it out when it makes a server's context of its options.
 */
function trustGivenAuthorities(server: TlsServer, material: SecureContextOptions): void {
  if (material.allowPartialTrustChain === true) serverContextOf(server)?.setAllowPartialTrustChain();
}
