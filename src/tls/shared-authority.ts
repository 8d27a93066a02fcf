/**
 * Whether a certificate that is issued to a client also passes at the peer port, which gives out the whole database
 * without a login. The CAs are compared by their certificates, whatever files they are in.
 */
import { X509Certificate } from "node:crypto";
import { isSecure } from "../base/go/go-url.ts";
import { commonName } from "../codec/subject-name.ts";
import { pemCertificates, plainAuthorities } from "./pem-blocks.ts";
import { pemOf } from "./pem-file.ts";
import type { ServerTlsConfig, TlsConfig } from "./tls-config.ts";

type ReadFile = (path: string) => Uint8Array;

export const SHARED_AUTHORITY_RISK =
  "a client's certificate would pass as a peer's, and the peer port gives out the whole database without a login";
export const SHARED_AUTHORITY_FIX: string =
  "give the peers a CA of their own in --peer-trusted-ca-file, or list the names in the members' certificates in " +
  "--peer-cert-allowed-cn or --peer-cert-allowed-hostname";

/** The files that {@link sharedAuthority} reads. */
export function authorityFiles({ clientTls, peerTls }: ServerTlsConfig): string[] {
  return [clientTls, peerTls].flatMap((tls) => [tls.trustedCaFile, tls.certFile, tls.clientCertFile]);
}

/** Says which CA both ports trust. Undefined if there is none, or if peers must have one of a list of names. */
export function sharedAuthority(config: ServerTlsConfig, readFile: ReadFile): string | undefined {
  const { clientTls, peerTls } = config;
  if (![...config.listenClientUrls, ...config.listenClientHttpUrls].some(isSecure) || !verifies(clientTls))
    return undefined;
  if (!config.listenPeerUrls.some(isSecure) || !verifies(peerTls)) return undefined;
  if (peerTls.allowedCNs.length > 0 || peerTls.allowedHostnames.length > 0) return undefined;
  if (clientTls.trustedCaFile === "" && peerTls.trustedCaFile === "") return "both ports trust the system's CAs";
  const read = (path: string): X509Certificate[] => readCertificates(path, readFile);
  // A client can send any intermediate CA along, since those are public.
  const intermediates = authorityFiles(config)
    .flatMap(read)
    .filter(({ ca }) => ca);
  const trusted = new Set(read(peerTls.trustedCaFile));
  for (const issuer of trusted) for (const each of intermediates) if (isIssuedBy(each, issuer)) trusted.add(each);
  const shared = read(clientTls.trustedCaFile).find((ca) => [...trusted].some((each) => isSameAuthority(ca, each)));
  return shared && `--peer-trusted-ca-file also vouches for the clients' CA ${JSON.stringify(commonName(shared.raw))}`;
}

/** Empty if the file is unusable, which the start and `--check-config` report as an error. */
export function readCertificates(path: string, readFile: ReadFile): X509Certificate[] {
  if (path === "") return [];
  try {
    return pemCertificates(plainAuthorities(pemOf(readFile(path)))).map((pem) => new X509Certificate(pem));
  } catch {
    return [];
  }
}

function verifies({ certFile, clientCertAuth, trustedCaFile }: TlsConfig): boolean {
  return certFile !== "" && (clientCertAuth || trustedCaFile !== "");
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** A renewed CA has another certificate, and vouches for the same ones. */
function isSameAuthority(one: X509Certificate, other: X509Certificate): boolean {
  return one.subject === other.subject && one.publicKey.equals(other.publicKey);
}
