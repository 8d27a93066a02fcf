/**
 * The TLS side of a listener: what is presented, what is asked of clients, and how the files behind it are followed
 * without a restart.
 */
import { constants } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import type { PeerChain } from "./peer-chain.ts";
import type { WithSecondOpinion } from "./second-opinion.ts";

export type TlsMaterial = SecureContextOptions & WithSecondOpinion;

export interface ListenerTls {
  /**
   * The key, certificate, CAs, versions and ciphers to use now. Asked before each handshake: return the same object
   * until something changed (Go reads the certificate files at each handshake). Throws when they cannot be read: the
   * last ones stay in use.
   */
  readonly material: () => TlsMaterial;
  /** Ask clients for a certificate. */
  readonly requestCert?: boolean | undefined;
  /** Refuse clients without one that the CAs vouch for. */
  readonly rejectUnauthorized?: boolean | undefined;
  /**
   * A further look at the peer's certificate (revocation, names), after each handshake: the reason for refusing it, or
   * undefined. `remoteHost` is the peer's IP address (empty on Unix sockets). Nothing is read from the connection until
   * a promised answer is there.
   */
  readonly verifyPeer?:
    | ((chain: PeerChain | undefined, remoteHost: string) => string | undefined | Promise<string | undefined>)
    | undefined;
  /** For the log: who connects here. */
  readonly endpoint?: "client" | "peer" | undefined;
}

/**
 * As Go's servers, unlike Node's: a certificate is looked at once, when the handshake is over. In another handshake of
 * TLS 1.2 a client could show one that is revoked or has no allowed name, and would be whom it names.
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

  /** True when the material has changed since last asked. */
  refresh(): boolean {
    const given = this.#tls.material();
    if (given === this.#given) return false;
    this.#given = given;
    this.material = withoutRenegotiation(given);
    return true;
  }
}
