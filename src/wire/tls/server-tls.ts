/**
 * Sets up a server's TLS: for its client, peer and metrics listeners, and for the connections that it dials to peers
 * (etcd server/embed/etcd.go, client/pkg/transport).
 *
 *   const tls = prepareTls(config, outside);      // throws when files or settings cannot be used
 *   transport.listen(address, tls.client);        // undefined: no certificate configured
 *   new NodeDialer({ tls: tls.dialPeers, ... });
 */
import { X509Certificate } from "node:crypto";
import { checkServerIdentity } from "node:tls";
import { goQuote } from "../../base/go/go-quote.ts";
import { isSecure } from "../../base/go/go-url.ts";
import { alternativeNames, hostMismatch, matchesHost } from "../socket/certificate-names.ts";
import type { DialTls } from "../socket/second-opinion.ts";
import type { ListenerTls } from "../socket/tls-context.ts";
import { checkAllowedNames, checkPeerAddress, SYSTEM_DNS } from "./peer-names.ts";
import { RevokedIssuers } from "./revoked-issuers.ts";
import { type StandbyConfig, standbyExposure } from "./standby-access.ts";
import type { ServerTlsConfig } from "./tls-config.ts";
import { dialMaterial, RevokedCertificates, requestsClientCertificates, serverMaterial } from "./tls-material.ts";
import {
  describeTls,
  hasNoCertificate,
  type TlsPlatform,
  type TlsSettings,
  TlsSettingsError,
  tlsSettings,
  warnAboutPlaintextUrls,
} from "./tls-settings.ts";
import { unusedProtection } from "./unused-protection.ts";
import { WatchedFiles } from "./watched-files.ts";

export interface ServerTls {
  /** TLS for the client listeners and the peer listeners. Each is undefined if it has no certificate. */
  readonly client: ListenerTls | undefined;
  readonly peer: ListenerTls | undefined;
  /**
   * TLS for the metrics listeners. It uses the client listeners' certificate, and also checks that a caller connects
   * from a host in its certificate.
   */
  readonly metrics: ListenerTls | undefined;
  /**
   * Returns the options for dialing a peer. Call it before each connection: it returns the same object until a file
   * changes.
   */
  readonly dialPeers: () => DialTls;
  /** The settings from which all of these were made. */
  readonly settings: Readonly<Record<"client" | "peer", TlsSettings>>;
}

/**
 * Loads and validates all TLS files and settings, and warns about URLs that will not use TLS. Throws TlsSettingsError
 * or TlsFileError.
 */
export function prepareTls(config: StandbyConfig, platform: TlsPlatform): ServerTls {
  const { logger } = platform;
  const peer = tlsSettings(config, "peer", platform);
  if (!hasNoCertificate(peer)) logger.info("starting with peer TLS", describeTls(peer, config.cipherSuites));
  warnAboutPlaintextUrls(peer, config.listenPeerUrls, logger);
  const client = tlsSettings(config, "client", platform);
  const clientUrls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  warnAboutPlaintextUrls(client, clientUrls, logger);
  requireCertificates(config, client, peer);
  const exposure = unusedProtection(config) ?? standbyExposure(config);
  if (exposure !== undefined) throw new TlsSettingsError(exposure);
  if (!hasNoCertificate(client)) logger.info("starting with client TLS", describeTls(client, config.cipherSuites));
  // As in etcd, the clients' files need not exist if no listener uses them. The peers' files are also used to dial.
  const isUsed = [...clientUrls, ...config.listenMetricsUrls].some(isSecure);
  return {
    client: isUsed ? listenerTls(client, platform, false) : undefined,
    peer: listenerTls(peer, platform, !peer.files.skipClientSanVerification),
    metrics: isUsed ? listenerTls(client, platform, !client.files.skipClientSanVerification) : undefined,
    dialPeers: dialTls(peer, platform),
    settings: { client, peer },
  };
}

function requireCertificates(config: ServerTlsConfig, client: TlsSettings, peer: TlsSettings): void {
  for (const url of config.listenPeerUrls) {
    if (isSecure(url) && hasNoCertificate(peer))
      throw new TlsSettingsError(`cannot listen on TLS for ${url.host}: KeyFile and CertFile are not presented`);
  }
  for (const url of [...config.listenClientUrls, ...config.listenClientHttpUrls]) {
    if (isSecure(url) && hasNoCertificate(client)) {
      const flags = "TLS key/cert (--cert-file, --key-file)";
      throw new TlsSettingsError(`${flags} must be provided for client url ${url.text} with HTTPS scheme`);
    }
  }
  if (config.listenMetricsUrls.some(isSecure) && hasNoCertificate(client)) {
    throw new TlsSettingsError("client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
  }
}

function requireConsistent({ files }: TlsSettings): void {
  if (files.certFile === "" || files.keyFile === "")
    throw new TlsSettingsError(
      `KeyFile and CertFile must both be present[key: ${files.keyFile}, cert: ${files.certFile}]`,
    );
  if ((files.clientKeyFile === "") !== (files.clientCertFile === ""))
    throw new TlsSettingsError(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${files.clientKeyFile}, cert: ${files.clientCertFile}]`,
    );
  const { allowedCNs, allowedHostnames } = files;
  if (allowedCNs.length > 0 && allowedHostnames.length > 0)
    throw new TlsSettingsError(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${quoted(allowedCNs)}, hostnames=${quoted(allowedHostnames)})`,
    );
}

function quoted(names: readonly string[]): string {
  return `[${names.map(goQuote).join(" ")}]`;
}

/**
 * Returns a listener's TLS configuration, or undefined without a certificate. With `checksAddress`, a client must
 * connect from a host in its certificate.
 */
export function listenerTls(
  settings: TlsSettings,
  platform: TlsPlatform,
  checksAddress: boolean,
): ListenerTls | undefined {
  if (hasNoCertificate(settings)) return undefined;
  requireConsistent(settings);
  const { files, kind } = settings;
  const material = serverMaterial(settings, platform);
  // Also validate the certificate that this member presents when it dials, so that errors surface at startup.
  if (files.clientCertFile !== "") dialMaterial(settings, platform);
  const asks = requestsClientCertificates(settings);
  const revoked = new RevokedCertificates(files.crlFile, platform.logger);
  const issuers = new RevokedIssuers(revoked, new WatchedFiles([files.crlFile, files.trustedCaFile]), platform.clock);
  const checksNames = files.allowedCNs.length > 0 || files.allowedHostnames.length > 0;
  const checksRevocation = files.crlFile !== "";
  return {
    endpoint: kind,
    material: () => material.current(),
    requestCert: asks,
    rejectUnauthorized: asks,
    verifyPeer(chain, remoteHost) {
      if (chain === undefined) return undefined;
      // Read only as much of the chain as the enabled checks need, because Node leaks memory for each issuer that is
      // read (revoked-issuers.ts).
      let refusal = checksNames ? checkAllowedNames(chain.leaf, files) : undefined;
      if (checksRevocation) refusal ??= revoked.check([chain.leaf]) ?? issuers.check(chain);
      if (refusal !== undefined || !checksAddress) return refusal;
      return checkPeerAddress(chain.leaf, remoteHost, SYSTEM_DNS);
    },
  };
}

/**
 * Returns a function to call before each connection for its TLS options. That function returns the same object until a
 * file changes. Throws TlsSettingsError or TlsFileError.
 */
export function dialTls(settings: TlsSettings, platform: TlsPlatform): () => DialTls {
  if (!hasNoCertificate(settings)) requireConsistent(settings);
  const { files, isSelfSigned, serverName } = settings;
  // Without TLS files there is nothing to validate yet, so load lazily: reading the system's CAs takes tens of
  // milliseconds.
  const hasFiles = files.certFile !== "" || files.clientCertFile !== "" || files.trustedCaFile !== "";
  let material = hasFiles ? dialMaterial(settings, platform) : undefined;
  const revoked = new RevokedCertificates(files.crlFile, platform.logger);
  const checks: DialTls = {
    rejectUnauthorized: !isSelfSigned,
    ...(serverName === "" ? {} : { servername: serverName }),
    // Look up the current CAs on each call, because the proxies keep this options object across reloads.
    secondOpinion: (chain, error) => material?.current().secondOpinion?.(chain, error) === true,
    checkServerIdentity(host, presented) {
      if (presented.raw === undefined) return checkServerIdentity(host, presented);
      const certificate = new X509Certificate(presented.raw);
      const name = serverName === "" ? host : serverName;
      const listed = alternativeNames(presented.subjectaltname);
      if (!matchesHost(listed, name)) return new Error(hostMismatch(listed, name));
      // DIVERGES: etcd checks the CRL only for incoming connections. We also reject a revoked member that we dial (ADR
      // 0020).
      const refusal = checkAllowedNames(certificate, files) ?? revoked.check([certificate]);
      return refusal === undefined ? undefined : new Error(refusal);
    },
  };
  let seen: object | undefined;
  let options: DialTls = checks;
  return () => {
    material ??= dialMaterial(settings, platform);
    const now = material.current();
    if (now !== seen) {
      seen = now;
      options = { secureContext: now.secureContext, ...checks };
    }
    return options;
  };
}
