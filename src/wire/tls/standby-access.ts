/**
 * Keeps the copy of a standby as protected as its source. Users and roles are part of the copy. TLS is not, so the rule
 * is: what the standby needs to reach its source, it demands of its own clients.
 */
import { type GoUrl, isLocal, isSecure, parseUrlList } from "../../base/go/go-url.ts";
import type { ServerTlsConfig } from "./tls-config.ts";
import { clientUrlsOf, requiresClientCertificates } from "./unused-protection.ts";

export interface StandbyConfig extends ServerTlsConfig {
  readonly follow?: readonly string[];
  readonly joinCert?: string;
}

/** How a client port is protected, from least to most. A standby's record stores these numbers. */
export const AccessLevel = { Open: 0, Encrypted: 1, Local: 2, Certificates: 3 } as const;
export type AccessLevel = (typeof AccessLevel)[keyof typeof AccessLevel];

/** The most that a source can have demanded, if a standby with these settings has read it. */
export function sourceAccessLevel(config: StandbyConfig): AccessLevel {
  const urls = sourceUrls(config);
  if (urls.some(isSecure) && requiresClientCertificates(config)) return AccessLevel.Certificates;
  if (urls.some(isLocal)) return AccessLevel.Local;
  return urls.some(isSecure) ? AccessLevel.Encrypted : AccessLevel.Open;
}

/**
 * The level to assume for a copy whose record does not say how it was read. etcd-ts 0.5.0 presented the member's own
 * certificate to the source, even if the member asked its clients for none.
 */
export function presumedAccessLevel(config: StandbyConfig): AccessLevel {
  const { certFile, clientCertFile } = config.clientTls;
  const hadCertificate = config.joinCert || (sourceUrls(config).some(isSecure) && (certFile || clientCertFile));
  return hadCertificate ? AccessLevel.Certificates : sourceAccessLevel(config);
}

/** What the standby demands of its own clients. */
export function ownAccessLevel(config: StandbyConfig): AccessLevel {
  if (requiresClientCertificates(config)) return AccessLevel.Certificates;
  const remote = remoteUrls(config);
  if (remote.length === 0) return AccessLevel.Local;
  return remote.every(isSecure) ? AccessLevel.Encrypted : AccessLevel.Open;
}

/** Returns why a standby must not start with these settings, or undefined. */
export function standbyExposure(config: StandbyConfig): string | undefined {
  const exposed = "the copy would be less protected than its source";
  if (sourceUrls(config).some(isSecure) && config.joinCert && !requiresClientCertificates(config))
    return (
      `${exposed}: the standby logs in there with --join-cert, but asks its own clients for no certificate. ` +
      "Give it https in --listen-client-urls, --cert-file, --key-file, --trusted-ca-file and --client-cert-auth"
    );
  const level = sourceAccessLevel(config);
  if (ownAccessLevel(config) >= level) return undefined;
  const remote = remoteUrls(config);
  if (level === AccessLevel.Local)
    return (
      `${exposed}: --follow has a local URL, and ${remote[0]!.text} admits other machines. Listen on a loopback ` +
      "address, demand certificates with --trusted-ca-file, or give --follow the URLs that other machines use"
    );
  const open = remote.find((url) => !isSecure(url))!;
  return `${exposed}: --follow uses TLS, and ${open.text} does not. Change it to https or to a loopback address`;
}

function sourceUrls({ follow = [] }: StandbyConfig): readonly GoUrl[] {
  const parsed = parseUrlList(follow);
  return parsed.ok ? parsed.urls : [];
}

function remoteUrls(config: StandbyConfig): GoUrl[] {
  return clientUrlsOf(config).filter((url) => !isLocal(url));
}

/**
 * Returns the settings with which a standby dials its source. Without --join-cert, a member presents its own
 * certificate. A standby that admits clients without one must not, or it would copy a source that demands one.
 */
export function sourceDialConfig<Config extends ServerTlsConfig>(config: Config): Config {
  if (requiresClientCertificates(config)) return config;
  const none = { certFile: "", keyFile: "", clientCertFile: "", clientKeyFile: "" };
  return { ...config, clientTls: { ...config.clientTls, ...none } };
}
