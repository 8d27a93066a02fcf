/**
 * A listener's TLS settings: its certificate, its requirements for clients, and reloading of changed files without a
 * restart.
 */
import { constants } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import type { PeerChain } from "./peer-chain.ts";
import type { WithSecondOpinion } from "./second-opinion.ts";

export type TlsMaterial = SecureContextOptions & WithSecondOpinion;

export interface ListenerTls {
  /**
   * Returns the current key, certificate, CAs, versions and ciphers. It is called before each handshake (Go reads the
   * certificate files at each handshake), and must return the same object until something changes. If it throws, the
   * previous material stays in use.
   */
  readonly material: () => TlsMaterial;
  /** Ask clients for a certificate. */
  readonly requestCert?: boolean | undefined;
  /** Reject clients without a certificate that is signed by a trusted CA. */
  readonly rejectUnauthorized?: boolean | undefined;
  /**
   * An extra check of the peer's certificate (revocation, names) after each handshake. Returns the reason for rejecting
   * it, or undefined to accept. `remoteHost` is the peer's IP address (empty on Unix sockets). If the result is a
   * promise, nothing is read from the connection until it resolves.
   */
  readonly verifyPeer?:
    | ((chain: PeerChain | undefined, remoteHost: string) => string | undefined | Promise<string | undefined>)
    | undefined;
  /** Whether this listener serves clients or peers. Used for logging. */
  readonly endpoint?: "client" | "peer" | undefined;
}

/**
 * Disables renegotiation, as Go's servers do. The client's certificate is checked only after the first handshake. In a
 * second TLS 1.2 handshake, a client could present a revoked or disallowed certificate and assume its identity.
 */
function withoutRenegotiation(material: TlsMaterial): TlsMaterial {
  return { ...material, secureOptions: (material.secureOptions ?? 0) | constants.SSL_OP_NO_RENEGOTIATION };
}

export class TlsContext {
  readonly #tls: ListenerTls;
  #given: TlsMaterial;
  material: TlsMaterial;

  constructor(tls: ListenerTls) {
    this.#tls = tls;
    this.#given = tls.material();
    this.material = withoutRenegotiation(this.#given);
  }

  /** Fetches the current material. Returns true if it has changed since the last call. */
  refresh(): boolean {
    const given = this.#tls.material();
    if (given === this.#given) return false;
    this.#given = given;
    this.material = withoutRenegotiation(given);
    return true;
  }
}
