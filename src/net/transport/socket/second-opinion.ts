/**
 * Lets a TLS connection go on although OpenSSL refuses the other side's certificates, if another verifier accepts them (ADR 0048). That the other side
 * holds the certificate's key is proved by the handshake, whatever OpenSSL thinks of the chain; a client still checks the server's name afterwards.
 *
 * Node has no option for this but to turn its check off. Here the check stays on, and one of Node's internals is told another result: where that
 * is missing, OpenSSL's refusal stands.
 */
import type { ClientRequest } from "node:http";
import type { Socket } from "node:net";
import type { ConnectionOptions, DetailedPeerCertificate, Server, TLSSocket } from "node:tls";

/** Whether to trust the first of these certificates (DER). The others are offered as its issuers. Does not throw. */
export type SecondOpinion = (chain: readonly Uint8Array[]) => boolean;

/** Beside the options of node:tls, which passes it over. */
export interface WithSecondOpinion {
  readonly secondOpinion?: SecondOpinion | undefined;
}

export type DialTls = ConnectionOptions & WithSecondOpinion;

/** What Node asks for OpenSSL's verdict when a handshake is over. */
interface VerifiedHandle {
  verifyError?: () => Error | null | undefined;
}

/** More are not looked at. */
const CHAIN_LENGTH_MAX = 8;

/** For a socket whose handshake is not over; nothing happens to one without TLS. */
export function askIfRefused(socket: Socket, opinion: SecondOpinion | undefined): void {
  if (opinion === undefined) return;
  socket.prependListener("secure", () => {
    const handle = (socket as { _handle?: VerifiedHandle | null })._handle;
    if (!handle) return;
    // A renegotiation may bring other certificates.
    if (Object.hasOwn(handle, "verifyError")) delete handle.verifyError;
    if (handle.verifyError?.() && opinion(offeredChain(socket as TLSSocket))) handle.verifyError = () => null;
  });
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

function offeredChain(socket: TLSSocket): Uint8Array[] {
  const chain = new Set<Uint8Array>();
  // Without a certificate it is an empty object; a root is its own issuer.
  let next: Partial<DetailedPeerCertificate> | undefined = socket.getPeerCertificate(true);
  for (; next?.raw !== undefined && !chain.has(next.raw); next = next.issuerCertificate) chain.add(next.raw);
  return [...chain].slice(0, CHAIN_LENGTH_MAX);
}
