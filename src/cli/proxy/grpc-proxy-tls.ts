/**
 * TLS settings of the gRPC proxy: towards its clients (--cert-file, --key-file, --trusted-ca-file, --auto-tls), and
 * towards the cluster (--cert, --key, --cacert). Errors use etcd's messages (client/pkg/transport).
 */

import { X509Certificate } from "node:crypto";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import { hostUrl } from "../../base/go/go-url.ts";
import type { TlsConfig } from "../../etcd/member/config/config.ts";
import { NO_TLS } from "../../etcd/member/config/default-config.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";
import { commonName } from "../../wire/format/subject-name.ts";
import type { ListenerTls } from "../../wire/socket/tls-context.ts";
import { chooseCiphers } from "../../wire/tls/cipher-suites.ts";
import { readPemFile } from "../../wire/tls/pem-file.ts";
import { selfSignedCertificate } from "../../wire/tls/self-signed.ts";
import { dialTls, listenerTls } from "../../wire/tls/server-tls.ts";
import { type TlsPlatform, type TlsSettings, TlsSettingsError, tlsText } from "../../wire/tls/tls-settings.ts";
import { readTlsFile } from "../../wire/tls/watched-files.ts";
import type { FlagSet } from "../cobra/flag-set.ts";

export interface OwnTls {
  readonly settings: TlsSettings;
  /** A description of the TLS settings, for the log. */
  readonly text: string;
}

/**
 * Returns the TLS settings for the proxy's clients, or undefined if TLS is off. Generates the certificate for
 * --auto-tls. Throws TlsSettingsError or TlsFileError.
 */
export function ownTlsSettings(flags: FlagSet, platform: TlsPlatform): OwnTls | undefined {
  let files = tlsFiles({
    certFile: flags.text("cert-file"),
    keyFile: flags.text("key-file"),
    trustedCaFile: flags.text("trusted-ca-file"),
  });
  let isSelfSigned = false;
  if (isEmpty(files)) {
    if (!flags.bool("auto-tls")) return undefined;
    const pair = selfSignedCertificate({
      directory: join(flags.text("data-dir"), "fixtures", "proxy"),
      urls: [hostUrl("https", flags.text("listen-addr"))],
      validityYears: flags.number("self-signed-cert-validity"),
      ...platform,
    });
    files = tlsFiles({ ...pair, clientCertFile: pair.certFile, clientKeyFile: pair.keyFile, autoTls: true });
    isSelfSigned = true;
  }
  const choice = chooseCiphers(flags.list("listen-cipher-suites"));
  if (!choice.ok) throw new TlsSettingsError(choice.reason);
  const settings: TlsSettings = {
    kind: "client",
    files: { ...files, crlFile: flags.text("client-crl-file") },
    isSelfSigned,
    ciphers: choice.ciphers,
    minVersion: flags.text("tls-min-version") === "TLS1.3" ? "TLSv1.3" : "TLSv1.2",
    maxVersion: flags.text("tls-max-version") === "TLS1.2" ? "TLSv1.2" : undefined,
    serverName: "",
  };
  return { settings, text: tlsText(files) };
}

/**
 * Creates the TLS configuration of a listener. With `checksAddress`, a client must connect from an address that its
 * certificate names. Throws TlsSettingsError or TlsFileError.
 */
export function ownListenerTls(
  { settings }: OwnTls,
  address: string,
  platform: TlsPlatform,
  checksAddress: boolean,
): ListenerTls {
  const { certFile, keyFile, trustedCaFile } = settings.files;
  if (certFile === "" && keyFile === "")
    throw new TlsSettingsError(`cannot listen on TLS for ${address}: KeyFile and CertFile are not presented`);
  requireReadable([certFile, keyFile, trustedCaFile]);
  return listenerTls(settings, platform, checksAddress)!;
}

/** The TLS options with which the proxy dials its own address. */
export function ownDialTls({ settings }: OwnTls, platform: TlsPlatform): ConnectionOptions {
  return withCurrentContext(dialTls(settings, platform));
}

export interface ClusterTls {
  readonly options: ConnectionOptions;
  /** A description of the TLS settings, for the log; undefined if no flag enabled TLS. */
  readonly text: string | undefined;
}

/**
 * Returns the TLS options for dialing the cluster. Undefined unless a flag enables TLS or, as in etcd, the first
 * endpoint's scheme does. Throws TlsSettingsError or TlsFileError.
 */
export function clusterTls(
  flags: FlagSet,
  endpoints: readonly string[],
  platform: TlsPlatform,
): ClusterTls | undefined {
  const certFile = flags.text("cert");
  const keyFile = flags.text("key");
  const files = tlsFiles({ certFile, keyFile, trustedCaFile: flags.text("cacert") });
  const skipsVerification = flags.bool("insecure-skip-tls-verify");
  const isRequested = !isEmpty(files) || skipsVerification;
  if (!isRequested && endpointAddress(endpoints[0] ?? "").tls !== "always") return undefined;
  if ((certFile === "") !== (keyFile === ""))
    throw new TlsSettingsError(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  requireReadable([certFile, keyFile, files.trustedCaFile]);
  if (!isEmpty(files) && endpoints.length > 0 && endpoints.every((each) => endpointAddress(each).tls === "never"))
    platform.logger.warn("--cacert, --cert and --key have no effect: no URL in --endpoints uses https");
  if (certFile !== "") requireNoCommonName(certFile);
  const options = withCurrentContext(dialTls(clusterSettings(files, skipsVerification), platform));
  return { options, text: isRequested ? tlsText(files) : undefined };
}

/**
 * The TLS options for an endpoint whose scheme requires TLS when no flag configures it. They trust the system's CAs,
 * which are loaded on first use.
 */
export function schemeTls(platform: TlsPlatform): () => ConnectionOptions {
  return dialTls(clusterSettings(NO_TLS, false), platform);
}

function clusterSettings(files: TlsConfig, skipsVerification: boolean): TlsSettings {
  return {
    kind: "client",
    files,
    isSelfSigned: skipsVerification,
    ciphers: undefined,
    minVersion: "TLSv1.2",
    maxVersion: undefined,
    serverName: "",
  };
}

/** etcd would treat the certificate's common name as a user, so every client of the proxy would act as that user. */
function requireNoCommonName(certFile: string): void {
  const name = commonName(new X509Certificate(readPemFile(certFile)).raw);
  if (name !== "") throw new TlsSettingsError(`cert has non empty Common Name (${name}): ${certFile}`);
}

function requireReadable(paths: readonly string[]): void {
  for (const path of paths) if (path !== "") readTlsFile(path);
}

/** Returns TLS options whose `secureContext` is looked up at each use, so that reloaded certificates take effect. */
function withCurrentContext(current: () => ConnectionOptions): ConnectionOptions {
  const { secureContext: _now, ...rest } = current();
  return Object.defineProperty(rest, "secureContext", { enumerable: true, get: () => current().secureContext });
}

function isEmpty({ certFile, keyFile, trustedCaFile }: TlsConfig): boolean {
  return certFile === "" && keyFile === "" && trustedCaFile === "";
}

function tlsFiles(given: Partial<TlsConfig>): TlsConfig {
  return { ...NO_TLS, ...given };
}
