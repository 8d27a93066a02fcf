/**
 * Detects whether a client's certificate would also be accepted on the peer port, where a caller can act as a
 * member without a login. CAs are compared by their certificates, not by their file names.
 */
import { X509Certificate } from "node:crypto";
import { isSecure } from "../../base/go/go-url.ts";
import { commonName } from "../format/subject-name.ts";
import { normalizeCaLabels, pemCertificates } from "./pem-blocks.ts";
import { pemOf } from "./pem-file.ts";
import type { ServerTlsConfig, TlsConfig } from "./tls-config.ts";

type ReadFile = (path: string) => Uint8Array;

export const SHARED_AUTHORITY_RISK =
  "a client's certificate would pass as a peer's, and a peer can read and change all data without a login";
export const SHARED_AUTHORITY_FIX: string =
  "give the peers a CA of their own in --peer-trusted-ca-file, or list the names in the members' certificates in " +
  "--peer-cert-allowed-cn or --peer-cert-allowed-hostname";

/** The files that {@link sharedAuthority} reads. */
export function authorityFiles({ clientTls, peerTls }: ServerTlsConfig): string[] {
  return [clientTls, peerTls].flatMap((tls) => [tls.trustedCaFile, tls.certFile, tls.clientCertFile]);
}

/**
 * Returns a message that names a CA trusted by both the client port and the peer port. Returns undefined if there is
 * none, or if peers are restricted to a list of allowed names.
 */
export function sharedAuthority(config: ServerTlsConfig, readFile: ReadFile): string | undefined {
  const { clientTls, peerTls } = config;
  if (![...config.listenClientUrls, ...config.listenClientHttpUrls].some(isSecure) || !verifies(clientTls))
    return undefined;
  if (!config.listenPeerUrls.some(isSecure) || !verifies(peerTls)) return undefined;
  if (peerTls.allowedCNs.length > 0 || peerTls.allowedHostnames.length > 0) return undefined;
  const read = (path: string): X509Certificate[] => readCertificates(path, readFile);
  // Also consider the CAs that the peer port trusts through an intermediate CA. Intermediate certificates are public,
  // so a client can send any of them in its chain.
  const intermediates = authorityFiles(config)
    .flatMap(read)
    .filter(({ ca }) => ca);
  const trusted = new Set(read(peerTls.trustedCaFile));
  for (const issuer of trusted) for (const each of intermediates) if (isIssuedBy(each, issuer)) trusted.add(each);
  const shared = read(clientTls.trustedCaFile).find((ca) => [...trusted].some((each) => isSameAuthority(ca, each)));
  return shared && `--peer-trusted-ca-file also vouches for the clients' CA ${JSON.stringify(commonName(shared.raw))}`;
}

/**
 * Returns the certificates in a file, or none if the file is unusable. Startup and `--check-config` report that error
 * separately.
 */
export function readCertificates(path: string, readFile: ReadFile): X509Certificate[] {
  if (path === "") return [];
  try {
    return pemCertificates(normalizeCaLabels(pemOf(readFile(path)))).map((pem) => new X509Certificate(pem));
  } catch {
    return [];
  }
}

function verifies({ certFile, trustedCaFile }: TlsConfig): boolean {
  return certFile !== "" && trustedCaFile !== "";
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * Compares subject and public key: a renewed CA has a new certificate, but still validates the same leaf certificates.
 */
function isSameAuthority(one: X509Certificate, other: X509Certificate): boolean {
  return one.subject === other.subject && one.publicKey.equals(other.publicKey);
}
