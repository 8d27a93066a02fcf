/**
 * The certificates that the other side of a TLS connection sent. Both of Node's ways to them do harm in some of its
 * versions (ADR 0048):
 *
 * - `getPeerCertificate()` describes every field, and some malformed ones end the process. With issuers it hangs on
 *   authorities that sign each other.
 * - `getPeerX509Certificate()` takes the issuers out of the connection and never frees them.
 *
 * So the peer's own certificate comes from the session, as OpenSSL encodes it, and its issuers are read on demand,
 * once.
 *
 * ```
 * session = SEQ { version, protocol, cipher, id, secret, [1] time, [2] timeout, [3] certificate of the peer, ... }
 * ```
 */
import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { readDer } from "../../../codec/der.ts";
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
    this.#leaf = undefined;
    this.#issuers = undefined;
  }

  /** The same, parsed. Its fields must not be read before an authority vouches for it. */
  get leaf(): X509Certificate {
    this.#leaf ??= new (process.getBuiltinModule("node:crypto").X509Certificate)(this.raw);
    return this.#leaf;
  }

  /**
   * All others, as they were sent; nobody need vouch for them. To be asked while the socket is open. Their memory may
   * be lost for good.
   */
  issuers(): readonly X509Certificate[] {
    if (this.#issuers !== undefined) return this.#issuers;
    this.#issuers = [];
    for (let next = this.#readLinked()?.issuerCertificate; next !== undefined; next = next.issuerCertificate)
      this.#issuers.push(next);
    return this.#issuers;
  }
}

/** Of a socket whose handshake is over; undefined if no certificate was sent. */
export function peerChain(socket: TLSSocket): PeerChain | undefined {
  return Object.hasOwn(socket, CHAIN) ? (socket as SocketWithChain)[CHAIN] : newPeerChain(socket);
}

/** The same, without regard to an earlier handshake on this socket. */
export function newPeerChain(socket: TLSSocket): PeerChain | undefined {
  const chain = readChain(socket);
  (socket as SocketWithChain)[CHAIN] = chain;
  return chain;
}

function readChain(socket: TLSSocket): PeerChain | undefined {
  const encoded = rawSessionOf(socket);
  const session = encoded ? readDer(encoded)?.[0] : undefined;
  const peer = session && readDer(session.contents)?.find(({ tag }) => tag === PEER_TAG);
  // A copy, which does not keep the session's secret alive.
  if (peer !== undefined) return new PeerChain(new Uint8Array(peer.contents), () => socket.getPeerX509Certificate());
  // Should sessions ever look different, no certificate goes unchecked.
  const linked = socket.getPeerX509Certificate();
  return linked === undefined ? undefined : new PeerChain(linked.raw, () => linked);
}
