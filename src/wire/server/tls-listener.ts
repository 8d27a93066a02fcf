/** The TLS side of a listener: reloads certificates, verifies peers' certificates, and logs failed handshakes. */

import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type TLSSocket, type Server as TlsServer } from "node:tls";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Logger } from "../../base/io/logger.ts";
import { withoutMapping } from "../socket/bind-host.ts";
import { serverContextOf, socketBelow } from "../socket/node-internals.ts";
import { peerChain } from "../socket/peer-chain.ts";
import { useSecondOpinionForServer } from "../socket/second-opinion.ts";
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
  /**
   * Called after a successful handshake. The owner must call `onSilentEnd` if the connection closes without sending a
   * byte.
   */
  accept(socket: TLSSocket, onSilentEnd: (() => void) | undefined): void;
}

export class TlsListener {
  readonly server: TlsServer;
  readonly #tls: ListenerTls;
  readonly #owner: TlsListenerOwner;
  readonly #context: TlsContext;
  /** Connections whose handshake has not completed. */
  readonly #unsecured = new Set<Socket>();

  /** `socketOptions` are options of `net.createServer`. Throws if the certificate files cannot be loaded. */
  constructor(tls: ListenerTls, owner: TlsListenerOwner, handshakeTimeoutMs: number, socketOptions: object) {
    this.#tls = tls;
    this.#owner = owner;
    this.#context = new TlsContext(tls);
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
      useSecondOpinionForServer(
        this.server,
        (chain, error) => this.#context.material.secondOpinion?.(chain, error) === true,
      );
    this.server.prependListener("connection", (socket: Socket) => this.#onConnection(socket));
    this.server.on("tlsClientError", (error, socket) => this.#reject(socket, this.#reasonOf(error, socket)));
    this.server.on("secureConnection", (socket) => this.#onSecured(socket));
  }

  /** Closes the connections whose handshake has not completed. They have no requests in flight. */
  destroyUnsecured(): void {
    for (const socket of this.#unsecured) socket.destroy();
  }

  #onConnection(socket: Socket): void {
    this.#unsecured.add(socket);
    socket.on("close", () => this.#unsecured.delete(socket));
    // Read the address while the socket is open, so that Node caches it for the log entry of a failed handshake.
    remoteAddressOf(socket);
    // Reload changed certificates before each handshake, as etcd does with Go's GetCertificate.
    try {
      if (this.#context.refresh()) {
        this.server.setSecureContext(this.#context.material);
        trustGivenAuthorities(this.server, this.#context.material);
      }
    } catch (error) {
      this.#owner.logger.warn("failed to create peer certificate", { error: reasonOf(error) });
    }
  }

  /**
   * Finds the cause of a failed handshake. Node reports a rejected certificate as a lost connection, and keeps the real
   * cause in `socket.authorizationError`.
   */
  #reasonOf(error: NodeJS.ErrnoException, socket: TLSSocket): NodeJS.ErrnoException {
    const refusal: string | Error | undefined | null = socket.authorizationError;
    // `authorizationError` is typed as Error, but at run time it is OpenSSL's error code as a string.
    if (refusal !== undefined && refusal !== null)
      return Object.assign(new Error(String(refusal)), { code: String(refusal) });
    // A peer that starts a handshake and then disconnects has probably rejected this member's certificate.
    const hasStarted = error.code === "ECONNRESET" && (socketBelow(socket)?.bytesRead ?? 0) > 0;
    const isPeer = this.#tls.endpoint === "peer";
    return hasStarted && isPeer && !this.#owner.isClosing() ? new Error(CLOSED_DURING_HANDSHAKE) : error;
  }

  #onSecured(socket: TLSSocket): void {
    // Node leaves a socket open after a TLS record error.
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
    // Log a connection that closes without sending anything only on a peer listener. Clients may connect just to probe
    // the port.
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
    // Port scans and TCP probes are routine, so they are logged at debug level.
    if (error.code === "ECONNRESET") logger.debug(message, fields);
    else logger.warn(message, fields);
    socket.destroy();
  }
}

/** Applies `allowPartialTrustChain` to a server. Node drops that option when it creates a server's secure context. */
function trustGivenAuthorities(server: TlsServer, material: SecureContextOptions): void {
  if (material.allowPartialTrustChain === true) serverContextOf(server)?.setAllowPartialTrustChain();
}
