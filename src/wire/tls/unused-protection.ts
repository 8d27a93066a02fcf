/**
 * Finds a check of callers that was asked for and that the listeners would not make. A certificate, CA or revocation
 * list beside URLs that all say `http` asks for nothing: it is only an unused file.
 *
 * DIVERGES: etcd starts with such settings, at most with a warning, and then serves everybody (SECURITY.md).
 */
import { type GoUrl, isLocal, isSecure } from "../../base/go/go-url.ts";
import type { ServerTlsConfig, TlsConfig } from "./tls-config.ts";

type Listeners = Pick<ServerTlsConfig, "listenClientUrls" | "listenClientHttpUrls">;

export function clientUrlsOf({ listenClientUrls, listenClientHttpUrls }: Listeners): GoUrl[] {
  return [...listenClientUrls, ...listenClientHttpUrls];
}

/** True if clients need a certificate, except at a local URL without TLS. */
export function requiresClientCertificates(config: Listeners & Pick<ServerTlsConfig, "clientTls">): boolean {
  return config.clientTls.trustedCaFile !== "" && clientUrlsOf(config).some(isSecure);
}

/** Returns why the server must not start with these settings, or undefined. */
export function unusedProtection(config: ServerTlsConfig): string | undefined {
  const { clientTls, peerTls, listenPeerUrls } = config;
  const urls = clientUrlsOf(config);
  const [clientsUseTls, peersUseTls] = [urls.some(isSecure), listenPeerUrls.some(isSecure)];
  // A CA file alone makes a listener with TLS require certificates.
  const clientCheck = firstSet({
    "--client-cert-auth": clientTls.clientCertAuth,
    "--client-cert-allowed-hostname": clientTls.allowedHostnames,
    "allowed-cn": clientTls.allowedCNs,
    "--client-crl-file": clientsUseTls && clientTls.crlFile,
    "--trusted-ca-file": clientsUseTls && clientTls.trustedCaFile,
  });
  // The peers' CA also verifies the peers that this member dials, so it may stand beside http during a move to TLS.
  const peerCheck = firstSet({
    "--peer-client-cert-auth": peerTls.clientCertAuth,
    "--peer-cert-allowed-cn": peerTls.allowedCNs,
    "--peer-cert-allowed-hostname": peerTls.allowedHostnames,
    "--peer-crl-file": peersUseTls && peerTls.crlFile,
    "--peer-trusted-ca-file": peersUseTls && isSelfSigned(peerTls) && peerTls.trustedCaFile,
  });
  return (
    refusal(clientCheck, gapOf(clientTls, urls, CLIENT_FLAGS)) ??
    refusal(peerCheck, gapOf(peerTls, listenPeerUrls, PEER_FLAGS))
  );
}

/** True if every caller at these URLs needs a certificate, except at a local URL without TLS. */
export function checksCallers(tls: TlsConfig, urls: readonly GoUrl[]): boolean {
  return gapOf(tls, urls, CLIENT_FLAGS) === undefined;
}

const CLIENT_FLAGS = { urls: "--listen-client-urls", auto: "--auto-tls", cert: "--cert-file", ca: "--trusted-ca-file" };
const PEER_FLAGS: typeof CLIENT_FLAGS = {
  urls: "--listen-peer-urls",
  auto: "--peer-auto-tls",
  cert: "--peer-cert-file",
  ca: "--peer-trusted-ca-file",
};

/** Returns how a stranger gets past a check of certificates at these URLs, and how to prevent that. */
function gapOf(tls: TlsConfig, urls: readonly GoUrl[], flags: typeof CLIENT_FLAGS): string | undefined {
  if (!urls.some(isSecure)) return `no URL in ${flags.urls} uses https. Change them to https`;
  if (isSelfSigned(tls)) return `with ${flags.auto}, no certificate is checked. Use ${flags.cert} instead`;
  if (tls.trustedCaFile === "") return `no CA says whose certificates count. Name it in ${flags.ca}`;
  const open = urls.find((url) => !isSecure(url) && !isLocal(url));
  return open && `${open.text} admits everybody. Change that URL to https or to a loopback address`;
}

function isSelfSigned({ autoTls, certFile, keyFile }: TlsConfig): boolean {
  return autoTls && certFile === "" && keyFile === "";
}

function firstSet(settings: Readonly<Record<string, boolean | string | readonly string[]>>): string | undefined {
  return Object.entries(settings).find(([, value]) => (typeof value === "boolean" ? value : value.length > 0))?.[0];
}

function refusal(setting: string | undefined, gap: string | undefined): string | undefined {
  return setting && gap && `${setting} protects nothing: ${gap}, or remove the setting`;
}
