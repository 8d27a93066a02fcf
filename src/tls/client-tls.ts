/**
 * TLS from the flags --cert, --key, --cacert of etcdctl, and their like of discovery. Source of behaviour:
 * client/v3/config.go (newTLSConfig), client/pkg/transport (TLSInfo).
 */

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext, type PeerCertificate, type SecureContext } from "node:tls";
import type { Clock } from "../io/clock.ts";
import { SILENT_LOGGER } from "../io/logger.ts";
import { alternativeNames, hostMismatch, matchesHost } from "../net/transport/socket/certificate-names.ts";
import type { DialTls } from "../net/transport/socket/second-opinion.ts";
import { TlsFileError } from "./followed-files.ts";
import { permittedGoTrust } from "./go-trust.ts";
import { missingBlock, pemCertificates, plainAuthorities } from "./pem-blocks.ts";
import { readKeyFile, readPemFile } from "./pem-file.ts";
import type { SecondOpinionPolicy } from "./second-opinion-policy.ts";
import { systemAuthorities } from "./system-authorities.ts";
import { FollowedValue } from "./tls-material.ts";
import { TlsSettingsError } from "./tls-settings.ts";

export interface ClientTlsFlags {
  readonly cert: string;
  readonly key: string;
  readonly cacert: string;
  readonly serverName: string;
  readonly insecureSkipVerify: boolean;
}

/** Throws {@link TlsSettingsError} when files are missing or do not fit. */
export function clientTls(flags: ClientTlsFlags, clock: Pick<Clock, "wallNow">, policy?: SecondOpinionPolicy): DialTls {
  const { cert, key, cacert, serverName } = flags;
  if ((cert === "") !== (key === ""))
    throw new TlsSettingsError(`KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`);
  const { ca, secondOpinion } =
    cacert === "" ? { ca: systemAuthorities(), secondOpinion: undefined } : authorities(cacert, clock, policy);
  // Go reads these two at each handshake: a watch or a mirror outlives the certificate that it began with.
  const pair = new FollowedValue(
    [cert, key],
    () => (cert === "" ? {} : keyPair(cert, key)),
    "the key pair",
    SILENT_LOGGER,
  );
  let parsed: { readonly own: object; readonly context: SecureContext } | undefined;
  return {
    rejectUnauthorized: !flags.insecureSkipVerify,
    checkServerIdentity: refuseName,
    secondOpinion,
    ...(serverName === "" ? {} : { servername: serverName }),
    // For callers that need the user's name. Connections use the context below.
    get cert() {
      const own: Pick<DialTls, "cert"> = pair.current();
      return own.cert;
    },
    // One for all connections: the machine's authorities take tens of milliseconds to parse, and a check has up to a
    // thousand clients.
    get secureContext() {
      const own = pair.current();
      // Go trusts whatever is in the file, roots or not.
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
  const pem = plainAuthorities(read(path));
  // As for Go, a text without any block is a list of no authorities.
  if (pem !== "" && missingBlock(pem, "certificate") !== undefined)
    throw new TlsSettingsError(`${path} holds no PEM certificate`);
  // In a list: for an empty text Node would take its own authorities.
  return { ca: [pem], secondOpinion: permittedGoTrust(policy, pemCertificates(pem), "server", clock) };
}

/**
 * Node takes the common name where a certificate has no alternative names; Go does not, since anybody may have got it
 * signed.
 */
function refuseName(host: string, { subjectaltname }: PeerCertificate): Error | undefined {
  const listed = alternativeNames(subjectaltname);
  return matchesHost(listed, host) ? undefined : new Error(hostMismatch(listed, host));
}

function keyPair(certFile: string, keyFile: string): { cert: string; key: string } {
  const pair = { cert: read(certFile), key: read(keyFile, readKeyFile) };
  const reason = keyPairRefusal(pair.cert, pair.key);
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

/** Why the pair cannot be used; undefined when it can. Both are texts of PEM files. */
export function keyPairRefusal(certificatePem: string, keyPem: string): string | undefined {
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
