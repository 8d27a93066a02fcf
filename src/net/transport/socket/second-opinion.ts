/**
 * Lets a TLS connection go on although OpenSSL refuses the other side's certificates, if another verifier accepts them
 * (ADR 0048). That the other side holds the certificate's key is proved by the handshake, whatever OpenSSL thinks of
 * the chain; a client still checks the server's name afterwards.
 *
 * Node has no option for this but to turn its check off. Here the check stays on, and one of Node's internals is told
 * another result: where that is missing, OpenSSL's refusal stands.
 */
import type { ClientRequest } from "node:http";
import type { Socket } from "node:net";
import type { ConnectionOptions, Server, TLSSocket } from "node:tls";
import { latin1 } from "../../../base/bytes.ts";
import { commonName } from "../../../codec/subject-name.ts";
import { printedNames } from "./certificate-names.ts";
import { verifierOf } from "./node-internals.ts";
import { newPeerChain, type PeerChain } from "./peer-chain.ts";

/** A certificate and those that are offered as its issuers, in DER. See `PeerChain`. */
export interface OfferedChain {
  readonly raw: Uint8Array;
  issuers(): readonly { readonly raw: Uint8Array }[];
}

/** Whether to trust the certificate. Does not throw. */
export type SecondOpinion = (chain: OfferedChain, opensslError?: string) => boolean;

/** Beside the options of node:tls, which passes it over. */
export interface WithSecondOpinion {
  readonly secondOpinion?: SecondOpinion | undefined;
}

export type DialTls = ConnectionOptions & WithSecondOpinion;

/** More are not looked at. */
const ISSUERS_MAX = 7;
/** A thousand usual certificates. The memory that they take is several times their size. */
const REFUSED_ISSUER_BYTES_MAX = 1 << 20;

/**
 * The opinion of a verifier of lists, whose first certificate is the peer's. Issuers that are read may never be freed.
 * So they are read only if the certificate needs them, and once strangers have sent too many, only for certificates
 * that were trusted before.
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

/** For a socket whose handshake is not over; nothing happens to one without TLS. */
export function askIfRefused(socket: Socket, opinion: SecondOpinion | undefined): void {
  if (opinion === undefined) return;
  socket.prependListener("secure", () => {
    const handle = verifierOf(socket);
    if (!handle) return;
    // A renegotiation may bring other certificates.
    if (Object.hasOwn(handle, "verifyError")) delete handle.verifyError;
    const chain = newPeerChain(socket as TLSSocket);
    if (chain === undefined) return;
    // Node asks this of a trusted server to check its name. Its own answer walks the issuers, and is empty once they
    // were read.
    Object.assign(socket, { getPeerCertificate: () => namesOf(chain) });
    const rejection = handle.verifyError?.();
    if (rejection && opinion(chain, rejection.message)) handle.verifyError = () => null;
  });
}

/** The part of Node's description of a certificate that a check of its name reads. */
function namesOf({ raw, leaf }: PeerChain): object {
  return { raw, subject: { CN: commonName(raw) }, subjectaltname: printedNames(leaf) };
}

/** As {@link askIfRefused}, for the connection that a request makes. One that is used again has had its handshake. */
export function askIfRequestRefused(request: ClientRequest, opinion: SecondOpinion | undefined): ClientRequest {
  return request.once("socket", (socket) => {
    if (!request.reusedSocket) askIfRefused(socket, opinion);
  });
}

/** As {@link askIfRefused}, for each connection of a server. */
export function askIfServerRefuses(server: Server, opinion: SecondOpinion): void {
  const prepared = new WeakSet<TLSSocket>();
  // The only event that shows the socket in every handshake before Node judges it. The keys are not looked at.
  server.on("keylog", (_keys, socket) => {
    if (prepared.has(socket)) return;
    prepared.add(socket);
    askIfRefused(socket, opinion);
  });
}
