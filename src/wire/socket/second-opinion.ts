/**
 * Lets a TLS connection proceed although OpenSSL rejects the peer's certificate chain, if a second verifier accepts it
 * (ADR 0048). The handshake proves that the peer holds the certificate's key, regardless of the chain. A client still
 * checks the server's name afterwards.
 *
 * Node's only option for this is to turn verification off. Here it stays on, and Node's internal `verifyError` is
 * overridden instead. If that internal is missing, OpenSSL's rejection stands.
 */
import type { ClientRequest } from "node:http";
import type { Socket } from "node:net";
import type { ConnectionOptions, Server, TLSSocket } from "node:tls";
import { latin1 } from "../../base/bytes.ts";
import { commonName } from "../format/subject-name.ts";
import { printedNames } from "./certificate-names.ts";
import { verifierOf } from "./node-internals.ts";
import { newPeerChain, type PeerChain } from "./peer-chain.ts";

/** A certificate and the issuers that the peer sent with it, in DER. See `PeerChain`. */
export interface OfferedChain {
  readonly raw: Uint8Array;
  issuers(): readonly { readonly raw: Uint8Array }[];
}

/** A second verifier: returns whether to trust a chain that OpenSSL rejected. It must not throw. */
export type SecondOpinion = (chain: OfferedChain, opensslError?: string) => boolean;

/** An extra field in the options of node:tls, which ignores it. */
export interface WithSecondOpinion {
  readonly secondOpinion?: SecondOpinion | undefined;
}

export type DialTls = ConnectionOptions & WithSecondOpinion;

/** At most this many issuer certificates of a chain are verified. */
const ISSUERS_MAX = 7;
/**
 * The limit on the total size of issuers read for rejected chains, about a thousand typical certificates. The memory
 * that they leak is several times their size.
 */
const REFUSED_ISSUER_BYTES_MAX = 1 << 20;

/**
 * Builds a {@link SecondOpinion} from `isTrusted`, which verifies a chain that starts with the peer's certificate.
 * Reading the issuers from Node may leak their memory (peer-chain.ts), so they are read only if the certificate alone
 * is not trusted. Once untrusted peers have sent too many, issuers are read only for certificates that were trusted
 * before.
 */
export function secondOpinionOf(isTrusted: (chain: readonly Uint8Array[]) => boolean): SecondOpinion {
  const trustedBefore = new Set<string>();
  let refusedBytes = 0;
  return (chain) => {
    if (isTrusted([chain.raw])) return true;
    const leaf = latin1(chain.raw);
    if (!trustedBefore.delete(leaf) && refusedBytes > REFUSED_ISSUER_BYTES_MAX) return false;
    const issuers = chain.issuers().map(({ raw }) => raw);
    if (issuers.length > 0 && isTrusted([chain.raw, ...issuers.slice(0, ISSUERS_MAX)])) {
      trustedBefore.add(leaf);
      return true;
    }
    for (const { length } of issuers) refusedBytes += length;
    return false;
  };
}

/**
 * Makes the socket consult `opinion` if OpenSSL rejects the peer's chain. Call this before the handshake completes. It
 * has no effect on a plaintext socket.
 */
export function useSecondOpinion(socket: Socket, opinion: SecondOpinion | undefined): void {
  if (opinion === undefined) return;
  socket.prependListener("secure", () => {
    const handle = verifierOf(socket);
    if (!handle) return;
    // A renegotiation may bring other certificates.
    if (Object.hasOwn(handle, "verifyError")) delete handle.verifyError;
    const chain = newPeerChain(socket as TLSSocket);
    if (chain === undefined) return;
    // Replace `getPeerCertificate`, which Node calls to check a trusted server's name. Node's own implementation walks
    // the issuers, and returns nothing once peer-chain.ts has read them, because reading removes them from the
    // connection.
    Object.assign(socket, { getPeerCertificate: () => namesOf(chain) });
    const rejection = handle.verifyError?.();
    if (rejection && opinion(chain, rejection.message)) handle.verifyError = () => null;
  });
}

/** The fields of Node's certificate object that the host name check reads. */
function namesOf({ raw, leaf }: PeerChain): object {
  return { raw, subject: { CN: commonName(raw) }, subjectaltname: printedNames(leaf) };
}

/**
 * Like {@link useSecondOpinion}, for an HTTP request's connection. A reused connection has already completed its
 * handshake.
 */
export function useSecondOpinionForRequest(request: ClientRequest, opinion: SecondOpinion | undefined): ClientRequest {
  return request.once("socket", (socket) => {
    if (!request.reusedSocket) useSecondOpinion(socket, opinion);
  });
}

/** Like {@link useSecondOpinion}, for each connection of a server. */
export function useSecondOpinionForServer(server: Server, opinion: SecondOpinion): void {
  const prepared = new WeakSet<TLSSocket>();
  // "keylog" is the only event that exposes the socket in every handshake before Node verifies the peer. The keys are
  // ignored.
  server.on("keylog", (_keys, socket) => {
    if (prepared.has(socket)) return;
    prepared.add(socket);
    useSecondOpinion(socket, opinion);
  });
}
