/**
 * Builds client TLS options from etcdctl's --cert, --key and --cacert flags, or from the equivalent discovery flags.
 * Source of behaviour: client/v3/config.go (newTLSConfig), client/pkg/transport (TLSInfo).
 */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext, type PeerCertificate, type SecureContext } from "node:tls";
import type { Clock } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { alternativeNames, hostMismatch, matchesHost } from "../socket/certificate-names.ts";
import type { DialTls } from "../socket/second-opinion.ts";
import { permittedGoTrust } from "./go-trust.ts";
import { missingBlock, normalizeCaLabels, pemCertificates } from "./pem-blocks.ts";
import { readKeyFile, readPemFile } from "./pem-file.ts";
import type { SecondOpinionPolicy } from "./second-opinion-policy.ts";
import { systemAuthorities } from "./system-authorities.ts";
import { DIAL_FAILURES, ReloadingValue } from "./tls-material.ts";
import { TlsSettingsError } from "./tls-settings.ts";
import { TlsFileError } from "./watched-files.ts";

export interface ClientTlsFlags {
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  readonly serverName: string;
  readonly insecureSkipVerify: boolean;
}

/**
 * Returns the TLS options for dialing. Throws {@link TlsSettingsError} if a file is missing or invalid, or if the key
 * does not match the certificate.
 */
export function clientTls(flags: ClientTlsFlags, clock: Pick<Clock, "wallNow">, policy?: SecondOpinionPolicy): DialTls {
  const { cert, key, cacert, serverName } = flags;
  if ((cert === "") !== (key === ""))
    throw new TlsSettingsError(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  const { ca, secondOpinion } =
    cacert === "" ? { ca: systemAuthorities(), secondOpinion: undefined } : authorities(cacert, clock, policy);
  // Go reloads the certificate and the key at each handshake. So do we, because a watch or a mirror can outlive its
  // first certificate.
  const pair = new ReloadingValue(
    [cert, key],
    () => (cert === "" ? {} : keyPair(cert, key)),
    { what: "the key pair", ...DIAL_FAILURES },
    SILENT_LOGGER,
  );
  let parsed: { readonly own: object; readonly context: SecureContext } | undefined;
  return {
    rejectUnauthorized: !flags.insecureSkipVerify,
    checkServerIdentity: checkHostName,
    secondOpinion,
    ...(serverName === "" ? {} : { servername: serverName }),
    // `cert` is only for callers that derive the user name from the certificate. Connections use `secureContext` below.
    get cert() {
      const own: Pick<DialTls, "cert"> = pair.current();
      return own.cert;
    },
    // All connections share one context: parsing the system's CAs takes tens of milliseconds, and `etcdctl check` runs
    // up to a thousand clients.
    get secureContext() {
      const own = pair.current();
      // `allowPartialTrustChain`: Go trusts every certificate in the CA file, whether or not it is a root.
      if (parsed?.own !== own)
        parsed = {
          own,
          context: createSecureContext({ minVersion: "TLSv1.2", ca, allowPartialTrustChain: true, ...own }),
        };
      return parsed.context;
    },
  };
}

function authorities(path: string, clock: Pick<Clock, "wallNow">, policy?: SecondOpinionPolicy): DialTls {
  const pem = normalizeCaLabels(read(path));
  // As in Go, a file without any PEM block is an empty list of CAs.
  if (pem !== "" && missingBlock(pem, "certificate") !== undefined)
    throw new TlsSettingsError(`${path} holds no PEM certificate`);
  // Wrap the text in an array: given an empty string, Node would fall back to its built-in CAs.
  return { ca: [pem], secondOpinion: permittedGoTrust(policy, pemCertificates(pem), "server", clock) };
}

/**
 * Verifies the server's host name against the subject alternative names only, as Go does. Node would fall back to the
 * common name if there are none, but a CA may have signed that name for anyone.
 */
function checkHostName(host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  const listed = alternativeNames(subjectaltname);
  return matchesHost(listed, host) ? undefined : new Error(hostMismatch(listed, host));
}

function keyPair(certFile: string, keyFile: string): { cert: string; key: string } {
  const pair = { cert: read(certFile), key: read(keyFile, readKeyFile) };
  const reason = checkKeyPair(pair.cert, pair.key);
  if (reason !== undefined) throw new TlsSettingsError(reason);
  return pair;
}

function read(path: string, readFile = readPemFile): string {
  try {
    return readFile(path);
  } catch (error) {
    throw error instanceof TlsFileError ? new TlsSettingsError(error.message) : error;
  }
}

/**
 * Checks that a PEM certificate and a PEM key belong together. Returns the error message of Go's crypto/tls
 * (X509KeyPair), or undefined if they do.
 */
export function checkKeyPair(certificatePem: string, keyPem: string): string | undefined {
  const missing = missingBlock(certificatePem, "certificate") ?? missingBlock(keyPem, "key");
  if (missing !== undefined) return missing;
  let leaf: X509Certificate;
  try {
    leaf = new X509Certificate(certificatePem);
  } catch {
    return "x509: malformed certificate";
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(keyPem);
  } catch {
    return "tls: failed to parse private key";
  }
  if (key.asymmetricKeyType !== leaf.publicKey.asymmetricKeyType)
    return "tls: private key type does not match public key type";
  return leaf.checkPrivateKey(key) ? undefined : "tls: private key does not match public key";
}
