/**
 * Loads certificates, keys, CA bundles and CRLs, and reloads them when their files change. If a reload fails, a warning
 * is logged and the last good value stays in use. An unreadable CRL is the exception: it rejects every certificate.
 * etcd reloads only certificates and the CRL.
 */

import { constants, createPrivateKey, X509Certificate } from "node:crypto";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Logger } from "../../base/io/logger.ts";
import { codeOf } from "../../base/io/node/file-error.ts";
import type { WithSecondOpinion } from "../socket/second-opinion.ts";
import type { TlsMaterial } from "../socket/tls-context.ts";
import { type Purpose, permittedGoTrust } from "./go-trust.ts";
import { missingBlock, normalizeCaLabels, pemCertificates } from "./pem-blocks.ts";
import { readKeyFile, readPemFile } from "./pem-file.ts";
import { revokedSerials, serialKey } from "./revocation-list.ts";
import { systemAuthorities } from "./system-authorities.ts";
import type { TlsPlatform, TlsSettings } from "./tls-settings.ts";
import { readTlsFile, TlsFileError, WatchedFiles } from "./watched-files.ts";

/** What a {@link ReloadingValue} is called in the log, and etcd's messages for a missing and for an unusable file. */
export type ReloadTexts = Readonly<Record<"what" | "missing" | "unusable", string>>;

/** etcd calls every listener's certificate a peer certificate, and the one that it dials with a client certificate. */
const LISTENER_FAILURES = { missing: "failed to find peer cert files", unusable: "failed to create peer certificate" };
export const DIAL_FAILURES: Omit<ReloadTexts, "what"> = {
  missing: "failed to find client cert files",
  unusable: "failed to create client certificate",
};

/** A value that is loaded from files, and reloaded when they change. `current()` returns the same object until then. */
export class ReloadingValue<T> {
  readonly #files: WatchedFiles;
  readonly #load: () => T;
  readonly #logger: Logger;
  readonly #texts: ReloadTexts;
  #value: T;
  #isStale = false;

  /** Loads the initial value, and throws if `load` throws. */
  constructor(paths: readonly string[], load: () => T, texts: ReloadTexts, logger: Logger) {
    this.#files = new WatchedFiles(paths);
    this.#load = load;
    this.#logger = logger;
    this.#texts = texts;
    this.#files.changed();
    this.#value = load();
  }

  current(): T {
    const changed = this.#files.changed();
    if (!changed && !this.#isStale) return this.#value;
    try {
      this.#value = this.#load();
      this.#isStale = false;
      this.#logger.info(`loaded ${this.#texts.what} again`);
    } catch (error) {
      // Warn once per change, but retry at each handshake: a certificate and its key are rarely replaced at the same
      // instant.
      if (changed) {
        const isMissing = error instanceof Error && codeOf(error.cause) === "ENOENT";
        this.#logger.warn(isMissing ? this.#texts.missing : this.#texts.unusable, {
          error: reasonOf(error),
          "next-step": `correct the files of ${this.#texts.what}. Until then, the last one stays in use`,
        });
      }
      this.#isStale = true;
    }
    return this.#value;
  }
}

/** Loads a listener's certificate, key and CAs. Throws TlsFileError if they are unusable. */
export function serverMaterial(settings: TlsSettings, platform: TlsPlatform): ReloadingValue<TlsMaterial> {
  const { files } = settings;
  const load = (): TlsMaterial =>
    usable({
      ...keyPair(files.certFile, files.keyFile, platform),
      ...(requestsClientCertificates(settings) ? authorities(files.trustedCaFile, "client", platform) : {}),
      ...versionsOf(settings),
      // Disable session tickets. A resumed session skips certificate verification, even after the CA was removed or the
      // certificate was revoked.
      ...(requestsClientCertificates(settings) ? { secureOptions: constants.SSL_OP_NO_TICKET } : {}),
    });
  const paths = [files.certFile, files.keyFile, files.trustedCaFile];
  const what = `the TLS certificate for ${settings.kind} connections`;
  return new ReloadingValue(paths, load, { what, ...LISTENER_FAILURES }, platform.logger);
}

interface DialMaterial extends WithSecondOpinion {
  readonly secureContext: SecureContext;
}

/**
 * Loads the certificate, key and CAs for the connections that this member dials. They are parsed once for all
 * connections, because parsing an RSA key takes about as long as a handshake. The CRL is watched too, so that changing
 * it causes new connections.
 */
export function dialMaterial(settings: TlsSettings, platform: TlsPlatform): ReloadingValue<DialMaterial> {
  const { files } = settings;
  const hasOwn = files.clientCertFile !== "";
  const certFile = hasOwn ? files.clientCertFile : files.certFile;
  const keyFile = hasOwn ? files.clientKeyFile : files.keyFile;
  const load = (): DialMaterial => {
    const options: TlsMaterial = {
      ...(certFile === "" ? {} : keyPair(certFile, keyFile, platform)),
      ...(settings.isSelfSigned && files.trustedCaFile === ""
        ? {}
        : authorities(files.trustedCaFile, "server", platform)),
      ...versionsOf(settings),
    };
    return { secureContext: contextOf(options), secondOpinion: options.secondOpinion };
  };
  const paths = [certFile, keyFile, files.trustedCaFile, files.crlFile];
  const what = `the TLS certificate for connecting to ${settings.kind}s`;
  return new ReloadingValue(paths, load, { what, ...DIAL_FAILURES }, platform.logger);
}

export function requestsClientCertificates(settings: TlsSettings): boolean {
  return settings.files.trustedCaFile !== "" || settings.files.clientCertAuth;
}

function versionsOf(settings: TlsSettings): SecureContextOptions {
  return {
    minVersion: settings.minVersion,
    ...(settings.maxVersion === undefined ? {} : { maxVersion: settings.maxVersion }),
    ...(settings.ciphers === undefined ? {} : { ciphers: settings.ciphers }),
  };
}

/**
 * The elliptic curves that Go supports. etcd's clients reject a certificate on any other curve, and etcd does not start
 * with one.
 */
const GO_CURVES: ReadonlySet<string> = new Set(["secp224r1", "prime256v1", "secp384r1", "secp521r1"]);

function keyPair(certFile: string, keyFile: string, { clock, logger }: TlsPlatform): SecureContextOptions {
  const pem = readPemFile(certFile);
  const key = readKeyFile(keyFile);
  requireBlock(certFile, pem, "certificate");
  requireBlock(keyFile, key, "key");
  const cert = pemCertificates(pem).join("\n");
  const certificate = parsed(certFile, () => new X509Certificate(cert));
  const privateKey = parsed(keyFile, () => createPrivateKey(key));
  const curve = privateKey.asymmetricKeyDetails?.namedCurve;
  if (curve !== undefined && !GO_CURVES.has(curve))
    throw new TlsFileError(`x509: unsupported elliptic curve (${curve} in ${keyFile})`, [keyFile]);
  if (!certificate.checkPrivateKey(privateKey))
    throw new TlsFileError(`tls: private key does not match public key (${keyFile}, ${certFile})`, [keyFile, certFile]);
  if (Date.parse(certificate.validTo) < clock.wallNow())
    logger.warn("the certificate has expired", { "cert-file": certFile, "not-after": certificate.validTo });
  return { cert, key };
}

function requireBlock(path: string, pem: string, wanted: "certificate" | "key"): void {
  const missing = missingBlock(pem, wanted);
  if (missing !== undefined) throw new TlsFileError(`${missing} (${path})`, [path]);
}

function parsed<T>(path: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new TlsFileError(`cannot use ${path}: ${reasonOf(cause)}`, [path], { cause });
  }
}

function authorities(path: string, purpose: Purpose, { clock, secondOpinions }: TlsPlatform): TlsMaterial {
  if (path === "") return { ca: systemAuthorities(), allowPartialTrustChain: true };
  const certificates = pemCertificates(normalizeCaLabels(readPemFile(path)));
  // Given no certificates, Node would fall back to its built-in CAs.
  if (certificates.length === 0) throw new TlsFileError(`${path} holds no PEM certificate`, [path]);
  for (const certificate of certificates) parsed(path, () => new X509Certificate(certificate));
  // `allowPartialTrustChain`: Go trusts every certificate in the CA file, whether or not it is a root.
  return {
    ca: certificates,
    allowPartialTrustChain: true,
    secondOpinion: permittedGoTrust(secondOpinions, certificates, purpose, clock),
  };
}

function usable(options: TlsMaterial): TlsMaterial {
  contextOf(options);
  return options;
}

function contextOf(options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (cause) {
    throw new TlsFileError(`TLS material cannot be used: ${reasonOf(cause)}`, [], { cause });
  }
}

/** The revoked certificates from a CRL file, which is reloaded when it changes. */
export class RevokedCertificates {
  readonly #path: string;
  readonly #files: WatchedFiles;
  readonly #logger: Logger;
  /** The revoked serial numbers, or an error message if the CRL could not be loaded. */
  #serials: ReadonlySet<string> | string = new Set();

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#files = new WatchedFiles([path]);
    this.#logger = logger;
    this.check([]);
  }

  /**
   * Returns an error message if a certificate in `chain` is revoked or the CRL is unusable, and undefined otherwise.
   */
  check(chain: readonly X509Certificate[]): string | undefined {
    if (this.#path === "") return undefined;
    const changed = this.#files.changed();
    // Retry a failed load even if the file is unchanged: the cause may be transient, such as running out of file
    // descriptors.
    if (changed || typeof this.#serials === "string") {
      this.#serials = this.#load();
      if (changed && typeof this.#serials === "string")
        this.#logger.warn("failed to load the certificate revocation list", { error: this.#serials });
    }
    const serials = this.#serials;
    if (typeof serials === "string") return chain.length === 0 ? undefined : serials;
    for (const certificate of chain) {
      const serial = serialKey(certificate.serialNumber);
      if (serials.has(serial)) return `transport: certificate serial ${serial} revoked`;
    }
    return undefined;
  }

  #load(): ReadonlySet<string> | string {
    try {
      return revokedSerials(readTlsFile(this.#path)) ?? `${this.#path} is no certificate revocation list in DER or PEM`;
    } catch (error) {
      if (error instanceof TlsFileError) return error.message;
      throw error;
    }
  }
}
