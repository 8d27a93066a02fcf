/**
 * Resolves a TlsConfig into the effective settings for the client or the peer listeners: a self-signed certificate if
 * requested, OpenSSL's cipher names, and Node's version names.
 */
import type { SecureVersion } from "node:tls";
import type { GoUrl } from "../../base/go/go-url.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { LogFields, Logger } from "../../base/io/logger.ts";
import type { Random } from "../../base/io/random.ts";
import { chooseCiphers } from "./cipher-suites.ts";
import type { WithSecondOpinionPolicy } from "./second-opinion-policy.ts";
import { selfSignedCertificate, selfSignedDirectory } from "./self-signed.ts";
import type { ServerTlsConfig, TlsConfig, TlsVersion } from "./tls-config.ts";

export interface TlsSettings {
  readonly kind: "client" | "peer";
  readonly files: TlsConfig;
  /** True with auto-TLS. Members cannot verify each other's self-signed certificates, so verification is skipped. */
  readonly isSelfSigned: boolean;
  readonly ciphers: string | undefined;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion | undefined;
  /**
   * The name that the certificates of peers found by DNS discovery must have, whichever address is dialed. If empty,
   * the dialed host is verified.
   */
  readonly serverName: string;
}

export interface TlsPlatform extends WithSecondOpinionPolicy {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The TLS settings are invalid. The message is meant for the operator. */
export class TlsSettingsError extends Error {
  override readonly name = "TlsSettingsError";
}

/** True if neither a certificate nor a key is configured. Such a listener does not use TLS. */
export function hasNoCertificate(settings: TlsSettings): boolean {
  return settings.files.certFile === "" && settings.files.keyFile === "";
}

/**
 * Returns the effective settings, and generates the --auto-tls certificate if needed. Throws TlsSettingsError or
 * TlsFileError.
 */
export function tlsSettings(config: ServerTlsConfig, kind: "client" | "peer", platform: TlsPlatform): TlsSettings {
  const { logger } = platform;
  const cipherChoice = chooseCiphers(config.cipherSuites);
  if (!cipherChoice.ok) throw new TlsSettingsError(cipherChoice.reason);
  if (cipherChoice.missing.length > 0)
    logger.warn("cipher suites that this platform lacks are not offered", { "cipher-suites": cipherChoice.missing });
  let files = kind === "client" ? config.clientTls : config.peerTls;
  let isSelfSigned = false;
  if (files.autoTls) {
    if (files.certFile !== "" || files.keyFile !== "") logger.warn(`ignoring ${kind} auto TLS since certs given`);
    else {
      const urls: readonly GoUrl[] =
        kind === "client" ? [...config.listenClientUrls, ...config.listenClientHttpUrls] : config.listenPeerUrls;
      const directory = selfSignedDirectory(config.dataDir, kind);
      const pair = selfSignedCertificate({
        directory,
        urls,
        validityYears: config.selfSignedCertValidity,
        ...platform,
      });
      // A self-signed certificate could not pass a CA or name check, so `unusedProtection` refuses those settings.
      files = selfSignedFiles(pair);
      isSelfSigned = true;
    }
  }
  return {
    kind,
    files,
    isSelfSigned,
    ciphers: cipherChoice.ciphers,
    minVersion: nodeVersion(config.tlsMinVersion) ?? "TLSv1.2",
    maxVersion: nodeVersion(config.tlsMaxVersion),
    serverName: kind === "peer" && files.trustedCaFile === "" ? config.discoverySrv : "",
  };
}

function selfSignedFiles(pair: { readonly certFile: string; readonly keyFile: string }): TlsConfig {
  return {
    ...pair,
    clientCertFile: pair.certFile,
    clientKeyFile: pair.keyFile,
    clientCertAuth: false,
    trustedCaFile: "",
    crlFile: "",
    autoTls: true,
    allowedCNs: [],
    allowedHostnames: [],
    skipClientSanVerification: false,
  };
}

function nodeVersion(version: TlsVersion): SecureVersion | undefined {
  if (version === "") return undefined;
  return version === "TLS1.2" ? "TLSv1.2" : "TLSv1.3";
}

/** Returns log fields that describe the settings: paths and flags, but no file contents. */
export function describeTls(settings: TlsSettings, cipherSuites: readonly string[]): LogFields {
  return { "tls-info": tlsText(settings.files), "cipher-suites": [...cipherSuites] };
}

/** Formats the TLS settings as etcd logs them. */
export function tlsText(files: TlsConfig): string {
  return (
    `cert = ${files.certFile}, key = ${files.keyFile}, client-cert=${files.clientCertFile}, client-key=${files.clientKeyFile}, ` +
    `trusted-ca = ${files.trustedCaFile}, client-cert-auth = ${files.clientCertAuth}, crl-file = ${files.crlFile}`
  );
}

/** Logs a warning for each plaintext URL, on which the configured TLS settings are ignored. */
export function warnAboutPlaintextUrls(settings: TlsSettings, urls: readonly GoUrl[], logger: Logger): void {
  const isClient = settings.kind === "client";
  const scheme = isClient ? "http or unix" : "HTTP";
  for (const url of urls) {
    if (url.scheme !== "http" && !(isClient && url.scheme === "unix")) continue;
    const fields = { [`${settings.kind}-url`]: url.text };
    if (!hasNoCertificate(settings))
      logger.warn(`scheme is ${scheme} while key and cert files are present; ignoring key and cert files`, fields);
    if (settings.files.clientCertAuth) {
      const flag = isClient ? "--client-cert-auth" : "--peer-client-cert-auth";
      logger.warn(`scheme is ${scheme} while ${flag} is enabled; ignoring client cert auth for this URL`, fields);
    }
  }
}
