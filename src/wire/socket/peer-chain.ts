/**
 * Reads the certificates that the other side of a TLS connection sent. Both of Node's APIs for this are harmful in some
 * versions (ADR 0048):
 *
 * - `getPeerCertificate()` formats every field, and some malformed fields crash the process. When asked for issuers, it
 *   hangs on CAs that sign each other.
 * - `getPeerX509Certificate()` removes the issuers from the connection and leaks them.
 *
 * So the peer's own certificate is parsed from OpenSSL's encoded session, and its issuers are read on demand, only
 * once.
 *
 * ```
 * session = SEQ { version, protocol, cipher, id, secret, [1] time, [2] timeout, [3] certificate of the peer, ... }
 * ```
 */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { readDer } from "../format/der.ts";
import { rawSessionOf } from "./node-internals.ts";

const PEER_TAG = 0xa3;
const CHAIN = Symbol("peer chain");

interface SocketWithChain extends TLSSocket {
  [CHAIN]?: PeerChain | undefined;
}

export class PeerChain {
  /** The peer's own certificate, DER. */
  readonly raw: Uint8Array;
  readonly #readLinked: () => X509Certificate | undefined;
  #leaf: X509Certificate | undefined;
  #issuers: X509Certificate[] | undefined;

  constructor(raw: Uint8Array, readLinked: () => X509Certificate | undefined) {
    this.raw = raw;
    this.#readLinked = readLinked;
  }

  /** The peer's own certificate, parsed. Do not read its fields before it was verified against a trusted CA. */
  get leaf(): X509Certificate {
    this.#leaf ??= new (process.getBuiltinModule("node:crypto").X509Certificate)(this.raw);
    return this.#leaf;
  }

  /**
   * The other certificates that the peer sent, in order and unverified. Call this while the socket is open. Node may
   * leak their memory.
   */
  issuers(): readonly X509Certificate[] {
    if (this.#issuers !== undefined) return this.#issuers;
    this.#issuers = [];
    for (let next = this.#readLinked()?.issuerCertificate; next !== undefined; next = next.issuerCertificate)
      this.#issuers.push(next);
    return this.#issuers;
  }
}

/**
 * Returns the peer's certificates, cached on the socket, or undefined if it sent none. The handshake must be complete.
 */
export function peerChain(socket: TLSSocket): PeerChain | undefined {
  return Object.hasOwn(socket, CHAIN) ? (socket as SocketWithChain)[CHAIN] : newPeerChain(socket);
}

/** Like {@link peerChain}, but ignores the cached result of an earlier handshake on this socket. */
export function newPeerChain(socket: TLSSocket): PeerChain | undefined {
  const chain = readChain(socket);
  (socket as SocketWithChain)[CHAIN] = chain;
  return chain;
}

function readChain(socket: TLSSocket): PeerChain | undefined {
  const encoded = rawSessionOf(socket);
  const session = encoded ? readDer(encoded)?.[0] : undefined;
  const peer = session && readDer(session.contents)?.find(({ tag }) => tag === PEER_TAG);
  // Copy the certificate, so that it does not retain the buffer with the session's secret.
  if (peer !== undefined) return new PeerChain(new Uint8Array(peer.contents), () => socket.getPeerX509Certificate());
  // Fall back to Node's API, so that no certificate goes unchecked if the session format ever changes.
  const linked = socket.getPeerX509Certificate();
  return linked === undefined ? undefined : new PeerChain(linked.raw, () => linked);
}
